// Records the messages that the actors of one thread send and handle, in the thread's shared trace memory.
//
// Each event takes a slot of four words:
// - The time within the current epoch.
// - The IDs of the two actors.
// - The event type, the envelope kind, the message name or request ID, and the epoch.
// - An extra word whose meaning depends on the event type (see `TraceOp`).
//
// Times are Lamport timestamps. A thread never gives two messages the same time, and a message is always handled later
// than it was sent, regardless of the clocks. Message bodies are summarized only while a reader is watching, except for
// Raft election messages, which always are.
//
// Recording is throttled. A watching reader sets the limit. Otherwise the rate is limited so that the ring covers at
// least the last half minute. A throttled writer skips events until it has budget again, and then records how many
// messages it skipped.
//
// In measurements, reading the clock costs more than everything else here. The writer therefore reuses the thread's
// latest reading, and without a new one reads the clock only every fourth turn. It also caches the IDs of the last pair
// of actors, which usually repeats.

import { getHeapStatistics } from 'node:v8'
import type { Dispatcher, Envelope, EnvelopeKind, Tracer, TurnTrigger } from '../../actor/index.js'
import { isElectionBatch, summarizeMessage } from '../../trace/index.js'
import type { ClusterClock } from '../clocks/cluster-clock.js'
import type { TraceSetup } from './archive.js'
import {
  handledCountWord,
  headWord,
  slotsMax,
  type TraceMemory,
  throttledWord,
  viewTraceMemory,
  watchedUntilWord,
  watchUnitUs,
  writeLimitWord
} from './memory-layout.js'
import { NameTableWriter } from './name-table.js'

/** The event types of a slot. 0 means that the slot has not been written yet. */
export const TraceOp = {
  /**
   * A turn started that handles no message, and the extra word is the stamp of its cause. Without an actor, the slot
   * instead marks the end of a gap, and the extra word is the number of skipped messages.
   */
  turnStarted: 1,
  /**
   * The next message was not caused by the one that its sender handled last. The extra word is the stamp of the actual
   * cause.
   */
  causedBy: 2,
  /** A message was sent. The extra word is the position of its summary text. */
  sent: 3,
  /** A message was handled. The extra word is its stamp. */
  handled: 4,
  /** A message that was sent from outside any turn was handled. The extra word is the position of its summary text. */
  arrived: 5,
  /** A message could not be delivered. The extra word is its stamp. */
  lost: 6,
  /** The first actor spawned the second in another thread. */
  spawned: 7
} as const

export const envelopeKinds: readonly EnvelopeKind[] = [
  ...(['tell', 'ask', 'open', 'answer', 'failure', 'cancel', 'opened', 'items'] as const),
  ...(['end', 'credit', 'stop', 'monitor', 'demonitor', 'down', 'lost'] as const)
]
/** Whether this kind is recorded with its message name. Other kinds are recorded with their request number. */
export const hasMessageName = (code: number): boolean => code < 3
const kindCodes = new Map(envelopeKinds.map((kind, code) => [kind, code]))

export const nameBits = 14
const idMask = (1 << nameBits) - 1
const kindShift = 25
export const epochBits = 11
/** Time restarts from zero after each epoch of about 18 minutes, so that stamps remain small integers. */
export const epochUs = 2 ** 30

const turnsPerClockRead = 4
const aheadUsMax = 1_000_000 // A sender's clock is never this far ahead, so such a stamp must be from another epoch.
const textsPerTick = 32
const textsSavedMax = 256 // Limits a burst of message summaries, because the text ring cannot hold many more.
const tickUs = 1 << 14
/**
 * While no reader is watching, a thread earns `slotsPerPeriod` slots per period and saves the unused ones, so a burst
 * after an idle time is recorded in full. Periods start at the same moment in all threads, so the samples from busy
 * threads contain whole requests.
 */
const budgetPeriodUs = 1 << 21
const slotsPerPeriod = 1_024
const loadEveryUs = 1_000_000

export const noteKinds = { logged: 0, load: 1 } as const

/** A thread's load, as `[turns, busyMs, waiting, heapBytes]`. */
export type ThreadLoad = readonly [number, number, number, number]

/** The time source, which is `performance` or a fake clock in tests. */
export interface TraceClock {
  now(): number
}

export class TraceWriter implements Tracer {
  /**
   * Index 0 holds the latest clock reading by any code in this thread. Index 1 holds the reading that was last used to
   * time a turn.
   */
  readonly clockReadings = new Float64Array(2)
  readonly #memory: TraceMemory
  readonly #header: Int32Array
  readonly #slots: Int32Array
  readonly #names: NameTableWriter
  readonly #load: () => ThreadLoad
  readonly #clock: TraceClock
  #originMs: number // The start of this epoch.
  #epoch = 0
  #epochBits = 0
  #timeUs = 0 // The current time in microseconds since the start of the epoch.
  #head = 0
  #turnsSinceClockRead = 0
  #handled = 0
  #writeLimit = slotsMax // The slot at which throttling starts.
  #budgetPeriod = 0 // The last period whose slots were added to the budget.
  /**
   * Whether events have been skipped since the last recorded one. The next two fields hold the number of skipped
   * messages and the time of the last skip.
   */
  #isThrottled = false
  #missed = 0
  #missedAt = 0
  #stamp = 0 // The stamp of the last message handled.
  #tickAt = 0
  #loadAtUs = 0
  #textsLeft = 0
  // Cache the actors and message type of the last event, with their encoded IDs.
  #self = ''
  #other = ''
  #pair = 0
  #type = ''
  #typeBits = 0
  #generation = 0 // The name table generation that these numbers belong to.

