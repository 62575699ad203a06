// Tests that a stream counts as stalled only if its backlog is too long and its client reads nothing.

import t from 'tap'
import { BacklogMonitor } from '../../../../lib/io/http/node/backlog-monitor.js'

t.test('a client has stopped reading if it accepts nothing of a long backlog for 100 ms', async t => {
  const rows = [
    { backlogBytes: 2_000, readBytes: 0, hasStopped: true },
    { backlogBytes: 2_000, readBytes: 1, hasStopped: false },
    { backlogBytes: 500, readBytes: 0, hasStopped: false }
  ]
  for (const { backlogBytes, readBytes, hasStopped } of rows) {
    const checks: (() => void)[] = []
    const { setTimeout } = globalThis
    globalThis.setTimeout = check => ({ unref: () => checks.push(check) })
    const writer = { bufferedBytes: backlogBytes }
    const monitor = new BacklogMonitor(writer)
    monitor.handleWrite(backlogBytes, 1_000)
    for (let round = 0; round < 4; round++) {
      writer.bufferedBytes += 10 - readBytes
      monitor.handleWrite(10, 1_000)
      checks.shift()?.()
    }
    globalThis.setTimeout = setTimeout
    t.equal(monitor.hasStoppedReading, hasStopped, `${backlogBytes} bytes, of which it reads ${readBytes}`)
  }
})
