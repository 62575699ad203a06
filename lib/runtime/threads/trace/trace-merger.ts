// Merges the traces of all threads into one sequence of records, ordered by time.
//
// It matches the send of each message to its handling by their stamp. A message that is never handled is reported as
// lost, either soon after its receiver dies or after a timeout. The merger retains only the messages in flight and the
// recent messages that may cause others.

import { type EnvelopeKind, ownerOf } from '../../actor/index.js'
import { type MessageRecord, streamOf, type TraceRecord } from '../../trace/index.js'
import type { TraceCursor, TraceUpdate } from './archive.js'
import { slotsMax } from './memory-layout.js'
import type { SkippedRange, SlotReader } from './read-new-trace-entries.js'
import { ThreadTraceReader } from './thread-reader.js'
import { envelopeKinds, epochUs, hasMessageName, TraceOp } from './trace-writer.js'

/** The most recent interval is not reported, because a thread may have begun a turn without recording it yet. */
export const settleUs = 20_000
export const lostAfterUs = 30_000_000
/**
 * Messages to a dead actor count as lost only after this time, because they may still be rejected or reach its next
 * incarnation.
 */
export const graceUs = 500_000
/**
 * The read budget for all threads together, which bounds the cost of tracing under any load. Unused budget is saved for
 * bursts. Threads that are always busy are sampled now and then, all at the same time, so that a sample contains whole
 * requests.
 */
const slotsPerSecond = 8_000
const slotsSavedMax = 12_000
const slotsMin = 2_048 // The minimum budget of each read.
const grantSlotsMin = 1_024 // The fewest slots that a thread is granted at a time.
const grantSlotsMax = 4_096
const electionSlotsMax = 1_024 // Extra slots for election messages, which even a throttled thread records.
const inFlightMax = 20_000
const namesMax = 100_000 // Beyond this many names, all state that is keyed by name is reset.

interface NameEntry {
  readonly text: string
  readonly number: number
  /**
   * For an actor, the ID of the message that it handled last. It is valid only while `continuityToken` matches that of
   * its thread.
   */
  cause: number
  continuityToken: object
  /** The ID of the message that caused the actor to be spawned. It is cleared in the actor's first turn. */
  spawnCause: number
}

/** The incomplete record of a message that has been sent but not handled yet. */
type InFlightMessage = { -readonly [field in keyof MessageRecord]: MessageRecord[field] }

export class TraceMerger {
  progress: TraceCursor = { thread: 0, state: 0 }
  readonly #threads = new Set<ThreadTraceReader<NameEntry>>()
  readonly #names = new Map<string, NameEntry>()
  readonly #inFlight = new Map<number, InFlightMessage>() // The messages in flight by sender and stamp, oldest first.
  /**
   * Links a message to another with the same sender and stamp. That happens when two threads reply on behalf of a dead
   * actor.
   */
  readonly #collisions = new WeakMap<InFlightMessage, InFlightMessage>()
  #otherRecords: TraceRecord[] = [] // The pending records that are not messages, ordered by time.
  #deaths: { readonly address: string; readonly atUs: number }[] = []
  #output: TraceRecord[] = []
  #idLast = 0
  #polledUs = 0
  #slotsLeft = slotsSavedMax // The remaining read budget. It is negative if it was overspent.
  #grantedSlots = 0 // The most slots that a thread may have written at this reader's request.
  #untilUs = 0 // The time up to which the current poll emits records.
  #gapUs = 0 // The end of the latest gap. A message sent before it may have been handled without a record.
  /** Counts the messages that were skipped because their names have been overwritten. */
  #unnamed: { readonly sinceUs: number; messages: number } | undefined
  #isDrained = true

  /** Whether all records of the last poll have been taken, so that it is time to poll again. */
  get isDrained(): boolean {
    return this.#isDrained && this.#output.length === 0
  }

