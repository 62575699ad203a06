// Merges the traces of all threads into one sequence of records, ordered by time.
//
// It matches the send of each message to its handling by their stamp. A message that is never handled is reported as
// lost, either soon after its receiver dies or after a timeout. The merger retains only the messages in flight and the
// recent messages that may cause others.

import { type Kind, ownerOf } from '../../actor/index.js'
import { type MessageRecord, streamOf, type TraceRecord } from '../../trace/index.js'
import type { Progress, Recollection } from './archive.js'
import { slotsMax } from './memory.js'
import { epochUs, isNamed, kinds, Op } from './scribe.js'
import type { Skipped, SlotReader } from './slot-reader.js'
import { ThreadReader } from './thread-reader.js'

/** The most recent interval is not reported, because a thread may have begun a turn without recording it yet. */
export const settleUs = 20_000
export const lostAfterUs = 30_000_000
/** Messages to a dead actor count as lost only after this time, because they may still be rejected or reach its next incarnation. */
export const graceUs = 500_000
/**
 * The read budget for all threads together, which bounds the cost of tracing under any load. Unused budget is saved for bursts. Threads
 * that are always busy are sampled now and then, all at the same time, so that a sample contains whole requests.
 */
const slotsPerSecond = 8_000
const slotsSavedMax = 12_000
const slotsMin = 2_048 // The minimum budget of each read.
const pieceMin = 1_024 // The fewest slots that a thread is granted at a time.
const pieceMax = 4_096
const votesMax = 1_024 // Extra slots for election messages, which even a throttled thread records.
const flightsMax = 20_000
const namesMax = 100_000 // Beyond this many names, all state that is keyed by name is reset.

interface Name {
  readonly text: string
  readonly number: number
  /** For an actor, the ID of the message that it handled last. It is valid only while `stretch` matches that of its thread. */
  cause: number
  stretch: object
  /** The ID of the message that caused the actor to be spawned. It is cleared in the actor's first turn. */
  starter: number
}

/** The incomplete record of a message that has been sent but not handled yet. */
type Flight = { -readonly [field in keyof MessageRecord]: MessageRecord[field] }

export class Recall {
  progress: Progress = { thread: 0, state: 0 }
  readonly #threads = new Set<ThreadReader<Name>>()
  readonly #names = new Map<string, Name>()
  readonly #flights = new Map<number, Flight>() // The messages in flight by sender and stamp, oldest first.
  /** Links a message to another with the same sender and stamp. That happens when two threads reply on behalf of a dead actor. */
  readonly #twins = new WeakMap<Flight, Flight>()
  #others: TraceRecord[] = [] // The pending records that are not messages, ordered by time.
  #deaths: { readonly address: string; readonly atUs: number }[] = []
  #told: TraceRecord[] = []
  #idLast = 0
  #lookedUs = 0
  #slotsLeft = slotsSavedMax // The remaining read budget. It is negative if it was overspent.
  #wanted = 0 // The most slots that a thread may have written at this reader's request.
  #untilUs = 0 // The time up to which the current poll emits records.
  #gapUs = 0 // The end of the latest gap. A message sent before it may have been handled without a record.
  /** Counts the messages that were skipped because their names have been overwritten. */
  #unnamed: { readonly sinceUs: number; messages: number } | undefined
  #isOver = true

  /** Whether all records of the last poll have been taken, so that it is time to poll again. */
  get isOver(): boolean {
    return this.#isOver && this.#told.length === 0
  }

