// Buffers the last minutes of a cluster's records in batches, for current and future viewers.
//
// Older batches are folded into `base`, so `base` followed by all batches gives the full state and the recent past.
// The present state is never dropped, and a snapshot record says where the past begins.
// Messages may be dropped, and a gap record counts them. Every reader gets the clock's whole
// past, because the age of an old state depends on the advances since then.
//
// Recorded causes are kept only for the readers that follow the batches. The cluster retains them for longer, so a new
// reader gets the earlier ones from there, and `causeCountBefore` says where those end.

import {
  type ClockRecord,
  encodeMessageBatches,
  formatTraceLine,
  type MessageRecord,
  type ObjectRecord,
  type TraceRecord,
  thinClockRecords
} from '../../../runtime/trace/index.js'
import { sampleMessages } from './message-sampling.js'

export interface HistoryLimits {
  readonly lengthMax: number // The total number of characters in the buffered lines.
  readonly ageMsMax: number
  readonly messagesPerSecondMax: number // Measured in trace time.
}

const eventNamePrefix = 'object events/'
const batchSecondsMin = 0.15 // A batch that spans less time than this still gets the message budget for this duration.

/** An existing object whose record is already serialized as a trace line. */
export interface ObjectText {
  readonly what: 'object text'
  readonly atUs: number
  readonly key: string
  readonly text: string
}

interface Line {
  readonly atUs: number
  /**
   * Identifies the state that the line describes. A later line with the same name replaces it. The name is empty for
   * one-off events.
   */
  readonly name: string
  readonly text: string
  /** Whether later snapshots can omit the line, as for a deleted object. */
  readonly isTransient: boolean
  /** The line's record, if it is one of the clock. */
  readonly clock?: ClockRecord
}

interface Span {
  readonly sinceUs: number
  readonly untilUs: number
  readonly messages: number
}

interface Batch extends Span {
  readonly number: number
  readonly addedMs: number
  readonly knownUs: number
  readonly lines: readonly Line[]
  readonly messageLines: string
  /** The messages that the batch lacks. One of its lines is their gap record. */
  readonly missing: Span | undefined
  readonly causeLines: string
  /** The number of entries in the cluster's history that precede those of this batch. */
  readonly causeCountBefore: number
  readonly length: number
}

export interface HistoryChunk {
  readonly text: string
  /** The number of the next batch to read. */
  readonly next: number
}

export class HistoryBuffer {
  readonly #limits: HistoryLimits
  readonly #base = new Map<string, string>()
  /** Object versions from before the first batch. They are evicted together with that batch. */
  #earlier: readonly string[] = []
  /** The clock records of the evicted batches. */
  #baseClocks: ClockRecord[] = []
  #batches: Batch[] = []
  #evictedSpan: Span | undefined
  /** The base and the batches have the whole state from this time on. */
  #stateSinceUs = 0
  #length = 0
  #next = 1
  #knownUs = 0
  #causeCount = 0

  constructor(limits: HistoryLimits) {
    this.#limits = limits
  }

  /** The number of the oldest buffered batch, or of the next batch if the buffer is empty. */
  get first(): number {
    return this.#batches[0]?.number ?? this.#next
  }

  /** The number that the next batch will have. */
  get next(): number {
    return this.#next
  }

