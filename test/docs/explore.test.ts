// Runs the commands of docs/guides/find-operator-bugs.md, and checks that docs/reference/explore.md lists every kind of
// plan.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { runGuide } from './guide-runner.js'

const text = readFileSync('docs/reference/explore.md', 'utf8')

t.test('explore.md has a row for each kind of plan', async t => {
  const [, kinds] = /export type PlanKind =([^;]*?)\n\n/.exec(
    readFileSync('lib/testing/explore/analysis/fault-plan.ts', 'utf8')
  )
  const rows = text.slice(text.indexOf('### Plans'), text.indexOf('### Updates')).match(/(?<=^\| `)[\w-]+/gm)
  t.strictSame(rows.sort(), kinds.match(/[\w-]+/g).sort())
})

t.test('the commands in find-operator-bugs.md print what the guide shows', { skip: skipUnlessLong }, t =>
  runGuide(t, 'docs/guides/find-operator-bugs.md')
)