  /** Copies the events that the threads have recorded since the last poll. */
  poll({ nowUs, threads, states, progress }: TraceUpdate, isWatched: boolean): void {
    if (this.#names.size > namesMax) this.#resetNames()
    for (const thread of threads) this.#threads.add(new ThreadTraceReader(thread, name => this.#internName(name)))
    const slotsLimit = this.#slotsLimit(nowUs)
    if (isWatched) this.#grantSlots(nowUs)
    else if (this.#grantedSlots > 0) this.#stopWatching()
    const skipped: SkippedRange[] = []
    const found: TraceRecord[] = [...states]
    for (const thread of this.#threads) {
      if (thread.isFinished) this.#threads.delete(thread)
      const skip = thread.poll(slotsLimit, nowUs)
      if (thread.hasMissed) this.#gapUs = Math.max(this.#gapUs, nowUs)
      if (skip !== undefined) skipped.push(skip)
      found.push(...thread.notes())
    }
    if (skipped.length > 0) found.push(this.#gap(skipped))
    this.#otherRecords = [...this.#otherRecords, ...found].sort((a, b) => a.atUs - b.atUs)
    this.progress = progress
    this.#polledUs = nowUs
    this.#untilUs = nowUs - settleUs
    this.#isDrained = false
  }

  /** How many slots to read per thread, given the backlog and the remaining budget. Requested slots are always read. */
  #slotsLimit(nowUs: number): number {
    const unread = [...this.#threads].map(({ slots }) => slots.unread)
    if (this.#polledUs === 0) return slotsMax
    this.#slotsLeft = Math.min(slotsSavedMax, this.#slotsLeft + (slotsPerSecond * (nowUs - this.#polledUs)) / 1e6)
    const limit = Math.max(this.#grantedSlots, fairShare(unread, Math.max(slotsMin, this.#slotsLeft)))
    const taken = unread.reduce((sum, slots) => sum + Math.min(slots, limit), 0)
    this.#slotsLeft = Math.max(-slotsSavedMax, this.#slotsLeft - taken)
    return limit
  }

  /**
   * Sets how many more slots each thread may write. A throttled thread gets none until the budget allows at least
   * `grantSlotsMin`.
   */
  #grantSlots(nowUs: number): void {
    const threads = [...this.#threads].map(thread => ({ thread, isThrottled: thread.isThrottled(nowUs) }))
    const demands = threads.map(({ thread, isThrottled }) => (isThrottled ? slotsMax : thread.slots.unread))
    const share = fairShare(demands, Math.max(0, this.#slotsLeft))
    const grant = Math.min(grantSlotsMax, Math.max(grantSlotsMin, share))
    for (const { thread, isThrottled } of threads)
      thread.grantSlots(isThrottled && share < grantSlotsMin ? undefined : grant, nowUs)
    this.#grantedSlots = grantSlotsMax + electionSlotsMax
  }

  #stopWatching(): void {
    for (const thread of this.#threads) thread.stopWatching()
    this.#grantedSlots = 0
  }

  /** Returns up to `recordsMax` of the next records. */
  takeRecords(recordsMax: number): TraceRecord[] {
    while (this.#output.length < recordsMax && !this.#isDrained) this.#mergeNext(recordsMax)
    return this.#output.splice(0, recordsMax)
  }

  // Processes the slots of the thread with the earliest event, until another thread has an earlier one.
  #mergeNext(recordsMax: number): void {
    let first: ThreadTraceReader<NameEntry> | undefined
    let firstUs = Number.POSITIVE_INFINITY
    let untilUs = this.#untilUs
    for (const thread of this.#threads) {
      const { atUs } = thread.slots
      if (atUs < firstUs) {
        untilUs = Math.min(untilUs, firstUs)
        first = thread
        firstUs = atUs
      } else untilUs = Math.min(untilUs, atUs)
    }
    if (first === undefined || firstUs > this.#untilUs) return this.#finishPoll()
    for (let atUs = firstUs; atUs <= untilUs && this.#output.length < recordsMax; atUs = first.slots.atUs) {
      this.#emitOtherRecords(atUs)
      this.#processSlot(first, atUs)
      first.slots.next()
    }
  }

  #finishPoll(): void {
    this.#emitOtherRecords(this.#untilUs)
    this.#expireInFlight()
    this.#isDrained = true
  }

  #emitOtherRecords(untilUs: number): void {
    if ((this.#otherRecords[0]?.atUs ?? Number.POSITIVE_INFINITY) > untilUs) return
    const end = this.#otherRecords.findIndex(({ atUs }) => atUs > untilUs)
    for (const record of this.#otherRecords.splice(0, end < 0 ? this.#otherRecords.length : end)) {
      this.#output.push(record)
      if (record.what === 'actor' && record.state === 'down') this.#deaths.push(record)
    }
  }

  // Slots -------------------------------------------------------------------------------------------

  #processSlot(thread: ThreadTraceReader<NameEntry>, atUs: number): void {
    const { slots, names } = thread
    const { op, slot, extra } = slots
    const self = names.lookup(slot, slots.self)
    const other = names.lookup(slot, slots.other)
    const type = names.lookup(slot, hasMessageName(slots.kind) ? slots.type : 0)
    if (self === undefined || other === undefined || type === undefined) return this.#countUnnamed(op, atUs)
    if (this.#unnamed !== undefined) this.#emitUnnamedGap(atUs)
    switch (op) {
      case TraceOp.turnStarted:
        if (slots.self === 0) return this.#emitThrottleGap(thread, atUs)
        self.cause = extra === 0 ? self.spawnCause : thread.handledIndex.findId(extra)
        self.spawnCause = 0
        self.continuityToken = thread.continuityToken
        return
      case TraceOp.spawned:
        other.spawnCause = self.continuityToken === thread.continuityToken ? self.cause : 0
        return
      case TraceOp.causedBy:
        thread.causeStamp = extra
        return
      case TraceOp.sent:
        return this.#trackSent(thread, self, other, type.text, atUs)
      case TraceOp.lost:
        return this.#emitLost(
          this.#indexAsCause(thread, this.#completeMessage(thread, self, other, type.text, atUs), other)
        )
      default: {
        const record = this.#completeMessage(thread, self, other, type.text, atUs)
        this.#output.push(record)
        self.cause = record.id
        self.continuityToken = thread.continuityToken
        if (op === TraceOp.handled) this.#indexAsCause(thread, record, other)
      }
    }
  }

  /**
   * Indexes a message as a possible cause of later ones. An undeliverable request counts too, because it causes a
   * failure reply.
   */
  #indexAsCause(
    { handledIndex, slots }: ThreadTraceReader<NameEntry>,
    record: MessageRecord,
    from: NameEntry
  ): MessageRecord {
    handledIndex.add(slots.extra, record.id, from.number)
    return record
  }

  #trackSent(thread: ThreadTraceReader<NameEntry>, from: NameEntry, to: NameEntry, type: string, sentUs: number): void {
    const { slots, causeStamp } = thread
    const kind = envelopeKinds[slots.kind] as EnvelopeKind
    thread.causeStamp = 0
    // No turn handles these kinds, so they would appear to be lost.
    if (kind === 'monitor' || kind === 'demonitor') return
    const last = from.continuityToken === thread.continuityToken ? from.cause : 0
    const cause = causeStamp === 0 ? last : thread.handledIndex.findId(causeStamp, to.number)
    const key = keyOf(from.number, slots.stamp)
    const colliding = this.#inFlight.get(key)
    if (this.#inFlight.size >= inFlightMax) this.#evictOldest()
    const message = createInFlightMessage(slots, sentUs, cause, from, to, type, thread.text(slots.extra))
    if (colliding !== undefined) this.#collisions.set(message, colliding)
    this.#inFlight.set(key, message)
  }

  /** Drops many of the oldest messages at once, because finding a Map's first entry gets slower with every deletion. */
  #evictOldest(): void {
    let count = inFlightMax / 4
    for (const key of this.#inFlight.keys()) {
      this.#inFlight.delete(key)
      if (--count === 0) return
    }
  }

  #completeMessage(
    thread: ThreadTraceReader<NameEntry>,
    to: NameEntry,
    from: NameEntry,
    type: string,
    atUs: number
  ): MessageRecord {
    const { slots } = thread
    const isFromOutside = slots.op === TraceOp.arrived
    let message = isFromOutside ? undefined : this.#takeInFlight(keyOf(from.number, slots.extra), to.text)
    if (message === undefined) {
      const sentUs = isFromOutside ? atUs : atUs - delayOf(slots.stamp, slots.extra)
      message = createInFlightMessage(slots, sentUs, 0, from, to, type, isFromOutside ? thread.text(slots.extra) : '')
    }
    message.atUs = atUs
    message.id = ++this.#idLast
    return message
  }

  /** Removes and returns a message in flight. If two have the same key, the receiver decides between them. */
  #takeInFlight(key: number, to: string): InFlightMessage | undefined {
    const message = this.#inFlight.get(key)
    if (message === undefined) return undefined
    const colliding = this.#collisions.get(message)
    if (colliding === undefined) this.#inFlight.delete(key)
    else if (message.to === to) this.#inFlight.set(key, colliding)
    else {
      this.#collisions.delete(message)
      return colliding
    }
    return message
  }

  #emitLost(record: MessageRecord): void {
    this.#output.push({ ...record, isLost: true })
  }

  // Lost messages and gaps --------------------------------------------------------------------------

  #expireInFlight(): void {
    const untilUs = this.#untilUs
    const due = this.#deaths.filter(({ atUs }) => atUs + graceUs <= untilUs)
    this.#deaths = this.#deaths.filter(({ atUs }) => atUs + graceUs > untilUs)
    for (const [key, message] of this.#inFlight) {
      const isLate = message.sentUs + lostAfterUs <= untilUs
      if (!isLate && due.length === 0) return
      if (isLate || due.some(({ address, atUs }) => message.sentUs <= atUs && ownerOf(message.to) === address)) {
        this.#inFlight.delete(key)
        this.#expireMessage(message)
      }
    }
  }

  #expireMessage(message: InFlightMessage): void {
    const colliding = this.#collisions.get(message)
    if (colliding !== undefined) this.#expireMessage(colliding)
    // Do not report a loss if the message may have been handled during a gap, or if it is a `down`, which is dropped
    // when the receiver does not need it.
    if (message.sentUs <= this.#gapUs || message.kind === 'down') return
    this.#emitLost({ ...message, atUs: this.#untilUs, id: ++this.#idLast })
  }

  #gap(skipped: readonly SkippedRange[]): TraceRecord {
    const atUs = Math.max(...skipped.map(skip => skip.atUs))
    this.#gapUs = Math.max(this.#gapUs, atUs)
    const messages = skipped.reduce((sum, skip) => sum + skip.messages, 0)
    return { what: 'gap', atUs, sinceUs: Math.min(...skipped.map(skip => skip.sinceUs)), messages }
  }

