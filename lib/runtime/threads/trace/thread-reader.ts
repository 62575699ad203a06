// Holds one reader's view of one thread's trace memory: the unprocessed slots, their names, message summaries, log
// entries and load reports.

import type { LoadRecord, NoteRecord } from '../../trace/index.js'
import type { TracedThread } from './archive.js'
import { HandledMessageIndex } from './handled-message-index.js'
import {
  exitedWord,
  headWord,
  type TraceMemory,
  throttledWord,
  viewTraceMemory,
  watchedUntilWord,
  watchUnitUs,
  writeLimitWord
} from './memory-layout.js'
import { NameTableReader } from './name-table.js'
import { type SkippedRange, SlotReader } from './read-new-trace-entries.js'
import type { TextEntry, TextRingSnapshot } from './text-ring.js'
import { noteKinds, type ThreadLoad } from './trace-writer.js'

const watchTimeoutUs = 5_000_000 // A thread counts as watched for this long after a watching reader has polled it.

export class ThreadTraceReader<N> {
  readonly ordinal: number
  readonly slots: SlotReader
  readonly names: NameTableReader<N>
  readonly handledIndex = new HandledMessageIndex()
  /**
   * This token is replaced after each gap in the trace. That invalidates the record of which message each actor handled
   * last.
   */
  continuityToken = {}
  /** The stamp of the message that caused the next send. 0 means the message that the sender handled last. */
  causeStamp = 0
  readonly #name: string
  readonly #memory: TraceMemory
  #texts: TextRingSnapshot
  #notesPosition = 0
  #hasEnded = false

  constructor({ ordinal, name, memory }: TracedThread, resolveName: (name: string) => N) {
    this.ordinal = ordinal
    this.#name = name
    this.#memory = viewTraceMemory(memory)
    this.slots = new SlotReader(this.#memory)
    this.names = new NameTableReader(this.#memory, resolveName)
    this.#texts = this.#memory.texts.snapshot()
  }

  /** Whether the thread has exited and all its slots have been processed. */
  get isFinished(): boolean {
    return this.#hasEnded && this.slots.atUs === Number.POSITIVE_INFINITY
  }

  /** Returns whether the thread has used up its granted slots and stopped recording. */
  isThrottled(nowUs: number): boolean {
    const { header } = this.#memory
    const isWatched = (header[watchedUntilWord] as number) * watchUnitUs > nowUs
    return isWatched && ((Atomics.load(header, headWord) - (header[writeLimitWord] as number)) | 0) >= 0
  }

  /** Whether the thread has skipped events and not recorded the gap yet. If it exits first, it never will. */
  get hasMissed(): boolean {
    return Atomics.load(this.#memory.header, throttledWord) === 1
  }

  /** Marks the thread as watched and lets it write `slots` more slots. Undefined leaves its write limit unchanged. */
  grantSlots(slots: number | undefined, nowUs: number): void {
    const { header } = this.#memory
    if (slots !== undefined) Atomics.store(header, writeLimitWord, (Atomics.load(header, headWord) + slots) | 0)
    Atomics.store(header, watchedUntilWord, Math.ceil((nowUs + watchTimeoutUs) / watchUnitUs))
  }

  /** Marks the thread as unwatched, so that it records according to its own budget again. */
  stopWatching(): void {
    Atomics.store(this.#memory.header, watchedUntilWord, 0)
  }

  /** Copies the new trace data. Returns the range of skipped messages, if any. */
  poll(slotsLimit: number, nowUs: number): SkippedRange | undefined {
    const { header, texts } = this.#memory
    this.#hasEnded = Atomics.load(header, exitedWord) === 1
    const { skips } = this.slots
    const skipped = this.slots.take(slotsLimit, nowUs)
    if (this.slots.skips > skips) this.continuityToken = {}
    this.names.refresh()
    if (texts.head !== this.#texts.head) this.#texts = texts.snapshot()
    return skipped
  }

  /** Returns the log entries and load reports written since the last call. */
  notes(): (NoteRecord | LoadRecord)[] {
    const { notes } = this.#memory
    if (notes.head === this.#notesPosition) return []
    const copy = notes.snapshot()
    const since = this.#notesPosition
    this.#notesPosition = copy.head
    return [...copy.since(since)].map(entry => recordOf(entry, this.#name))
  }

  text(position: number): string {
    return position === 0 ? '' : this.#texts.at(position & ~1)
  }
}

function recordOf({ kind, atUs, text }: TextEntry, thread: string): NoteRecord | LoadRecord {
  if (kind === noteKinds.load) {
    const [turns, busyMs, waiting, heapBytes] = JSON.parse(text) as ThreadLoad
    return { what: 'load', atUs, thread, turns, busyMs, waiting, heapBytes }
  }
  const { actor: address, event, fields } = JSON.parse(text)
  return { what: 'note', atUs, address, event, fields }
}
