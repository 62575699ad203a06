// Scribe: notes what the actors of one thread tell each other, as it happens, in the thread's memory.
//
// A slot has four words: the time; who to whom; what happened, its kind, its type or else the number of its request, and the epoch of that time;
// and a word more, see `Op`. Times are Lamport's: no thread gives two messages the same, and a message is handled later than it was sent, whatever
// the clocks say. What a message says is noted only while somebody watches; of an election always.
//
// It notes no more than somebody will read: while somebody watches, as much as they want; else as much as tells the last half minute, however much
// happens. Then it holds back until there is room for more, and says how many messages there were.
//
// Measured: to look at the clock costs more than all else that is done here. So the last look that anybody took is good enough, and of turns
// in which nobody looked only every fourth does; and who talks to whom is mostly who did before.

import { getHeapStatistics } from 'node:v8'
import type { Dispatcher, Envelope, Kind, Occasion, Tracer } from '../../actor/index.js'
import { digest, isOfElection } from '../../trace/index.js'
import type { ClusterClock } from '../clocks/clock.js'
import type { TraceSetup } from './archive.js'
import { handledAt, headAt, holdsAt, type Memory, memoryIn, slotsMax, untilAt, watchedAt, watchUnitUs } from './memory.js'
import { NameBook } from './name-book.js'

/** What happened. 0: nothing yet. */
export const Op = {
  /** A turn that handles no message. With the stamp of its cause. Of nobody: nothing was noted until then. With how many messages were handled. */
  began: 1,
  /** The next message comes of the one with that stamp, not of what its sender handled last. */
  because: 2,
  /** With the place of its text. */
  sent: 3,
  /** With its stamp. */
  handled: 4,
  /** Handled, and from outside of any turn. With the place of its text. */
  arrived: 5,
  /** With its stamp. */
  lost: 6,
  /** It has the other started, in another thread. */
  spawned: 7
} as const

export const kinds: readonly Kind[] = [
  ...(['tell', 'ask', 'open', 'answer', 'failure', 'cancel', 'opened', 'items'] as const),
  ...(['end', 'credit', 'stop', 'monitor', 'demonitor', 'down', 'lost'] as const)
]
/** Whether this kind is recorded with its message name. Other kinds are recorded with their request number. */
export const isNamed = (code: number): boolean => code < 3
const kindCodes = new Map(kinds.map((kind, code) => [kind, code]))

export const nameBits = 14
const idMask = (1 << nameBits) - 1
const kindShift = 25
export const epochBits = 11
/** What the time is counted from anew, so that a stamp is a small integer: 18 minutes. */
export const epochUs = 2 ** 30

const lookEvery = 4 // Turns.
const aheadUsMax = 1_000_000 // A sender's clock is never that much ahead: its stamp is of another epoch.
const textsPerTick = 32
const textsSavedMax = 256 // Its memory holds not many more.
const tickUs = 1 << 14
/**
 * While nobody watches, a thread has so many slots in each such time, and saves what it does not need: who has little to do, and then much, notes all
 * of it. The time begins at the same moment for all threads: so what is noted of those that talk without end holds whole requests.
 */
const shareUs = 1 << 21
const share = 1_024 // Slots.
const loadEveryUs = 1_000_000

export const note = { logged: 0, load: 1 } as const

/** `[turns, busyMs, waiting, heapBytes]` of a thread. */
export type Load = readonly [number, number, number, number]

/** A thread's `performance`, or what a test makes of time. */
export interface Clock {
  now(): number
}

export class Scribe implements Tracer {
  /** What the clock showed when anybody in this thread last looked, and when a turn's time was last told by it. */
  readonly looks = new Float64Array(2)
  readonly #memory: Memory
  readonly #header: Int32Array
  readonly #slots: Int32Array
  readonly #names: NameBook
  readonly #load: () => Load
  readonly #clock: Clock
  #originMs: number // The start of this epoch.
  #epoch = 0
  #epochBits = 0
  #at = 0 // Microseconds since.
  #head = 0
  #unseen = 0 // Turns since the clock was looked at.
  #handled = 0
  #until = slotsMax // The slot with which it begins to hold back.
  #shares = 0 // How many it has had.
  /** Whether it has held back since it last noted something; how many messages were handled meanwhile, and when that was. */
  #isHolding = false
  #missed = 0
  #missedAt = 0
  #stamp = 0 // The stamp of the last message handled.
  #tickAt = 0
  #loadAtUs = 0
  #textsLeft = 0
  // Who spoke last, to whom, and of what.
  #self = ''
  #other = ''
  #pair = 0
  #type = ''
  #typeBits = 0
  #generation = 0 // The name table generation that these numbers belong to.

