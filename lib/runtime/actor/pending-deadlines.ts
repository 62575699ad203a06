// Tracks everything that a cell waits for, ordered by deadline: named timers, sleeps and request timeouts.
//
// This is only bookkeeping, with one heap per clock. Finding the earliest wait takes O(1), and cancelling a wait takes
// O(log n).

import { Heap, type HeapMember } from '../std/index.js'
import type { Attribution } from '../trace/index.js'
import { type Clock, type Delay, type Flow, selectByClock } from './actor-definition.js'
import { unattributed } from './attribution.js'
import type { Envelope } from './envelope.js'

export interface Clocks {
  nowMs(): number
  clusterMs(): number
  /** How much of `nowMs` advances have skipped. It is absent on a host that never skips time. */
  skippedMs?(): number
}

/** The state of a running flow, including the request that it serves, if any, and its current wait. */
export interface FlowRun {
  readonly flow: Flow<unknown>
  readonly request: Envelope | undefined
  wait: Wait | undefined
  done: boolean
  isRunning: boolean
  attribution: Attribution
}

export type WaitKind =
  'timer' | 'sleep' | 'delay' | 'backOff' | 'rateLimit' | 'ask' | 'open' | 'next' | 'credit' | 'serve'

export interface Wait extends HeapMember {
  readonly kind: WaitKind
  /** Breaks ties, so that waits with the same deadline fire in the order in which they were armed. */
  readonly order: number
  atMs: number // The deadline, on the host's clock.
  readonly delayMs: number // The duration that the actor requested.
  readonly clock: Clock
  readonly id: number // The request or stream ID for `ask`, `open` and `next`, and otherwise 0.
  readonly to: string // The callee's address, for `ask`, `open` and `next`.
  readonly name: string // The timer's name, for `timer`.
  readonly window: number // For `open`, the number of items by which the producer may be ahead.
  readonly run: FlowRun | undefined
  readonly request: Envelope | undefined // For `serve`, the incoming request whose caller times out at this deadline.
  attribution: Attribution // For `timer`, why it was set.
  readonly cause: number // The trace stamp of the message that led to this wait, or 0 if there is no known cause.
}

/**
 * A margin that is added when a machine's clocks run at a different rate, so that rounding never makes a timer fire
 * early on those clocks.
 */
const roundingMs = 0.01

export const neverMs = Number.POSITIVE_INFINITY
const isEarlier = (a: Wait, b: Wait): boolean => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)

export class Waits {
  /** The trace stamp of the message that caused the current turn, or 0 if there is no known cause. */
  cause = 0
  #firingTimer = '' // The name of the timer that started the current turn.
  readonly #clocks: Clocks
  readonly #due = { monotonic: new Heap<Wait>(isEarlier), cluster: new Heap<Wait>(isEarlier) }
  readonly #timers = new Map<string, Wait>()
  #orderLast = 0
  #rate = 1 // The speed of the machine's clocks.

  constructor(clocks: Clocks) {
    this.#clocks = clocks
  }

  /** Records that the current turn handles the message with this trace stamp. */
  setCause(stamp: number): void {
    this.cause = stamp
    this.#firingTimer = ''
  }

