import t from 'tap'
import {
  slotsMax,
  traceMemoryBytes,
  viewTraceMemory,
  watchedUntilWord,
  writeLimitWord
} from '../../../../../lib/runtime/threads/trace/memory-layout.js'
import { SlotReader } from '../../../../../lib/runtime/threads/trace/read-new-trace-entries.js'
import { TraceWriter } from '../../../../../lib/runtime/threads/trace/trace-writer.js'
import { message } from './trace-fixture.js'

/**
 * Simulates a thread that has handled `before` messages, and handles `meanwhile` more while its trace is being copied.
 * The nth message has the stamp n. Returns the range of stamps that were read.
 */
function readWhile(before: number, meanwhile: number) {
  const memory = viewTraceMemory(new SharedArrayBuffer(traceMemoryBytes))
  // Pretend that a reader is watching and wants every message.
  memory.header[watchedUntilWord] = memory.header[writeLimitWord] = 2 ** 31 - 1
  const writer = new TraceWriter(memory, performance.now(), () => [0, 0, 0, 0])
  let handled = 0
  const handle = (count: number): void => {
    for (let n = 0; n < count; n++) writer.handled({ ...message('tell', 'm1/a', 'm2/b'), stamp: ++handled })
  }
  const { subarray } = memory.slots
  memory.slots.subarray = (begin, end) => {
    handle(meanwhile / 2) // The reader copies the ring buffer in two parts.
    return subarray.call(memory.slots, begin, end)
  }
  handle(before)
  const slots = new SlotReader(memory)
  const skipped = slots.take(slotsMax, writer.nowUs())
  const stamps: number[] = []
  for (; slots.atUs < Number.POSITIVE_INFINITY; slots.next()) stamps.push(slots.extra)
  return {
    first: stamps[0] ?? before + 1,
    last: stamps.at(-1) ?? before,
    count: stamps.length,
    skipped: skipped?.messages ?? 0
  }
}

const whole = 3 * slotsMax
const cases: readonly {
  readonly before: number
  readonly meanwhile: number
  readonly least: number
  readonly most: number
}[] = [
  { before: 0, meanwhile: 0, least: 0, most: 0 },
  { before: 100, meanwhile: 100, least: 100, most: 100 },
  // The writer wraps around for the first time during the copy.
  { before: slotsMax - 1000, meanwhile: 1100, least: slotsMax - 1200, most: slotsMax - 1100 },
  { before: whole, meanwhile: 0, least: slotsMax - 64, most: slotsMax - 64 },
  { before: whole, meanwhile: 1000, least: slotsMax - 1100, most: slotsMax - 1000 },
  { before: whole, meanwhile: slotsMax, least: 0, most: 0 },
  { before: whole, meanwhile: 5 * slotsMax, least: 0, most: 0 }
]

t.test('slots that are overwritten while they are being copied are not returned', async t => {
  for (const { before, meanwhile, least: min, most: max } of cases) {
    const { first, last, count, skipped } = readWhile(before, meanwhile)
    const name = `${before} messages, and ${meanwhile} more`
    t.ok(count >= min && count <= max, `${name}: the number of slots read is in the expected range (${count})`)
    t.strictSame([first, last], [before - count + 1, before], name)
    t.equal(skipped, before - count, name)
  }
})
