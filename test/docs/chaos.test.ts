// Runs the commands of the guides to chaos tests, and checks that docs/reference/experiments.md links to every example.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { runGuide } from './guide-runner.js'
import { parsePage } from './parse-page.js'

const guide = 'docs/guides/chaos-test-a-service.md'

t.test('experiments.md links to every chaos example', async t => {
  const text = readFileSync('docs/reference/experiments.md', 'utf8')
  for (const name of readdirSync('examples/chaos').filter(name => name.endsWith('.yaml')))
    t.ok(text.includes(`examples/chaos/${name}`), name)
})

t.test('the CI workflow in the guide uses a tested command', async t => {
  const text = readFileSync(guide, 'utf8')
  const [, command] = /^- run: (npx .+)$/m.exec(text)
  t.ok(parsePage(text).blocks.some(({ lines }) => lines.includes(command)))
})

t.test('the commands in chaos-test-a-service.md print what the guide shows', { skip: skipUnlessLong }, t =>
  runGuide(t, guide)
)

t.test('the commands in rehearse-on-your-cluster.md print what the guide shows', { skip: skipUnlessLong }, t =>
  runGuide(t, 'docs/guides/rehearse-on-your-cluster.md')
)
