// Provides trace buffers without real threads. A test writes to them as a thread would, and reads them as the trace
// port does.

import type { Envelope } from '../../../../../lib/runtime/actor/index.js'
import { TraceArchive } from '../../../../../lib/runtime/threads/trace/archive.js'
import { viewTraceMemory } from '../../../../../lib/runtime/threads/trace/memory-layout.js'
import { settleUs, TraceMerger } from '../../../../../lib/runtime/threads/trace/trace-merger.js'
import { type TraceClock, TraceWriter } from '../../../../../lib/runtime/threads/trace/trace-writer.js'
import type { MessageRecord, TraceRecord } from '../../../../../lib/runtime/trace/index.js'

export const message = (kind: Envelope['kind'], from: string, to: string, type = '', body?: unknown): Envelope => ({
  kind,
  from,
  to,
  incarnation: 0,
  id: 0,
  type,
  body,
  count: 0,
  stamp: 0
})

const tickMs = 0.02 // This is roughly the time that a real thread takes between two clock readings.

/** A clock that advances a little at each reading, so that test results do not depend on the machine's speed. */
class FakeClock implements TraceClock {
  nowMs = 1_000

  now(): number {
    this.nowMs += tickMs
    return this.nowMs
  }
}

export class TraceFixture {
  /** How far the reader's clock is ahead of the writers' clock. */
  readerAheadUs = 2 * settleUs
  readonly #fakeClock = new FakeClock()
  readonly #clock: TraceClock
  readonly originMs: number
  readonly archive = new TraceArchive(() => Math.floor((this.#clock.now() - this.originMs) * 1000) + this.readerAheadUs)
  #ordinalLast = 0

  /** Pass `clock` if real threads write the trace. Otherwise a fake clock is used, which `advance` moves forward. */
  constructor(clock?: TraceClock) {
    this.#clock = clock ?? this.#fakeClock
    this.originMs = this.#clock.now()
  }

  get nowMs(): number {
    return this.#clock.now()
  }

  advance(ms: number): void {
    this.#fakeClock.nowMs += ms
  }

  thread(name: string): TraceWriter {
    return new TraceWriter(viewTraceMemory(this.memory(name)), this.originMs, () => [1, 2, 3, 4], this.#clock)
  }

  memory(name: string): SharedArrayBuffer {
    return this.archive.memoryFor(++this.#ordinalLast, name)
  }

  /** Returns all records that this reader has not yet read. */
  read(merger: TraceMerger, isWatched = false, pageSize = 1000): TraceRecord[] {
    merger.poll(this.archive.since(merger.progress), isWatched)
    const records: TraceRecord[] = []
    while (!merger.isDrained) records.push(...merger.takeRecords(pageSize))
    return records
  }

  readFromStart(): TraceRecord[] {
    return this.read(new TraceMerger())
  }
}

export const messagesIn = (records: readonly TraceRecord[]): MessageRecord[] =>
  records.filter(record => record.what === 'message')

/** Traces a message as sent by one thread and handled by another. */
export function deliver(from: TraceWriter, to: TraceWriter, envelope: Envelope): Envelope {
  const sent = { ...envelope, stamp: from.sent(envelope) }
  to.handled(sent)
  return sent
}