  /** `originMs` is the value of this thread's `performance.now()` when the trace started. */
  constructor(memory: TraceMemory, originMs: number, load: () => ThreadLoad, clock: TraceClock = performance) {
    this.#memory = memory
    this.#header = memory.header
    this.#slots = memory.slots
    this.#names = new NameTableWriter(memory)
    this.#originMs = originMs
    this.#load = load
    this.#clock = clock
  }

  /** Reads the clock and returns the microseconds since the trace started. */
  nowUs(): number {
    this.clockReadings[0] = this.#clock.now()
    this.#advanceTime()
    return this.#epoch * epochUs + this.#timeUs
  }

  sent(envelope: Envelope): number {
    if (this.#shouldSkip(envelope)) return ++this.#timeUs
    const { from, to, id, stamp: cause = 0 } = envelope
    if (cause !== 0 && cause !== this.#stamp)
      this.#write(TraceOp.causedBy, from, to, envelope.kind, envelope.type, cause)
    const stamp = ++this.#timeUs
    const includesText = this.#textsLeft > 0 || (envelope.type === 'raft' && isElectionBatch(envelope.body))
    this.#write(TraceOp.sent, from, to, envelope.kind, envelope.type, includesText ? this.#writeText(envelope) : 0, id)
    return stamp
  }

  handled(envelope: Envelope): void {
    const { from, to, kind, type, id, stamp = 0 } = envelope
    this.#advanceTime()
    const ahead = stamp - this.#timeUs
    if (ahead >= 0 && ahead < aheadUsMax) this.#timeUs = stamp + 1
    this.#stamp = stamp
    if (this.#shouldSkip(envelope)) return void this.#missed++
    this.#header[handledCountWord] = this.#handled = (this.#handled + 1) | 0
    if (stamp !== 0) this.#write(TraceOp.handled, to, from, kind, type, stamp, id)
    else this.#write(TraceOp.arrived, to, from, kind, type, this.#textsLeft > 0 ? this.#writeText(envelope) : 0, id)
  }

  turnStarted(address: string, trigger: TurnTrigger, cause: number): void {
    if (trigger === 'settled') return // A `settled` turn keeps the cause of the preceding turn.
    this.clockReadings[0] = this.#clock.now()
    this.#advanceTime()
    this.#stamp = 0
    if (this.#shouldSkip()) return
    this.#write(TraceOp.turnStarted, address, '', 'tell', '', cause)
  }

  lost({ from, to, kind, type, id, stamp = 0 }: Envelope): void {
    this.clockReadings[0] = this.#clock.now()
    this.#advanceTime()
    if (this.#shouldSkip()) return
    this.#write(TraceOp.lost, to, from, kind, type, stamp, id)
  }

  /** Records a spawn, so that the child's first turn inherits the cause of the parent's current turn. */
  spawned(parent: string, address: string): void {
    if (!this.#shouldSkip()) this.#write(TraceOp.spawned, parent, address, 'tell', '', 0)
  }

  /**
   * Records a log entry. `line` is the whole entry as JSON. If it is too long, the entry is recorded without its
   * fields.
   */
  logged(address: string, event: string, line: string): void {
    const { notes } = this.#memory
    const atUs = this.nowUs()
    if (notes.write(noteKinds.logged, atUs, line) < 0)
      notes.write(noteKinds.logged, atUs, JSON.stringify({ actor: address, event, fields: {} }))
  }

  /**
   * Returns whether to skip an event because the write limit is reached. Raft election messages are never skipped,
   * because they explain why there was no leader.
   */
  #shouldSkip(envelope?: Envelope): boolean {
    if (((this.#head - this.#writeLimit) | 0) < 0) return false
    if (!this.#isThrottled) this.#header[throttledWord] = 1
    this.#isThrottled = true
    this.#missedAt = this.#timeUs
    if (envelope?.type !== 'raft' || !isElectionBatch(envelope.body)) return true
    this.#endThrottling()
    return false
  }

  #endThrottling(): void {
    this.#header[handledCountWord] = this.#handled = (this.#handled + this.#missed) | 0
    this.#writeSlot(this.#missedAt, 0, (TraceOp.turnStarted << 29) | this.#epochBits, this.#missed)
    this.#header[throttledWord] = 0
    this.#isThrottled = false
    this.#missed = 0
  }

  #advanceTime(): void {
    const { clockReadings } = this
    if (clockReadings[0] === clockReadings[1]) {
      if (++this.#turnsSinceClockRead < turnsPerClockRead) {
        this.#timeUs++
        return
      }
      clockReadings[0] = this.#clock.now()
    }
    this.#turnsSinceClockRead = 0
    const nowMs = clockReadings[0] as number
    clockReadings[1] = nowMs
    const us = (nowMs - this.#originMs) * 1000
    if (us >= this.#tickAt) return this.#tick(us)
    const at = us | 0
    this.#timeUs = at > this.#timeUs ? at : this.#timeUs + 1
  }

  // Does the periodic work that is not needed in every turn: it updates the epoch and the budgets, and reports the
  // load.
  #tick(us: number): void {
    const at = Math.max(Math.floor(us), this.#timeUs + 1)
    const epochs = Math.floor(at / epochUs)
    this.#epoch += epochs
    this.#epochBits = this.#epoch & ((1 << epochBits) - 1)
    this.#originMs += (epochs * epochUs) / 1000
    this.#timeUs = at % epochUs
    this.#tickAt = Math.min(this.#timeUs + tickUs, (this.#timeUs | (budgetPeriodUs - 1)) + 1)
    if (epochs > 0) this.#missedAt = 0
    const atUs = this.#epoch * epochUs + this.#timeUs
    const isWatched = (this.#header[watchedUntilWord] as number) * watchUnitUs > atUs
    this.#textsLeft = isWatched ? Math.min(textsSavedMax, this.#textsLeft + textsPerTick) : 0
    this.#writeLimit = isWatched ? Atomics.load(this.#header, writeLimitWord) : this.#unwatchedWriteLimit(atUs)
    if (this.#isThrottled && ((this.#head - this.#writeLimit) | 0) < 0) this.#endThrottling()
    if (atUs < this.#loadAtUs) return
    this.#loadAtUs = atUs + loadEveryUs
    this.#names.forgetBefore((this.#head - slotsMax) | 0)
    this.#memory.notes.write(noteKinds.load, atUs, JSON.stringify(this.#load()))
  }

  /** Returns the slot up to which the thread may write while no reader is watching. */
  #unwatchedWriteLimit(atUs: number): number {
    const period = Math.floor(atUs / budgetPeriodUs)
    const earnedSlots = (period - this.#budgetPeriod) * slotsPerPeriod
    this.#budgetPeriod = period
    const unusedSlots = Math.max(0, (this.#writeLimit - this.#head) | 0)
    return (this.#head + Math.min(slotsMax, unusedSlots + earnedSlots)) | 0
  }

  #writeText({ body }: Envelope): number {
    this.#textsLeft--
    const text = summarizeMessage(body)
    return text === '' ? 0 : this.#memory.texts.write(0, 0, text) | 1
  }

  /** Writes an event. `self` is the actor in this thread that sends or handles the message. */
  #write(op: number, self: string, other: string, kind: EnvelopeKind, type: string, extra: number, id = 0): void {
    if (self !== this.#self || other !== this.#other || (type !== '' && type !== this.#type))
      this.#cacheNames(self, other, type)
    const eventBits =
      (op << 29) | codeOf(kind) | (type === '' ? (id & idMask) << epochBits : this.#typeBits) | this.#epochBits
    this.#writeSlot(this.#timeUs, this.#pair, eventBits, extra)
  }

  #writeSlot(at: number, pair: number, eventBits: number, extra: number): void {
    const slots = this.#slots
    const slot = this.#head
    const index = (slot & (slotsMax - 1)) << 2
    slots[index] = at
    slots[index + 1] = pair
    slots[index + 2] = eventBits
    slots[index + 3] = extra
    this.#header[headWord] = this.#head = (slot + 1) | 0
  }

  #cacheNames(self: string, other: string, type: string): void {
    const slot = this.#head
    const names = this.#names
    let generation: number
    do {
      generation = names.generation
      this.#pair = (names.intern(self, slot) << 16) | names.intern(other, slot)
      if (type !== '' || generation !== this.#generation) {
        this.#type = type
        this.#typeBits = names.intern(type, slot) << epochBits
      }
    } while (names.generation !== generation)
    this.#generation = generation
    this.#self = self
    this.#other = other
  }
}

export const createTraceWriter = (
  { memory, beganMs }: TraceSetup,
  clock: ClusterClock,
  load: () => ThreadLoad
): TraceWriter => new TraceWriter(viewTraceMemory(memory), clock.hereMs(beganMs), load)

/**
 * Measures a thread's load. The busy time covers the whole event loop, so it includes I/O handling outside of turns.
 */
export function threadLoadOf(dispatcher: Dispatcher, turns: number): ThreadLoad {
  const waiting = dispatcher.metrics().reduce((sum, { mailbox }) => sum + mailbox, 0)
  return [
    turns >>> 0,
    Math.round(performance.eventLoopUtilization().active),
    waiting,
    getHeapStatistics().used_heap_size
  ]
}

/** Encodes an envelope kind, avoiding a map lookup for the most common kinds. */
function codeOf(kind: EnvelopeKind): number {
  switch (kind) {
    case 'tell':
      return 0
    case 'ask':
      return 1 << kindShift
    case 'answer':
      return 3 << kindShift
    default:
      return (kindCodes.get(kind) as number) << kindShift
  }
}
