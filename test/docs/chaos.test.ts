// docs/guides/chaos-test-a-service.md: its commands run in their order, and say what the page says. They start five clusters, so only `npm run test:long` types them.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { readPage } from './page.js'
import { typeBlocks } from './terminal.js'

const text = readFileSync('docs/guides/chaos-test-a-service.md', 'utf8')
const { blocks } = readPage(text)

t.test('it names every example, and its workflow runs a command that is tested', async t => {
  for (const name of readdirSync('examples/chaos').filter(name => name.endsWith('.yaml')))
    t.ok(text.includes(`examples/chaos/${name}`), name)
  const [, command] = /^- run: npx (.+)$/m.exec(text)
  t.ok(blocks.some(({ lines }) => lines.includes(command)))
})

t.test('commands run, and say what the page says', { skip: process.env.KABUKI_LONG === '1' ? false : 'only in test:long' }, t =>
  typeBlocks(
    t,
    blocks.map(block => ({ ...block, name: 'chaos.md' }))
  )
)
