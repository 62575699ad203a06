// Holds one reader's view of one thread's trace memory: the unprocessed slots, their names, message summaries, log
// entries and load reports.

import type { LoadRecord, NoteRecord } from '../../trace/index.js'
import type { Remembered } from './archive.js'
import { Arrivals } from './arrivals.js'
import { headAt, holdsAt, type Memory, memoryIn, overAt, untilAt, watchedAt, watchUnitUs } from './memory.js'
import { NameReader } from './name-book.js'
import { type Load, note } from './scribe.js'
import { type Skipped, SlotReader } from './slot-reader.js'
import type { TextCopy, TextEntry } from './text-ring.js'

const watchedUs = 5_000_000 // A thread counts as watched for this long after a watching reader has polled it.

export class ThreadReader<N> {
  readonly ordinal: number
  readonly slots: SlotReader
  readonly names: NameReader<N>
  readonly arrivals = new Arrivals()
  /** This token is replaced after each gap in the trace. That invalidates the record of which message each actor handled last. */
  stretch = {}
  /** The stamp of the message that caused the next send. 0 means the message that the sender handled last. */
  because = 0
  readonly #name: string
  readonly #memory: Memory
  #texts: TextCopy
  #notesTo = 0
  #hasEnded = false

  constructor({ ordinal, name, memory }: Remembered, known: (name: string) => N) {
    this.ordinal = ordinal
    this.#name = name
    this.#memory = memoryIn(memory)
    this.slots = new SlotReader(this.#memory)
    this.names = new NameReader(this.#memory, known)
    this.#texts = this.#memory.texts.copy()
  }

  /** Whether the thread has exited and all its slots have been processed. */
  get isOver(): boolean {
    return this.#hasEnded && this.slots.atUs === Number.POSITIVE_INFINITY
  }

  /** Returns whether the thread has used up its granted slots and stopped recording. */
  holdsBack(nowUs: number): boolean {
    const { header } = this.#memory
    const isWatched = (header[watchedAt] as number) * watchUnitUs > nowUs
    return isWatched && ((Atomics.load(header, headAt) - (header[untilAt] as number)) | 0) >= 0
  }

  /** Whether the thread has skipped events and not recorded the gap yet. If it exits first, it never will. */
  get hasMissed(): boolean {
    return Atomics.load(this.#memory.header, holdsAt) === 1
  }

  /** Marks the thread as watched and lets it write `slots` more slots. Undefined leaves its write limit unchanged. */
  want(slots: number | undefined, nowUs: number): void {
    const { header } = this.#memory
    if (slots !== undefined) Atomics.store(header, untilAt, (Atomics.load(header, headAt) + slots) | 0)
    Atomics.store(header, watchedAt, Math.ceil((nowUs + watchedUs) / watchUnitUs))
  }

  /** Marks the thread as unwatched, so that it records according to its own budget again. */
  leave(): void {
    Atomics.store(this.#memory.header, watchedAt, 0)
  }

  /** Copies the new trace data. Returns the range of skipped messages, if any. */
  look(slotsLimit: number, nowUs: number): Skipped | undefined {
    const { header, texts } = this.#memory
    this.#hasEnded = Atomics.load(header, overAt) === 1
    const { skips } = this.slots
    const skipped = this.slots.take(slotsLimit, nowUs)
    if (this.slots.skips > skips) this.stretch = {}
    this.names.learn()
    if (texts.head !== this.#texts.head) this.#texts = texts.copy()
    return skipped
  }

  /** Returns the log entries and load reports written since the last call. */
  notes(): (NoteRecord | LoadRecord)[] {
    const { notes } = this.#memory
    if (notes.head === this.#notesTo) return []
    const copy = notes.copy()
    const since = this.#notesTo
    this.#notesTo = copy.head
    return [...copy.since(since)].map(entry => recordOf(entry, this.#name))
  }

  text(place: number): string {
    return place === 0 ? '' : this.#texts.at(place & ~1)
  }
}

function recordOf({ kind, atUs, text }: TextEntry, thread: string): NoteRecord | LoadRecord {
  if (kind === note.load) {
    const [turns, busyMs, waiting, heapBytes] = JSON.parse(text) as Load
    return { what: 'load', atUs, thread, turns, busyMs, waiting, heapBytes }
  }
  const { actor: address, event, fields } = JSON.parse(text)
  return { what: 'note', atUs, address, event, fields }
}
