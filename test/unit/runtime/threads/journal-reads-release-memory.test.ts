// Reading a journal's segment leaves no memory behind, even in a process with the C library's default settings.

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { testdir } from '../../../support/testdir.js'

const segmentBytes = 24 << 20
const journalUrl = new URL('../../../../lib/runtime/threads/disk/journal.js', import.meta.url)

// Each read is followed by two garbage collections, because the second waits until the buffers that the first collected
// are freed.
const program = `const { Journal } = await import(${JSON.stringify(journalUrl)})
  const journal = new Journal(process.argv[1], new SharedArrayBuffer(8))
  const read = () => (bytes => [bytes.length, bytes.at(-1)])(journal.readSegment(1))
  const before = process.memoryUsage.rss()
  const reads = [1, 2, 3].map(() => [read(), gc(), gc()][0])
  console.log(JSON.stringify({ reads, keptBytes: process.memoryUsage.rss() - before }))`

t.test('the memory for reading a journal segment is returned to the operating system', async t => {
  const directory = testdir(t, { 'segment-00000001': Buffer.alloc(segmentBytes, 7) })
  const output = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program, directory], {
    env: {}
  })
  const { reads, keptBytes } = JSON.parse(output.toString())
  t.strictSame(reads, Array(3).fill([segmentBytes, 7]))
  if (process.platform === 'linux')
    t.ok(keptBytes < segmentBytes / 2, `less than half a segment is retained (${keptBytes} bytes)`)
})
