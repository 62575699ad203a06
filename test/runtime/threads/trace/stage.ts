// Provides trace buffers without real threads. A test writes to them as a thread would, and reads them as the trace port does.

import type { Envelope } from '../../../../lib/runtime/actor/index.js'
import { Archive } from '../../../../lib/runtime/threads/trace/archive.js'
import { memoryIn } from '../../../../lib/runtime/threads/trace/memory.js'
import { Recall, settleUs } from '../../../../lib/runtime/threads/trace/recall.js'
import { type Clock, Scribe } from '../../../../lib/runtime/threads/trace/scribe.js'
import type { MessageRecord, TraceRecord } from '../../../../lib/runtime/trace/index.js'

export const message = (kind: Envelope['kind'], from: string, to: string, type = '', body?: unknown): Envelope => ({
  kind,
  from,
  to,
  life: 0,
  id: 0,
  type,
  body,
  count: 0,
  stamp: 0
})

const lookMs = 0.02 // This is roughly the time that a real thread takes between two clock readings.

/** A clock that advances a little at each reading, so that test results do not depend on the machine's speed. */
class StageClock implements Clock {
  nowMs = 1_000

  now(): number {
    this.nowMs += lookMs
    return this.nowMs
  }
}

export class Stage {
  /** How far the reader's clock is ahead of the writers' clock. */
  laterUs = 2 * settleUs
  readonly #own = new StageClock()
  readonly #clock: Clock
  readonly originMs: number
  readonly archive = new Archive(() => Math.floor((this.#clock.now() - this.originMs) * 1000) + this.laterUs)
  #ordinalLast = 0

  /** Pass `clock` if real threads write the trace. Otherwise a fake clock is used, which `pass` advances. */
  constructor(clock?: Clock) {
    this.#clock = clock ?? this.#own
    this.originMs = this.#clock.now()
  }

  get nowMs(): number {
    return this.#clock.now()
  }

  pass(ms: number): void {
    this.#own.nowMs += ms
  }

  thread(name: string): Scribe {
    return new Scribe(memoryIn(this.memory(name)), this.originMs, () => [1, 2, 3, 4], this.#clock)
  }

  memory(name: string): SharedArrayBuffer {
    return this.archive.memoryFor(++this.#ordinalLast, name)
  }

  /** Returns all records that this reader has not yet read. */
  read(recall: Recall, isWatched = false, pageSize = 1000): TraceRecord[] {
    recall.look(this.archive.since(recall.progress), isWatched)
    const records: TraceRecord[] = []
    while (!recall.isOver) records.push(...recall.tell(pageSize))
    return records
  }

  readAnew(): TraceRecord[] {
    return this.read(new Recall())
  }
}

export const messagesIn = (records: readonly TraceRecord[]): MessageRecord[] => records.filter(record => record.what === 'message')

/** Traces a message as sent by one thread and handled by another. */
export function deliver(from: Scribe, to: Scribe, envelope: Envelope): Envelope {
  const sent = { ...envelope, stamp: from.sent(envelope) }
  to.handled(sent)
  return sent
}
