// Printable: what users wrote reaches no screen as a command.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { printable, printableLine } from '../../../lib/runtime/std/index.js'

t.test('what a screen would obey is spelled out, and nothing else', async t => {
  const cases = [
    ['\x1b]0;title\x07', '\\u001b]0;title\\u0007'],
    ['over\rwritten\b\0\x7f', 'over\\u000dwritten\\u0008\\u0000\\u007f'],
    ['\x9b2J\x85', '\\u009b2J\\u0085'],
    ['\u202egnp.exe\u2066\u200f\u061c\u2028', '\\u202egnp.exe\\u2066\\u200f\\u061c\\u2028'],
    ['größer\tשלום 👩‍👧\n', 'größer\tשלום 👩‍👧\n']
  ] as const
  for (const [text, shown] of cases) {
    t.equal(printable(text), shown)
    t.equal(JSON.parse(printable(JSON.stringify(text))), text, 'JSON keeps its value')
  }
  t.equal(printableLine('one\r\n  two\x1b\n'), 'one two\\u001b')
})

t.test('commands print through one place', async t => {
  // Others write what moves the cursor, an archive, or a line for the process that started them.
  const own = /\\x1b|archiveOf\(/
  const files = readdirSync('bin', { recursive: true, encoding: 'utf8' }).filter(file => file.endsWith('.ts'))
  const direct = files.filter(file =>
    readFileSync(`bin/${file}`, 'utf8')
      .split('\n')
      .some(line => /std(out|err)\.write\(|console\./.test(line) && !own.test(line))
  )
  t.strictSame(direct.sort(), ['cluster-process.ts', 'commands/image/in-namespace.ts', 'outer-process.ts', 'output.ts'])
})
