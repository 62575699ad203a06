import { Worker } from 'node:worker_threads'
import t from 'tap'
import { machineMs } from '../../../../../lib/runtime/threads/clocks/cluster-clock.js'
import { TraceMerger } from '../../../../../lib/runtime/threads/trace/trace-merger.js'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { TraceFixture } from './trace-fixture.js'

const readsMin = 5
/** The number of records to read before the thread is killed. How many reads that takes depends on the machine. */
const enough = { message: 10_000, note: 100, texts: 100 }
const limitMs = 60_000
const pauseMs = 5

/** Returns whether all fields of the record were written by the same `deliver` or `logged` call. */
function isIntact(record: TraceRecord): boolean {
  if (record.what === 'note') return record.address === `m1/a${record.fields.n}`
  if (record.what !== 'message') return true
  const number = record.type.slice(1)
  const isSame = record.from === `m1/a${number}` && record.to === `m2/b${number}`
  return isSame && (record.text === '' || record.text === `n ${number}`) && record.atUs >= record.sentUs
}

t.test('trace records are never torn while a thread is writing them, or after it is killed', async t => {
  const fixture = new TraceFixture(performance)
  const worker = new Worker(new URL('./write-records-until-killed.js', import.meta.url), {
    workerData: { memory: fixture.memory('m1/a'), beganMs: machineMs() }
  })
  const merger = new TraceMerger()
  const counts = { message: 0, note: 0, texts: 0 }
  const read = (reader: TraceMerger): number => {
    const records = fixture.read(reader, true)
    let lastUs = 0
    for (const record of records) {
      if (record.what === 'message' && record.atUs < lastUs)
        t.fail(`the record at ${record.atUs} should not come after the one at ${lastUs}`)
      if (record.what === 'message') lastUs = record.atUs
      if (!isIntact(record)) t.fail(JSON.stringify(record))
      if (record.what === 'message' || record.what === 'note') counts[record.what]++
      if (record.what === 'message' && record.text !== '') counts.texts++
    }
    return records.filter(({ what }) => what === 'message').length
  }
  const isEnough = () => counts.message > enough.message && counts.note > enough.note && counts.texts > enough.texts
  const untilMs = performance.now() + limitMs
  for (let reads = 0; (reads < readsMin || !isEnough()) && performance.now() < untilMs;) {
    // A new reader starts at the oldest slots, which are being overwritten.
    if (read(merger) > 0 && read(new TraceMerger()) > 0) reads++
    await new Promise(resolve => setTimeout(resolve, pauseMs))
  }
  await worker.terminate()
  fixture.archive.threadEnded(1, 'killed', [])
  t.ok(read(new TraceMerger()) > 1000, 'the trace survives the kill')
  read(merger)
  t.equal(read(merger), 0)
  t.ok(isEnough(), JSON.stringify(counts))
})
