// A thread's log keeps its newest lines in two files of a limited size.

import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { LogFile } from '../../../../lib/runtime/threads/log-file.js'
import { testdir } from '../../../support/testdir.js'

/** Writes a line of 1 MiB for each letter. */
function write(log: LogFile, letters: string): void {
  for (const letter of letters) {
    log.write(`${letter.padEnd(2 ** 20 - 1)}\n`)
    log.flush()
  }
}

t.test('a full log is rotated', async t => {
  const folder = testdir(t)
  const file = path.join(folder, 'store.log')
  const lettersIn = (name: string): string => fs.readFileSync(path.join(folder, name), 'utf8').replace(/\s+/g, '')
  const files = () => Object.fromEntries(fs.readdirSync(folder).map(name => [name, lettersIn(name)]))
  write(new LogFile(file), 'abcdefghij')
  t.strictSame(files(), { 'store.log.1': 'efgh', 'store.log': 'ij' })
  const restarted = new LogFile(file)
  write(restarted, 'klmnop')
  t.strictSame(
    files(),
    { 'store.log.1': 'ijkl', 'store.log': 'mnop' },
    'the lines from before a restart count towards the size limit'
  )
  fs.rmSync(file)
  write(restarted, 'q')
  t.strictSame(files(), { 'store.log.1': 'ijkl', 'store.log': 'q' }, 'a deleted file is created again')
})
