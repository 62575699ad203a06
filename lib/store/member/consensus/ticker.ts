// The ticker turns elapsed time into Raft ticks, and sets the timer that wakes the member for them.
//
// An idle member sleeps through the ticks in which nothing would happen. Call `catchUp` before giving Raft any input.
// Otherwise those ticks would be counted after the input, and a peer's silence would seem longer than it was.
//
// A tick that has an effect, such as an election, is only delivered by the timer. After the member was stalled, that
// tick comes one interval later. So the member first reads its mailbox, where the leader's heartbeats may be waiting.
//
// A step of an advance counts only up to the next heartbeat, so a healthy store exchanges one in each step. A member
// that has missed one, or its responses, sets a timer that makes the steps short, and so its election takes the usual
// time. The rest of the silent step then counts after all.
//
// The steps end exactly at the member's ticks until it gives up its leader, because followers that time out in the same
// step would split the vote. Campaigns may never end, so they only get brief steps, which grow.

import { fineStepMs } from '../../../runtime/actor/index.js'
import type { Raft } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

type TickTarget = Pick<Raft, 'tick' | 'idleTicks' | 'ticksToHeartbeat' | 'isLeader' | 'leader'>
type StepTimer = 'heartbeatMissed' | 'heartbeatOverdue'
type Clocks = Pick<MemberContext, 'nowMs' | 'skippedMs'>

interface Timing {
  readonly tickMs: number
  readonly heartbeatTicks: number
  readonly electionTicks: number
}

/** The member wakes at least this often, because the `wake` timer also drives other periodic work. */
const sleepMsMax = 1_000
/** A timer may fire this much too early. */
const slackMs = 0.5
/**
 * Under load, every message postpones a follower's timeout. The timer is only postponed if that gains at least this
 * many ticks.
 */
const postponedTicksMin = 2
/** An advance is assumed to continue for this long after a step. */
const advancePauseMsMax = 1_000

export class Ticker {
  readonly #raft: TickTarget
  readonly #tickMs: number
  readonly #heartbeatTicks: number
  /** With this many more ticks, two steps still stay below the shortest election timeout. */
  readonly #restoredTicksMax: number
  #lastTickMs: number
  #skippedMs: number
  /** When the last step of an advance was noticed. */
  #lastStepMs = Number.NEGATIVE_INFINITY
  /** The ticks up to this time come from a step, so they are all delivered, unlike those of a stall. */
  #owedUntilMs = Number.NEGATIVE_INFINITY
  /** The ticks of the last step that did not count. */
  #discardedTicks = 0
  #hasHeardSinceStep = true
  #stepTimer: StepTimer | undefined
  /** The time at which the `wake` timer fires, or Infinity if it is not set. */
  #wakeMs = Number.POSITIVE_INFINITY

  constructor(raft: TickTarget, { tickMs, heartbeatTicks, electionTicks }: Timing, { nowMs, skippedMs }: Clocks) {
    this.#restoredTicksMax = Math.max(0, electionTicks - 2 * heartbeatTicks - 1)
    this.#heartbeatTicks = heartbeatTicks
    this.#skippedMs = skippedMs
    this.#raft = raft
    this.#tickMs = tickMs
    this.#lastTickMs = nowMs
  }