  /** Emits a gap for the events that a throttled thread did not record before `atUs`. */
  #emitThrottleGap(thread: ThreadTraceReader<NameEntry>, atUs: number): void {
    const { extra: messages, lastUs } = thread.slots
    thread.continuityToken = {}
    thread.causeStamp = 0
    this.#gapUs = Math.max(this.#gapUs, atUs)
    if (messages > 0) this.#output.push({ what: 'gap', atUs, sinceUs: Math.min(atUs, lastUs || atUs), messages })
  }

  #countUnnamed(op: number, atUs: number): void {
    this.#unnamed ??= { sinceUs: atUs, messages: 0 }
    if (op === TraceOp.handled || op === TraceOp.arrived) this.#unnamed.messages++
  }

  #emitUnnamedGap(atUs: number): void {
    if (this.#unnamed !== undefined && this.#unnamed.messages > 0)
      this.#output.push({ what: 'gap', atUs, ...this.#unnamed })
    this.#unnamed = undefined
    this.#gapUs = Math.max(this.#gapUs, atUs)
  }

  // Names -------------------------------------------------------------------------------------------

  #internName(text: string): NameEntry {
    const existing = this.#names.get(text)
    if (existing !== undefined) return existing
    const name = { text, number: this.#names.size, cause: 0, continuityToken: {}, spawnCause: 0 }
    this.#names.set(text, name)
    return name
  }

  #resetNames(): void {
    this.#names.clear()
    this.#inFlight.clear()
    for (const { names, handledIndex } of this.#threads) {
      names.reset()
      handledIndex.clear()
    }
  }
}