  first(clock: Clock): Wait | undefined {
    return selectByClock(this.#due, clock).peek()
  }

  /** Returns the trace stamp of the message that caused the earliest wait on a clock, or 0. */
  dueCause(clock: Clock): number {
    return selectByClock(this.#due, clock).peek()?.cause ?? 0
  }

  /** Returns when the earliest wait on a clock is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return selectByClock(this.#due, clock).peek()?.atMs ?? neverMs
  }

  /** Returns all waits that have a deadline, in no particular order. */
  all(): Wait[] {
    return [...this.#due.monotonic.members, ...this.#due.cluster.members]
  }

  /** Like `all`, for one clock. */
  on(clock: Clock): readonly Wait[] {
    return selectByClock(this.#due, clock).members
  }

  /** Returns the skippable waits of one kind that flows are in. */
  delays(wanted: 'delay' | 'backOff' = 'delay'): Delay[] {
    const heap = this.#due.cluster
    const delayOf = (wait: Wait): Delay => ({
      inMs: wait.atMs - this.#clocks.clusterMs(),
      skip: () => {
        wait.atMs = this.#clocks.clusterMs()
        heap.update(wait)
      }
    })
    return heap.members.filter(({ kind }) => kind === wanted).map(delayOf)
  }

  /** Adds a wait that is due in `delayMs`. Pass Infinity to wait without a deadline. */
  arm(
    kind: WaitKind,
    clock: Clock,
    delayMs: number,
    run: FlowRun | undefined,
    id = 0,
    to = '',
    name = '',
    window = 0
  ): Wait {
    const nowMs = clock === 'monotonic' ? this.#clocks.nowMs() : this.#clocks.clusterMs()
    const atMs = nowMs + this.toHostMs(Math.max(0, delayMs))
    const order = ++this.#orderLast
    // After a timeout the caller continues the same work, and so does a flow that serves a message. A timer or a
    // background loop may do anything, so only the history says why it acts.
    const isSameWork = kind === 'ask' || kind === 'open' || run?.request !== undefined
    const cause = isSameWork ? this.cause : 0
    const wait: Wait = {
      kind,
      order,
      atMs,
      delayMs,
      clock,
      id,
      to,
      name,
      window,
      run,
      request: undefined,
      attribution: unattributed,
      cause,
      heapIndex: -1
    }
    if (atMs !== neverMs) selectByClock(this.#due, clock).push(wait)
    return wait
  }

  armRequestDeadline(request: Envelope): Wait {
    const order = ++this.#orderLast
    const atMs = this.#clocks.nowMs() + this.toHostMs(request.count)
    const wait: Wait = {
      kind: 'serve',
      order,
      atMs,
      delayMs: request.count,
      clock: 'monotonic',
      id: 0,
      to: '',
      name: '',
      window: 0,
      run: undefined,
      request,
      attribution: unattributed,
      cause: 0,
      heapIndex: -1
    }
    this.#due.monotonic.push(wait)
    return wait
  }

  disarm(wait: Wait): void {
    selectByClock(this.#due, wait.clock).remove(wait)
  }

  /** Removes and returns the earliest wait if it is due by `byMs`. */
  pop(clock: Clock, byMs: number): Wait | undefined {
    const wait = selectByClock(this.#due, clock).peek()
    if (wait === undefined || wait.atMs > byMs) return undefined
    selectByClock(this.#due, clock).remove(wait)
    this.cause = wait.cause
    this.#firingTimer = wait.name
    if (wait.kind === 'timer') this.#timers.delete(wait.name)
    return wait
  }

  /** Restores a wait that was disarmed. */
  rearm(wait: Wait): void {
    if (wait.heapIndex < 0 && wait.atMs !== neverMs) selectByClock(this.#due, wait.clock).push(wait)
  }

  /** Sets a timer, and returns the timer with the same name that it replaces, if any. */
  setTimer(name: string, clock: Clock, delayMs: number, attribution: Attribution = unattributed): Wait | undefined {
    const previous = this.cancelTimer(name)
    const timer = this.arm('timer', clock, delayMs, undefined, 0, '', name)
    // A timer that sets itself again is periodic, so whatever first set it is not the cause of its later work.
    if (name !== this.#firingTimer) timer.attribution = attribution
    this.#timers.set(name, timer)
    return previous
  }

  cancelTimer(name: string): Wait | undefined {
    const wait = this.#timers.get(name)
    if (wait === undefined) return undefined
    this.#timers.delete(name)
    this.disarm(wait)
    return wait
  }

  restoreTimer(name: string, previous: Wait | undefined): void {
    this.cancelTimer(name)
    if (previous === undefined) return
    this.#timers.set(name, previous)
    this.rearm(previous)
  }

  /** Reschedules all waits after the machine's clocks have jumped forward by `jumpMs` or changed their rate. */
  applyClockChange(rate: number, jumpMs: number): void {
    if (rate === this.#rate && jumpMs === 0) return
    for (const clock of ['monotonic', 'cluster'] as const) {
      const nowMs = clock === 'monotonic' ? this.#clocks.nowMs() : this.#clocks.clusterMs()
      const heap = this.#due[clock]
      for (const wait of Array.from({ length: heap.size }, () => heap.pop() as Wait)) {
        wait.atMs = nowMs + ((wait.atMs - nowMs) * this.#rate - jumpMs) / rate + roundingMs
        heap.push(wait)
      }
    }
    this.#rate = rate
  }

  /**
   * Shifts the deadlines after one of the host's clocks has jumped by `byMs`, so that every wait keeps its duration.
   */
  shift(clock: Clock, byMs: number): void {
    for (const wait of this.on(clock)) wait.atMs += byMs
  }

  /** Converts a duration on the machine's clock to a duration on the host's clock. */
  toHostMs(delayMs: number): number {
    return this.#rate === 1 ? delayMs : delayMs / this.#rate + roundingMs
  }
}