  /** Delivers the elapsed ticks in which nothing was due. */
  catchUp(clocks: Clocks): void {
    const nowMs = this.#readClock(clocks)
    const elapsed = Math.floor((nowMs - this.#lastTickMs + slackMs) / this.#tickMs)
    if (elapsed < 1) return
    const { idleTicks } = this.#raft
    const idle = Math.min(elapsed, idleTicks)
    for (let tick = 0; tick < idle; tick++) this.#raft.tick()
    if (elapsed <= idleTicks + 1 || this.#owesTick) this.#lastTickMs += idle * this.#tickMs
    else this.#lastTickMs = idle > 0 ? nowMs : nowMs - this.#tickMs // Ticks that were missed in a stall are dropped.
  }

  /** Call this instead of `catchUp` before giving Raft a peer's messages. */
  hearFromPeer(clocks: Clocks): void {
    this.catchUp(clocks)
    this.#hasHeardSinceStep = true
  }

  /** Handles the `wake` timer by delivering the tick that is due, if there is one. */
  tick(clocks: Clocks): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    do {
      this.catchUp(clocks)
      if (clocks.nowMs - this.#lastTickMs + slackMs < this.#tickMs || this.#raft.idleTicks > 0) return
      this.#raft.tick()
      this.#lastTickMs += this.#tickMs
    } while (this.#owesTick)
  }

  /** Handles the `wake` timer by discarding the elapsed time, so that Raft stands still. */
  skip(clocks: Clocks): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    this.#lastTickMs = this.#readClock(clocks)
  }

  /** Returns the time at which this many more ticks will have elapsed. */
  timeAfter(ticks: number): number {
    return this.#lastTickMs + ticks * this.#tickMs
  }

  /** Sets the `wake` timer for the next tick that has an effect, or for the time `otherWorkMs` if that is earlier. */
  scheduleWake(ctx: MemberContext, otherWorkMs: number): void {
    const { nowMs } = ctx
    const wakeMs = Math.min(this.timeAfter(this.#raft.idleTicks + 1), otherWorkMs, nowMs + sleepMsMax)
    this.#limitSteps(ctx, Math.min(wakeMs, this.timeAfter(this.#heartbeatTicks)) - nowMs)
    const isSet = wakeMs > this.#wakeMs - slackMs && wakeMs < this.#wakeMs + postponedTicksMin * this.#tickMs
    if (isSet) return
    this.#wakeMs = wakeMs
    ctx.timer('wake', 'monotonic', Math.max(0, wakeMs - nowMs))
  }

  get #owesTick(): boolean {
    return this.timeAfter(1) <= this.#owedUntilMs + slackMs
  }

  /**
   * Returns the time, after discarding the ticks that a step has skipped beyond the next heartbeat. The rest of a tick
   * stays, or all members would tick at the same moments from then on.
   */
  #readClock({ nowMs, skippedMs }: Clocks): number {
    const stepMs = skippedMs - this.#skippedMs
    if (stepMs === 0) return nowMs
    const wasSilent = this.#stepTimer === 'heartbeatMissed'
    const restoredTicks = wasSilent ? Math.min(this.#discardedTicks, this.#restoredTicksMax) : 0
    this.#lastTickMs -= restoredTicks * this.#tickMs
    const ticksMax = restoredTicks + this.#ticksPerStep
    const excessMs = Math.max(0, nowMs - this.timeAfter(ticksMax))
    this.#discardedTicks = Math.min(Math.floor((excessMs + slackMs) / this.#tickMs), Math.ceil(stepMs / this.#tickMs))
    this.#lastTickMs += this.#discardedTicks * this.#tickMs
    this.#owedUntilMs = Math.min(nowMs, this.timeAfter(ticksMax))
    this.#skippedMs = skippedMs
    this.#lastStepMs = nowMs
    // A short step sends no heartbeat, and so gets no response.
    if (this.#owedUntilMs + slackMs >= this.timeAfter(ticksMax)) this.#hasHeardSinceStep = false
    return nowMs
  }

  get #ticksPerStep(): number {
    return this.#raft.ticksToHeartbeat || Math.min(this.#heartbeatTicks, this.#raft.idleTicks + 1)
  }

  get #missesPeers(): boolean {
    const raft = this.#raft
    if (!raft.isLeader) return raft.ticksToHeartbeat === 0
    return !this.#hasHeardSinceStep && Number.isFinite(raft.idleTicks)
  }

  #stepTimerAt(nowMs: number): StepTimer | undefined {
    if (nowMs - this.#lastStepMs >= advancePauseMsMax || !this.#missesPeers) return undefined
    return this.#raft.leader === null || this.#hasHeardSinceStep ? 'heartbeatOverdue' : 'heartbeatMissed'
  }

  #limitSteps(ctx: MemberContext, inMs: number): void {
    const timer = this.#stepTimerAt(ctx.nowMs)
    if (this.#stepTimer !== undefined && this.#stepTimer !== timer) ctx.cancel(this.#stepTimer)
    if (timer !== undefined) ctx.timer(timer, 'monotonic', Math.min(inMs, fineStepMs))
    this.#stepTimer = timer
  }
}
