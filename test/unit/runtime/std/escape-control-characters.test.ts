// Tests that user-provided text cannot send control sequences to a terminal.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { toPrintable, toPrintableLine } from '../../../../lib/runtime/std/index.js'
import { listRecursively } from '../../../support/host.js'

t.test('control and bidirectional characters are escaped, and other text is unchanged', async t => {
  const cases = [
    ['\x1b]0;title\x07', '\\u001b]0;title\\u0007'],
    ['over\rwritten\b\0\x7f', 'over\\u000dwritten\\u0008\\u0000\\u007f'],
    ['\x9b2J\x85', '\\u009b2J\\u0085'],
    ['\u202egnp.exe\u2066\u200f\u061c\u2028', '\\u202egnp.exe\\u2066\\u200f\\u061c\\u2028'],
    ['größer\tשלום 👩‍👧\n', 'größer\tשלום 👩‍👧\n']
  ] as const
  for (const [text, escaped] of cases) {
    t.equal(toPrintable(text), escaped)
    t.equal(JSON.parse(toPrintable(JSON.stringify(text))), text, 'escaping does not change the value of JSON text')
  }
  t.equal(toPrintableLine('one\r\n  two\x1b\n'), 'one two\\u001b')
})

t.test('commands print through the output module, apart from the listed exceptions', async t => {
  // The exceptions write cursor movements, an archive, or a line for their parent process.
  const allowedWrite = /\\x1b|createEnvtestArchive\(/
  const files = listRecursively('bin').filter(file => file.endsWith('.ts'))
  const directWriters = files.filter(file =>
    readFileSync(`bin/${file}`, 'utf8')
      .replaceAll('write(\n', 'write(')
      .split('\n')
      .some(line => /std(out|err)\.write\(|console\./.test(line) && !allowedWrite.test(line))
  )
  t.strictSame(directWriters.sort(), [
    'cluster-process.ts',
    'commands/image/change-cache-in-user-namespace.ts',
    'outer-process.ts',
    'output.ts'
  ])
})
