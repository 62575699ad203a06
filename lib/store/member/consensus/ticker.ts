// The ticker turns elapsed time into Raft ticks, and sets the timer that wakes the member for them.
//
// An idle member sleeps through the ticks in which nothing would happen. Call `catchUp` before giving Raft any input.
// Otherwise those ticks would be counted after the input, and a peer's silence would seem longer than it was.
//
// A tick that has an effect, such as an election, is only delivered by the timer. After the member was stalled, that
// tick comes one interval later. So the member first reads its mailbox, where the leader's heartbeats may be waiting.

import type { Raft } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

type TickTarget = Pick<Raft, 'tick' | 'idleTicks'>
type Clock = Pick<MemberContext, 'nowMs'>

/** The member wakes at least this often, because the `wake` timer also drives other periodic work. */
const sleepMsMax = 1_000
/** A timer may fire this much too early. */
const slackMs = 0.5
/**
 * Every heartbeat postpones a follower's timeout. The timer is only postponed if that gains at least this many ticks.
 */
const postponedTicksMin = 4

export class Ticker {
  readonly #raft: TickTarget
  readonly #tickMs: number
  #lastTickMs: number
  /** The time at which the `wake` timer fires, or Infinity if it is not set. */
  #wakeMs = Number.POSITIVE_INFINITY

  constructor(raft: TickTarget, tickMs: number, lastTickMs: number) {
    this.#raft = raft
    this.#tickMs = tickMs
    this.#lastTickMs = lastTickMs
  }

  /** Delivers the elapsed ticks in which nothing was due. */
  catchUp({ nowMs }: Clock): void {
    const elapsed = Math.floor((nowMs - this.#lastTickMs + slackMs) / this.#tickMs)
    if (elapsed < 1) return
    const { idleTicks } = this.#raft
    const idle = Math.min(elapsed, idleTicks)
    for (let tick = 0; tick < idle; tick++) this.#raft.tick()
    if (elapsed <= idleTicks + 1) this.#lastTickMs += idle * this.#tickMs
    else this.#lastTickMs = idle > 0 ? nowMs : nowMs - this.#tickMs // Ticks that were missed in a stall are dropped.
  }

  /** Handles the `wake` timer by delivering the tick that is due, if there is one. */
  tick(clock: Clock): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    this.catchUp(clock)
    if (clock.nowMs - this.#lastTickMs + slackMs < this.#tickMs || this.#raft.idleTicks > 0) return
    this.#raft.tick()
    this.#lastTickMs += this.#tickMs
  }

  /** Handles the `wake` timer by discarding the elapsed time, so that Raft stands still. */
  skip({ nowMs }: Clock): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    this.#lastTickMs = nowMs
  }

  /** Returns the time at which this many more ticks will have elapsed. */
  timeAfter(ticks: number): number {
    return this.#lastTickMs + ticks * this.#tickMs
  }

  /** Sets the `wake` timer for the next tick that has an effect, or for the time `otherWorkMs` if that is earlier. */
  scheduleWake(ctx: MemberContext, otherWorkMs: number): void {
    const { nowMs } = ctx
    const wakeMs = Math.min(this.timeAfter(this.#raft.idleTicks + 1), otherWorkMs, nowMs + sleepMsMax)
    const isSet = wakeMs > this.#wakeMs - slackMs && wakeMs < this.#wakeMs + postponedTicksMin * this.#tickMs
    if (isSet) return
    this.#wakeMs = wakeMs
    ctx.timer('wake', 'monotonic', Math.max(0, wakeMs - nowMs))
  }
}