  /** Copies the events that the threads have recorded since the last poll. */
  look({ nowUs, threads, states, progress }: Recollection, isWatched: boolean): void {
    if (this.#names.size > namesMax) this.#forget()
    for (const thread of threads) this.#threads.add(new ThreadReader(thread, name => this.#named(name)))
    const slotsLimit = this.#slotsLimit(nowUs)
    if (isWatched) this.#want(nowUs)
    else if (this.#wanted > 0) this.#leave()
    const skipped: Skipped[] = []
    const found: TraceRecord[] = [...states]
    for (const thread of this.#threads) {
      if (thread.isOver) this.#threads.delete(thread)
      const skip = thread.look(slotsLimit, nowUs)
      if (thread.hasMissed) this.#gapUs = Math.max(this.#gapUs, nowUs)
      if (skip !== undefined) skipped.push(skip)
      found.push(...thread.notes())
    }
    if (skipped.length > 0) found.push(this.#gap(skipped))
    this.#others = [...this.#others, ...found].sort((a, b) => a.atUs - b.atUs)
    this.progress = progress
    this.#lookedUs = nowUs
    this.#untilUs = nowUs - settleUs
    this.#isOver = false
  }

  /** How many slots to read per thread, given the backlog and the remaining budget. Requested slots are always read. */
  #slotsLimit(nowUs: number): number {
    const unread = [...this.#threads].map(({ slots }) => slots.unread)
    if (this.#lookedUs === 0) return slotsMax
    this.#slotsLeft = Math.min(slotsSavedMax, this.#slotsLeft + (slotsPerSecond * (nowUs - this.#lookedUs)) / 1e6)
    const limit = Math.max(this.#wanted, levelOf(unread, Math.max(slotsMin, this.#slotsLeft)))
    const taken = unread.reduce((sum, slots) => sum + Math.min(slots, limit), 0)
    this.#slotsLeft = Math.max(-slotsSavedMax, this.#slotsLeft - taken)
    return limit
  }

  /** Sets how many more slots each thread may write. A throttled thread gets none until the budget allows at least `pieceMin`. */
  #want(nowUs: number): void {
    const threads = [...this.#threads].map(thread => ({ thread, holdsBack: thread.holdsBack(nowUs) }))
    const wishes = threads.map(({ thread, holdsBack }) => (holdsBack ? slotsMax : thread.slots.unread))
    const level = levelOf(wishes, Math.max(0, this.#slotsLeft))
    const piece = Math.min(pieceMax, Math.max(pieceMin, level))
    for (const { thread, holdsBack } of threads) thread.want(holdsBack && level < pieceMin ? undefined : piece, nowUs)
    this.#wanted = pieceMax + votesMax
  }

  #leave(): void {
    for (const thread of this.#threads) thread.leave()
    this.#wanted = 0
  }

  /** Returns up to `recordsMax` of the next records. */
  tell(recordsMax: number): TraceRecord[] {
    while (this.#told.length < recordsMax && !this.#isOver) this.#goOn(recordsMax)
    return this.#told.splice(0, recordsMax)
  }

  // Processes the slots of the thread with the earliest event, until another thread has an earlier one.
  #goOn(recordsMax: number): void {
    let first: ThreadReader<Name> | undefined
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
    if (first === undefined || firstUs > this.#untilUs) return this.#end()
    for (let atUs = firstUs; atUs <= untilUs && this.#told.length < recordsMax; atUs = first.slots.atUs) {
      this.#tellOthers(atUs)
      this.#tellSlot(first, atUs)
      first.slots.next()
    }
  }

  #end(): void {
    this.#tellOthers(this.#untilUs)
    this.#tellLost()
    this.#isOver = true
  }

  #tellOthers(untilUs: number): void {
    if ((this.#others[0]?.atUs ?? Number.POSITIVE_INFINITY) > untilUs) return
    const end = this.#others.findIndex(({ atUs }) => atUs > untilUs)
    for (const record of this.#others.splice(0, end < 0 ? this.#others.length : end)) {
      this.#told.push(record)
      if (record.what === 'actor' && record.state === 'down') this.#deaths.push(record)
    }
  }

  // Slots -------------------------------------------------------------------------------------------

  #tellSlot(thread: ThreadReader<Name>, atUs: number): void {
    const { slots, names } = thread
    const { op, slot, more } = slots
    const self = names.at(slot, slots.self)
    const other = names.at(slot, slots.other)
    const type = names.at(slot, isNamed(slots.kind) ? slots.type : 0)
    if (self === undefined || other === undefined || type === undefined) return this.#missed(op, atUs)
    if (this.#unnamed !== undefined) this.#tellUnnamed(atUs)
    switch (op) {
      case Op.began:
        if (slots.self === 0) return this.#tellHeldBack(thread, atUs)
        self.cause = more === 0 ? self.starter : thread.arrivals.id(more)
        self.starter = 0
        self.stretch = thread.stretch
        return
      case Op.spawned:
        other.starter = self.stretch === thread.stretch ? self.cause : 0
        return
      case Op.because:
        thread.because = more
        return
      case Op.sent:
        return this.#sent(thread, self, other, type.text, atUs)
      case Op.lost:
        return this.#tellLostMessage(this.#remember(thread, this.#arrived(thread, self, other, type.text, atUs), other))
      default: {
        const record = this.#arrived(thread, self, other, type.text, atUs)
        this.#told.push(record)
        self.cause = record.id
        self.stretch = thread.stretch
        if (op === Op.handled) this.#remember(thread, record, other)
      }
    }
  }

  /** Indexes a message as a possible cause of later ones. An undeliverable request counts too, because it causes a failure reply. */
  #remember({ arrivals, slots }: ThreadReader<Name>, record: MessageRecord, from: Name): MessageRecord {
    arrivals.add(slots.more, record.id, from.number)
    return record
  }

  #sent(thread: ThreadReader<Name>, from: Name, to: Name, type: string, sentUs: number): void {
    const { slots, because } = thread
    const kind = kinds[slots.kind] as Kind
    thread.because = 0
    if (kind === 'monitor' || kind === 'demonitor') return // No turn handles these kinds, so they would appear to be lost.
    const last = from.stretch === thread.stretch ? from.cause : 0
    const cause = because === 0 ? last : thread.arrivals.id(because, to.number)
    const key = keyOf(from.number, slots.stamp)
    const twin = this.#flights.get(key)
    if (this.#flights.size >= flightsMax) this.#loseSight()
    const flight = flightOf(slots, sentUs, cause, from, to, type, thread.text(slots.more))
    if (twin !== undefined) this.#twins.set(flight, twin)
    this.#flights.set(key, flight)
  }

  /** Drops many of the oldest messages at once, because finding a Map's first entry gets slower with every deletion. */
  #loseSight(): void {
    let count = flightsMax / 4
    for (const key of this.#flights.keys()) {
      this.#flights.delete(key)
      if (--count === 0) return
    }
  }

  #arrived(thread: ThreadReader<Name>, to: Name, from: Name, type: string, atUs: number): MessageRecord {
    const { slots } = thread
    const isFromOutside = slots.op === Op.arrived
    let flight = isFromOutside ? undefined : this.#land(keyOf(from.number, slots.more), to.text)
    if (flight === undefined) {
      const sentUs = isFromOutside ? atUs : atUs - delayOf(slots.stamp, slots.more)
      flight = flightOf(slots, sentUs, 0, from, to, type, isFromOutside ? thread.text(slots.more) : '')
    }
    flight.atUs = atUs
    flight.id = ++this.#idLast
    return flight
  }

  /** Removes and returns a message in flight. If two have the same key, the receiver decides between them. */
  #land(key: number, to: string): Flight | undefined {
    const flight = this.#flights.get(key)
    if (flight === undefined) return undefined
    const twin = this.#twins.get(flight)
    if (twin === undefined) this.#flights.delete(key)
    else if (flight.to === to) this.#flights.set(key, twin)
    else {
      this.#twins.delete(flight)
      return twin
    }
    return flight
  }

  #tellLostMessage(record: MessageRecord): void {
    this.#told.push({ ...record, isLost: true })
  }

  // Lost messages and gaps --------------------------------------------------------------------------

  #tellLost(): void {
    const untilUs = this.#untilUs
    const due = this.#deaths.filter(({ atUs }) => atUs + graceUs <= untilUs)
    this.#deaths = this.#deaths.filter(({ atUs }) => atUs + graceUs > untilUs)
    for (const [key, flight] of this.#flights) {
      const isLate = flight.sentUs + lostAfterUs <= untilUs
      if (!isLate && due.length === 0) return
      if (isLate || due.some(({ address, atUs }) => flight.sentUs <= atUs && ownerOf(flight.to) === address)) {
        this.#flights.delete(key)
        this.#tellLostOne(flight)
      }
    }
  }

  #tellLostOne(flight: Flight): void {
    const twin = this.#twins.get(flight)
    if (twin !== undefined) this.#tellLostOne(twin)
    // Do not report a loss if the message may have been handled during a gap, or if it is a `down`, which is dropped
    // when the receiver does not need it.
    if (flight.sentUs <= this.#gapUs || flight.kind === 'down') return
    this.#tellLostMessage({ ...flight, atUs: this.#untilUs, id: ++this.#idLast })
  }

  #gap(skipped: readonly Skipped[]): TraceRecord {
    const atUs = Math.max(...skipped.map(skip => skip.atUs))
    this.#gapUs = Math.max(this.#gapUs, atUs)
    const messages = skipped.reduce((sum, skip) => sum + skip.messages, 0)
    return { what: 'gap', atUs, sinceUs: Math.min(...skipped.map(skip => skip.sinceUs)), messages }
  }

  /** Emits a gap for the events that a throttled thread did not record before `atUs`. */
  #tellHeldBack(thread: ThreadReader<Name>, atUs: number): void {
    const { more: messages, lastUs } = thread.slots
    thread.stretch = {}
    thread.because = 0
    this.#gapUs = Math.max(this.#gapUs, atUs)
    if (messages > 0) this.#told.push({ what: 'gap', atUs, sinceUs: Math.min(atUs, lastUs || atUs), messages })
  }

