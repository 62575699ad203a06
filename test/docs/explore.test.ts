// docs/reference/explore.md: its commands run in their order, and say what the page says. They take minutes, so only `npm run test:long` types them.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { shellWord } from '../../lib/cluster/index.js'
import { readPage } from './page.js'
import { typeBlocks } from './terminal.js'

const text = readFileSync('docs/reference/explore.md', 'utf8')

t.test('it has a row for each kind of plan', async t => {
  const [, kinds] = /export type PlanKind =([^;]*?)\n\n/.exec(readFileSync('lib/proof/explore/plan.ts', 'utf8'))
  const rows = text.slice(text.indexOf('### Plans'), text.indexOf('### What counts')).match(/(?<=^\| `)[\w-]+/gm)
  t.strictSame(rows.sort(), kinds.match(/[\w-]+/g).sort())
})

t.test('commands run, and say what the page says', { skip: process.env.KABUKI_LONG === '1' ? false : 'only in test:long' }, t => {
  const installed = { line: 0, lines: [`mkdir node_modules && ln -s ${shellWord(process.cwd())} node_modules/kabuki`], shown: [] }
  return typeBlocks(
    t,
    [installed, ...readPage(text).blocks].map(block => ({ ...block, name: 'explore.md' }))
  )
})