  /** `originMs`: what this thread's `performance.now()` was when the trace began. */
  constructor(memory: Memory, originMs: number, load: () => Load, clock: Clock = performance) {
    this.#memory = memory
    this.#header = memory.header
    this.#slots = memory.slots
    this.#names = new NameBook(memory)
    this.#originMs = originMs
    this.#load = load
    this.#clock = clock
  }

  /** Since the trace began. */
  nowUs(): number {
    this.looks[0] = this.#clock.now()
    this.#look()
    return this.#epoch * epochUs + this.#at
  }

  sent(envelope: Envelope): number {
    if (this.#holds(envelope)) return ++this.#at
    const { from, to, id, stamp: cause = 0 } = envelope
    if (cause !== 0 && cause !== this.#stamp) this.#write(Op.because, from, to, envelope.kind, envelope.type, cause)
    const stamp = ++this.#at
    const isTold = this.#textsLeft > 0 || (envelope.type === 'raft' && isOfElection(envelope.body))
    this.#write(Op.sent, from, to, envelope.kind, envelope.type, isTold ? this.#text(envelope) : 0, id)
    return stamp
  }

  handled(envelope: Envelope): void {
    const { from, to, kind, type, id, stamp = 0 } = envelope
    this.#look()
    const ahead = stamp - this.#at
    if (ahead >= 0 && ahead < aheadUsMax) this.#at = stamp + 1
    this.#stamp = stamp
    if (this.#holds(envelope)) return void this.#missed++
    this.#header[handledAt] = this.#handled = (this.#handled + 1) | 0
    if (stamp !== 0) this.#write(Op.handled, to, from, kind, type, stamp, id)
    else this.#write(Op.arrived, to, from, kind, type, this.#textsLeft > 0 ? this.#text(envelope) : 0, id)
  }

  began(address: string, occasion: Occasion, cause: number): void {
    if (occasion === 'settled') return // It goes on with what was handled.
    this.looks[0] = this.#clock.now()
    this.#look()
    this.#stamp = 0
    if (this.#holds()) return
    this.#write(Op.began, address, '', 'tell', '', cause)
  }

  lost({ from, to, kind, type, id, stamp = 0 }: Envelope): void {
    this.looks[0] = this.#clock.now()
    this.#look()
    if (this.#holds()) return
    this.#write(Op.lost, to, from, kind, type, stamp, id)
  }

  /** What that actor does first comes of what its parent does now. */
  spawned(parent: string, address: string): void {
    if (!this.#holds()) this.#write(Op.spawned, parent, address, 'tell', '', 0)
  }

  /** `line`: all of it, as JSON. */
  logged(address: string, event: string, line: string): void {
    const { notes } = this.#memory
    const atUs = this.nowUs()
    if (notes.write(note.logged, atUs, line) < 0) notes.write(note.logged, atUs, JSON.stringify({ actor: address, event, fields: {} }))
  }

  /** Whether that is not noted: nobody would read it. Votes are: without them nobody understands why there was no leader. */
  #holds(envelope?: Envelope): boolean {
    if (((this.#head - this.#until) | 0) < 0) return false
    if (!this.#isHolding) this.#header[holdsAt] = 1
    this.#isHolding = true
    this.#missedAt = this.#at
    if (envelope?.type !== 'raft' || !isOfElection(envelope.body)) return true
    this.#goOn()
    return false
  }

  #goOn(): void {
    this.#header[handledAt] = this.#handled = (this.#handled + this.#missed) | 0
    this.#note(this.#missedAt, 0, (Op.began << 29) | this.#epochBits, this.#missed)
    this.#header[holdsAt] = 0
    this.#isHolding = false
    this.#missed = 0
  }

  #look(): void {
    const { looks } = this
    if (looks[0] === looks[1]) {
      if (++this.#unseen < lookEvery) {
        this.#at++
        return
      }
      looks[0] = this.#clock.now()
    }
    this.#unseen = 0
    const nowMs = looks[0] as number
    looks[1] = nowMs
    const us = (nowMs - this.#originMs) * 1000
    if (us >= this.#tickAt) return this.#tick(us)
    const at = us | 0
    this.#at = at > this.#at ? at : this.#at + 1
  }

  // What need not be looked at in every turn.
  #tick(us: number): void {
    const at = Math.max(Math.floor(us), this.#at + 1)
    const epochs = Math.floor(at / epochUs)
    this.#epoch += epochs
    this.#epochBits = this.#epoch & ((1 << epochBits) - 1)
    this.#originMs += (epochs * epochUs) / 1000
    this.#at = at % epochUs
    this.#tickAt = Math.min(this.#at + tickUs, (this.#at | (shareUs - 1)) + 1)
    if (epochs > 0) this.#missedAt = 0
    const atUs = this.#epoch * epochUs + this.#at
    const isWatched = (this.#header[watchedAt] as number) * watchUnitUs > atUs
    this.#textsLeft = isWatched ? Math.min(textsSavedMax, this.#textsLeft + textsPerTick) : 0
    this.#until = isWatched ? Atomics.load(this.#header, untilAt) : this.#ownUntil(atUs)
    if (this.#isHolding && ((this.#head - this.#until) | 0) < 0) this.#goOn()
    if (atUs < this.#loadAtUs) return
    this.#loadAtUs = atUs + loadEveryUs
    this.#names.forgetBefore((this.#head - slotsMax) | 0)
    this.#memory.notes.write(note.load, atUs, JSON.stringify(this.#load()))
  }

  /** How far it notes what nobody has asked for yet. */
  #ownUntil(atUs: number): number {
    const shares = Math.floor(atUs / shareUs)
    const more = (shares - this.#shares) * share
    this.#shares = shares
    const left = Math.max(0, (this.#until - this.#head) | 0)
    return (this.#head + Math.min(slotsMax, left + more)) | 0
  }

  #text({ body }: Envelope): number {
    this.#textsLeft--
    const text = digest(body)
    return text === '' ? 0 : this.#memory.texts.write(0, 0, text) | 1
  }

  /** `self` is an actor of this thread: who sends, or who handles. */
  #write(op: number, self: string, other: string, kind: Kind, type: string, more: number, id = 0): void {
    if (self !== this.#self || other !== this.#other || (type !== '' && type !== this.#type)) this.#turnTo(self, other, type)
    const what = (op << 29) | codeOf(kind) | (type === '' ? (id & idMask) << epochBits : this.#typeBits) | this.#epochBits
    this.#note(this.#at, this.#pair, what, more)
  }

  #note(at: number, pair: number, what: number, more: number): void {
    const slots = this.#slots
    const slot = this.#head
    const place = (slot & (slotsMax - 1)) << 2
    slots[place] = at
    slots[place + 1] = pair
    slots[place + 2] = what
    slots[place + 3] = more
    this.#header[headAt] = this.#head = (slot + 1) | 0
  }

  #turnTo(self: string, other: string, type: string): void {
    const slot = this.#head
    const names = this.#names
    let generation: number
    do {
      generation = names.generation
      this.#pair = (names.number(self, slot) << 16) | names.number(other, slot)
      if (type !== '' || generation !== this.#generation) {
        this.#type = type
        this.#typeBits = names.number(type, slot) << epochBits
      }
    } while (names.generation !== generation)
    this.#generation = generation
    this.#self = self
    this.#other = other
  }
}

export const scribeOf = ({ memory, beganMs }: TraceSetup, clock: ClusterClock, load: () => Load): Scribe =>
  new Scribe(memoryIn(memory), clock.hereMs(beganMs), load)

/** Busy is a thread also with what comes from outside, before it is any actor's. */
export function loadOf(dispatcher: Dispatcher, turns: number): Load {
  const waiting = dispatcher.metrics().reduce((sum, { mailbox }) => sum + mailbox, 0)
  return [turns >>> 0, Math.round(performance.eventLoopUtilization().active), waiting, getHeapStatistics().used_heap_size]
}

/** The usual ones without a search. */
function codeOf(kind: Kind): number {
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