  #missed(op: number, atUs: number): void {
    this.#unnamed ??= { sinceUs: atUs, messages: 0 }
    if (op === Op.handled || op === Op.arrived) this.#unnamed.messages++
  }

  #tellUnnamed(atUs: number): void {
    if (this.#unnamed !== undefined && this.#unnamed.messages > 0) this.#told.push({ what: 'gap', atUs, ...this.#unnamed })
    this.#unnamed = undefined
    this.#gapUs = Math.max(this.#gapUs, atUs)
  }

  // Names -------------------------------------------------------------------------------------------

  #named(text: string): Name {
    const known = this.#names.get(text)
    if (known !== undefined) return known
    const name = { text, number: this.#names.size, cause: 0, stretch: {}, starter: 0 }
    this.#names.set(text, name)
    return name
  }

  #forget(): void {
    this.#names.clear()
    this.#flights.clear()
    for (const { names, arrivals } of this.#threads) {
      names.reset()
      arrivals.clear()
    }
  }
}

/** Creates the record of a sent message. Its ID and arrival time are filled in when it arrives. */
function flightOf(slots: SlotReader, sentUs: number, cause: number, from: Name, to: Name, type: string, text: string): Flight {
  const kind = kinds[slots.kind] as Kind
  const flight: Flight = { what: 'message', atUs: 0, sentUs, id: 0, cause, from: from.text, to: to.text, kind, type, text }
  const { stream } = isNamed(slots.kind) ? none : streamOf(kind, slots.type)
  if (stream !== undefined) flight.stream = stream
  return flight
}

/**
 * Returns the per-thread limit that divides `total` fairly (max-min fairness). A thread that needs less leaves the rest
 * to the others.
 */
function levelOf(wishes: readonly number[], total: number): number {
  let left = total
  let others = wishes.length
  for (const wish of [...wishes].sort((a, b) => a - b)) {
    if (wish * others > left) break
    left -= wish
    others--
  }
  return others === 0 ? slotsMax : Math.floor(left / others)
}

const none: ReturnType<typeof streamOf> = {}

/** Combines a sender's ID and a stamp into one key. The factor of 2 is needed because a stamp can slightly exceed `epochUs`. */
const keyOf = (number: number, stamp: number): number => number * 2 * epochUs + stamp

/** Returns the time from `sent` to `stamp`, where `sent` may be in the previous epoch. Returns 0 if the message has no send stamp. */
function delayOf(stamp: number, sent: number): number {
  if (sent === 0) return 0
  const delay = stamp - sent
  return delay < -epochUs / 2 ? delay + epochUs : Math.max(0, delay)
}
