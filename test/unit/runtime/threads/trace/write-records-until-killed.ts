// A worker thread that writes trace records until it is killed. All names in one record contain the same number, so a
// torn record can be detected.

import { workerData } from 'node:worker_threads'
import { ClusterClock, clockBytes } from '../../../../../lib/runtime/threads/clocks/cluster-clock.js'
import type { TraceSetup } from '../../../../../lib/runtime/threads/trace/archive.js'
import { createTraceWriter } from '../../../../../lib/runtime/threads/trace/trace-writer.js'
import { deliver, message } from './trace-fixture.js'

const clock = new ClusterClock(new SharedArrayBuffer(clockBytes))
const writer = createTraceWriter(workerData as TraceSetup, clock, () => [0, 0, 0, 0])
const pause = new Int32Array(new SharedArrayBuffer(4))
// Every 100 iterations use 4,100 stamps of one microsecond each. Without a pause, the stamps would run ahead of the
// clock on a fast CPU, and readers would not yet see the latest records.
const pauseMs = 5
for (let n = 0; ; n = (n + 1) % 5000) {
  if (n % 100 === 0) Atomics.wait(pause, 0, 0, pauseMs)
  writer.logged(`m1/a${n}`, 'wrote', JSON.stringify({ actor: `m1/a${n}`, event: 'wrote', fields: { n } }))
  for (let each = 0; each < 20; each++) deliver(writer, writer, message('tell', `m1/a${n}`, `m2/b${n}`, `n${n}`, { n }))
}