  /**
   * Appends a batch and evicts old ones. Once these records are added, the state is complete up to `knownUs`, and the
   * cluster's history up to its first `causeCount` entries.
   */
  add(nowMs: number, records: readonly (TraceRecord | ObjectText)[], knownUs = 0, causeCount = 0): void {
    this.#knownUs = knownUs
    if (records.length > 0) this.#append(nowMs, records)
    this.#causeCount = causeCount
    const { lengthMax, ageMsMax } = this.#limits
    let count = 0
    for (const { addedMs, length } of this.#batches) {
      if (this.#length <= lengthMax && addedMs > nowMs - ageMsMax) break
      this.#length -= length
      count++
    }
    for (const batch of this.#batches.splice(0, count)) this.#foldIntoBase(batch)
  }

  /** Adds objects that existed before the first batch and have not changed since. */
  addUnchanged(records: readonly (ObjectRecord | ObjectText)[]): void {
    for (const record of records) applyLine(this.#base, lineOf(record))
  }

  /**
   * Sets the older object versions that the batches have superseded. They must be in order, and complete from `sinceUs`
   * on.
   */
  addEarlier(records: readonly (ObjectRecord | ObjectText)[], sinceUs: number): void {
    this.#stateSinceUs = Math.max(this.#stateSinceUs, sinceUs)
    if (this.first === 1) this.#earlier = records.map(record => lineOf(record).text)
  }

  /** Returns the time up to which a reader's state is complete if it has all batches before `next`. */
  knownUsBefore(next: number): number {
    return next >= this.#next ? this.#knownUs : (this.#batches[Math.max(0, next - 1 - this.first)]?.knownUs ?? 0)
  }

  /** Returns the number of entries in the cluster's history that precede those of batch `next`. */
  causeCountBefore(next: number): number {
    return this.#batches[next - this.first]?.causeCountBefore ?? this.#causeCount
  }

  /** Returns the total number of characters in batch `from` and all later batches. */
  lengthFrom(from: number): number {
    return this.#batches.slice(from - this.first).reduce((sum, { length }) => sum + length, 0)
  }

  /** Returns the lines that describe the state before the oldest batch. */
  base(): string[] {
    return (this.#evictedSpan === undefined ? [] : [gapLine(this.#evictedSpan)]).concat(
      this.#stateSinceUs === 0 ? [] : formatTraceLine({ what: 'snapshot', atUs: this.#stateSinceUs }),
      this.#baseClocks.map(formatTraceLine),
      this.#earlier,
      eventsLast(this.#base)
    )
  }

  /**
   * Returns the state at `sinceUs` and all later changes, without messages. Earlier Events are included only if they
   * are warnings.
   */
  snapshot(sinceUs: number): string[] {
    const states = new Map(this.#base)
    const clocks = this.#baseClocks.map(formatTraceLine)
    const later: string[] = []
    for (const { lines } of this.#batches) {
      for (const line of lines) {
        if (line.clock !== undefined) clocks.push(line.text)
        else if (line.atUs < sinceUs) applyLine(states, line)
        else later.push(line.text)
      }
    }
    for (const [name, text] of states) if (name.startsWith(eventNamePrefix) && !isWarningLine(text)) states.delete(name)
    return clocks.concat(eventsLast(states), later)
  }

  /** Returns the base state and all batches before `next`, without recorded causes. */
  before(next: number): string[] {
    const batches = this.#batches.slice(0, next - this.first)
    return this.base().concat(
      batches.flatMap(({ lines, messageLines }) => [...lines.map(({ text }) => text), messageLines])
    )
  }

  /**
   * Reads about `lengthMax` characters, starting at batch `from`. If `omitsMessages` is set, a gap record replaces the
   * messages.
   */
  read(from: number, lengthMax: number, omitsMessages: boolean): HistoryChunk {
    const parts: string[] = []
    let length = 0
    let next = from
    let omitted: Span | undefined
    for (let index = from - this.first; index < this.#batches.length && length < lengthMax; index++, next++) {
      const batch = this.#batches[index] as Batch
      parts.push(batch.causeLines)
      for (const { text } of batch.lines) parts.push(text)
      if (omitsMessages) omitted = mergeSpans(omitted, batch)
      else parts.push(batch.messageLines)
      length += omitsMessages ? batch.length - batch.messageLines.length : batch.length
    }
    if (omitted !== undefined) parts.push(gapLine(omitted))
    return { text: parts.join(''), next }
  }

  #append(nowMs: number, records: readonly (TraceRecord | ObjectText)[]): void {
    const messages: MessageRecord[] = []
    const lines: Line[] = []
    let causeLines = ''
    let missing: Span | undefined
    for (const record of records) {
      if (record.what === 'message') messages.push(record)
      else if (record.what === 'history') causeLines += formatTraceLine(record)
      else if (record.what === 'gap')
        missing = mergeSpans(missing, { sinceUs: record.sinceUs, untilUs: record.atUs, messages: record.messages })
      else lines.push({ atUs: record.atUs, ...lineOf(record) })
    }
    const { sinceUs, untilUs } = spanOf(messages)
    const seconds = Math.max(batchSecondsMin, (untilUs - sinceUs) / 1e6)
    const sampled = sampleMessages(messages, Math.round(this.#limits.messagesPerSecondMax * seconds))
    missing = mergeSpans(missing, { sinceUs, untilUs, messages: messages.length - sampled.length })
    if (missing !== undefined)
      lines.push({ atUs: missing.untilUs, name: '', text: gapLine(missing), isTransient: true })
    const messageLines = encodeMessageBatches(sampled)
    const length = lines.reduce((sum, { text }) => sum + text.length, messageLines.length + causeLines.length)
    const span = { sinceUs, untilUs, messages: sampled.length }
    const causes = { causeLines, causeCountBefore: this.#causeCount }
    this.#batches.push({
      ...span,
      ...causes,
      number: this.#next++,
      addedMs: nowMs,
      knownUs: this.#knownUs,
      lines,
      messageLines,
      missing,
      length
    })
    this.#length += length
  }

  #foldIntoBase(batch: Batch): void {
    this.#earlier = []
    for (const line of batch.lines) applyLine(this.#base, line)
    for (const { atUs } of batch.lines) this.#stateSinceUs = Math.max(this.#stateSinceUs, atUs)
    for (const { clock } of batch.lines) if (clock !== undefined) this.#baseClocks.push(clock)
    this.#baseClocks = thinClockRecords(this.#baseClocks)
    this.#evictedSpan = mergeSpans(this.#evictedSpan, batch)
    if (batch.missing !== undefined) this.#evictedSpan = mergeSpans(this.#evictedSpan, batch.missing)
  }
}

/** Whether a serialized Event is a warning. Old warnings may explain a current problem. */
export const isWarningLine = (text: string): boolean => text.includes('"type":"Warning"')

function applyLine(states: Map<string, string>, { name, text, isTransient }: Omit<Line, 'atUs'>): void {
  states.delete(name) // Deleting first keeps the map in time order.
  if (!isTransient) states.set(name, text)
}

/** Orders the Events last, because they make up most of a large cluster's objects but only explain the other ones. */
function eventsLast(states: ReadonlyMap<string, string>): string[] {
  const [lines, events]: [string[], string[]] = [[], []]
  for (const [name, text] of states) (name.startsWith(eventNamePrefix) ? events : lines).push(text)
  return lines.concat(events)
}

const mergeSpans = (before: Span | undefined, { sinceUs, untilUs, messages }: Span): Span | undefined => {
  if (messages === 0) return before
  if (before === undefined) return { sinceUs, untilUs, messages }
  return {
    sinceUs: Math.min(before.sinceUs, sinceUs),
    untilUs: Math.max(before.untilUs, untilUs),
    messages: before.messages + messages
  }
}

const objectName = (key: string): string => `object ${key}`

const gapLine = ({ sinceUs, untilUs, messages }: Span): string =>
  formatTraceLine({ what: 'gap', sinceUs, atUs: untilUs, messages })

function spanOf(messages: readonly MessageRecord[]): Omit<Span, 'messages'> {
  const [first] = messages
  let sinceUs = first?.atUs ?? 0
  let untilUs = sinceUs
  for (const { atUs } of messages) {
    sinceUs = Math.min(sinceUs, atUs)
    untilUs = Math.max(untilUs, atUs)
  }
  return { sinceUs, untilUs }
}

function lineOf(record: Exclude<TraceRecord, MessageRecord> | ObjectText): Omit<Line, 'atUs'> {
  if (record.what === 'object text') return { name: objectName(record.key), text: record.text, isTransient: false }
  const text = formatTraceLine(record)
  switch (record.what) {
    case 'actor':
      // A component that is down remains part of the state. A container is dropped, because it never restarts at the
      // same address.
      return {
        name: `actor ${record.address}`,
        text,
        isTransient: record.state === 'down' && record.actor === 'container'
      }
    case 'object':
      return { name: objectName(record.key), text, isTransient: record.object === null }
    case 'network':
      return { name: record.what, text, isTransient: false }
    case 'clock':
      return { name: '', text, isTransient: true, clock: record }
    default:
      // Load records need not be retained either, because they are sent every second.
      return { name: '', text, isTransient: true }
  }
}
