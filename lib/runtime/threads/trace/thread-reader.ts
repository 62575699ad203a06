// ThreadReader: what one reader has of one thread's memory: the slots that it has not told yet, the names in them, texts and notes.

import type { LoadRecord, NoteRecord } from '../../trace/index.js'
import type { Remembered } from './archive.js'
import { Arrivals } from './arrivals.js'
import { headAt, holdsAt, type Memory, memoryIn, overAt, untilAt, watchedAt, watchUnitUs } from './memory.js'
import { NameReader } from './name-book.js'
import { type Load, note } from './scribe.js'
import { type Skipped, SlotReader } from './slot-reader.js'
import type { TextCopy, TextEntry } from './text-ring.js'

const watchedUs = 5_000_000 // After somebody who watches has looked.

export class ThreadReader<N> {
  readonly ordinal: number
  readonly slots: SlotReader
  readonly names: NameReader<N>
  readonly arrivals = new Arrivals()
  /** Another one after each gap: who handled what before is not known after it. */
  stretch = {}
  /** The stamp of the message of which the next one comes; 0: of what its sender handled last. */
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

  /** Whether the thread is gone, and all was told. */
  get isOver(): boolean {
    return this.#hasEnded && this.slots.atUs === Number.POSITIVE_INFINITY
  }

  /** Whether the thread notes nothing until somebody wants more. */
  holdsBack(nowUs: number): boolean {
    const { header } = this.#memory
    const isWatched = (header[watchedAt] as number) * watchUnitUs > nowUs
    return isWatched && ((Atomics.load(header, headAt) - (header[untilAt] as number)) | 0) >= 0
  }

  /** Whether it has handled something since that it did not note. If it ends now, it never says what. */
  get hasMissed(): boolean {
    return Atomics.load(this.#memory.header, holdsAt) === 1
  }

  /** Somebody watches, and will read so many slots more. Undefined: none until then. */
  want(slots: number | undefined, nowUs: number): void {
    const { header } = this.#memory
    if (slots !== undefined) Atomics.store(header, untilAt, (Atomics.load(header, headAt) + slots) | 0)
    Atomics.store(header, watchedAt, Math.ceil((nowUs + watchedUs) / watchUnitUs))
  }

  /** Nobody watches any more: it notes everything again. */
  leave(): void {
    Atomics.store(this.#memory.header, watchedAt, 0)
  }

  /** Copies what is new. Answers what was skipped. */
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

  /** What was logged since, and how busy the thread was. */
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