/** Creates the record of a sent message. Its ID and arrival time are filled in when it arrives. */
function createInFlightMessage(
  slots: SlotReader,
  sentUs: number,
  cause: number,
  from: NameEntry,
  to: NameEntry,
  type: string,
  text: string
): InFlightMessage {
  const kind = envelopeKinds[slots.kind] as EnvelopeKind
  const message: InFlightMessage = {
    what: 'message',
    atUs: 0,
    sentUs,
    id: 0,
    cause,
    from: from.text,
    to: to.text,
    kind,
    type,
    text
  }
  const { stream } = hasMessageName(slots.kind) ? noStream : streamOf(kind, slots.type)
  if (stream !== undefined) message.stream = stream
  return message
}

/**
 * Returns the per-thread limit that divides `total` fairly (max-min fairness). A thread that needs less leaves the rest
 * to the others.
 */
function fairShare(demands: readonly number[], total: number): number {
  let remaining = total
  let others = demands.length
  for (const demand of demands.toSorted((a, b) => a - b)) {
    if (demand * others > remaining) break
    remaining -= demand
    others--
  }
  return others === 0 ? slotsMax : Math.floor(remaining / others)
}

const noStream: ReturnType<typeof streamOf> = {}

/**
 * Combines a sender's ID and a stamp into one key. The factor of 2 is needed because a stamp can slightly exceed
 * `epochUs`.
 */
const keyOf = (number: number, stamp: number): number => number * 2 * epochUs + stamp

/**
 * Returns the time from `sent` to `stamp`, where `sent` may be in the previous epoch. Returns 0 if the message has no
 * send stamp.
 */
function delayOf(stamp: number, sent: number): number {
  if (sent === 0) return 0
  const delay = stamp - sent
  return delay < -epochUs / 2 ? delay + epochUs : Math.max(0, delay)
}
