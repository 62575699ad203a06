// Follows the calls that a flood has sent to one endpoint, until each has succeeded or failed.
//
// The calls of one step are a cohort. It first has to connect, and then has a place in the container's queue. It is
// served when the container's work has reached that place, so it notices if the container slows down, pauses or exits.

import { chanceWaitMs, type QueueState, roomIn, synResendMs, workTimeMs } from '../../../containers/cpu/index.js'
import { type Batch, callsIn, type Ledger, results } from './ledger.js'

interface Cohort {
  readonly batch: Batch
  readonly share: number
  readonly sentMs: number
  /** What the links add to the time of a call. */
  readonly linkMs: number
}

interface QueuedCohort extends Cohort {
  /** The container's `servedMs` at which these calls have their turn. */
  readonly turnMs: number
}

/** What a connection to the endpoint finds. A `silent` node neither accepts nor refuses it. */
export type EndpointState = { readonly id: string; readonly queue: QueueState } | 'refused' | 'silent'

export interface Step {
  readonly fromMs: number
  readonly nowMs: number
  readonly batch: Batch
}

export interface Arrivals {
  /** The shares of the step's batch that reach the endpoint's node, by the time that their links add. */
  readonly shares: ReadonlyMap<number, number>
  /** The share whose packets are lost on the way. */
  readonly lostShare: number
}

/** These shares of a cohort stand for the distribution of its latency. Each has the middle of its quantiles. */
const latencyShares = [0.2, 0.2, 0.2, 0.2, 0.1, 0.05, 0.03, 0.015, 0.004, 0.001]
const latencyPoints = latencyShares.map((share, index) => ({
  share,
  quantile: latencyShares.slice(0, index).reduce((sum, before) => sum + before, share / 2)
}))

export class OpenCalls {
  /** The calls that have got into the queue at a later try, during the last step. */
  lateCalls = 0
  readonly #ledger: Ledger
  readonly #timeoutMs: number
  #containerId: string | undefined
  #connecting: Cohort[] = []
  #queued: QueuedCohort[] = []

  constructor(ledger: Ledger, timeoutMs: number) {
    this.#ledger = ledger
    this.#timeoutMs = timeoutMs
  }

  get isEmpty(): boolean {
    return this.#connecting.length + this.#queued.length === 0
  }

  /** The ledger has already counted the new calls that are refused. */
  advance(step: Step, state: EndpointState, { shares, lostShare }: Arrivals): void {
    const { batch, nowMs } = step
    const server = typeof state === 'string' ? undefined : state
    this.lateCalls = 0
    if (state !== 'silent' && server?.id !== this.#containerId) this.#reset(server?.id, nowMs)
    const isOpen = state === 'refused' || server?.queue.admittedShare === 1
    if (isOpen && lostShare === 0) this.#reconnect(step, server?.queue)
    const admittedShare = server?.queue.admittedShare ?? 0
    let waitingShare = lostShare
    for (const [linkMs, share] of state === 'refused' || batch.length === 0 ? [] : shares) {
      if (server && admittedShare > 0)
        this.#enqueue({ batch, share: share * admittedShare, sentMs: nowMs, linkMs }, server.queue)
      waitingShare += share * (1 - admittedShare)
    }
    if (waitingShare > 0 && batch.length > 0)
      this.#connecting.push({ batch, share: waitingShare, sentMs: nowMs, linkMs: 0 })
    this.#queued = this.#queued.filter(
      cohort => !(server && this.#serve(cohort, server.queue, step)) && !this.#expire(cohort, step)
    )
    this.#connecting = this.#connecting.filter(cohort => !this.#expire(cohort, step))
  }

  /** The container has exited, with the calls in its queue. */
  #reset(containerId: string | undefined, nowMs: number): void {
    for (const { batch, share, sentMs } of this.#queued)
      this.#ledger.settle(batch, share, results.reset, nowMs - sentMs)
    this.#queued = []
    this.#containerId = containerId
  }

  /** The cohorts whose next try is due get into the queue as far as it has room, or are refused. */
  #reconnect({ fromMs, nowMs }: Step, queue: QueueState | undefined): void {
    const triesAt = (atMs: number, { sentMs }: Cohort): number =>
      Math.floor(Math.log2((atMs - sentMs) / synResendMs + 1))
    const { due = [], later = [] } = Object.groupBy(this.#connecting, cohort =>
      triesAt(nowMs, cohort) > triesAt(fromMs, cohort) ? 'due' : 'later'
    )
    this.#connecting = later
    if (queue === undefined) {
      for (const { batch, share, sentMs } of due) this.#ledger.settle(batch, share, results.refused, nowMs - sentMs)
      return
    }
    const dueCalls = due.reduce((sum, { batch, share }) => sum + callsIn(batch) * share, 0)
    this.lateCalls = Math.min(dueCalls, roomIn(queue))
    const admittedShare = dueCalls === 0 ? 1 : this.lateCalls / dueCalls
    const halfway = { ...queue, backlogMs: queue.backlogMs + (this.lateCalls * queue.callMs) / 2 }
    for (const cohort of due) {
      if (admittedShare > 0) this.#enqueue({ ...cohort, share: cohort.share * admittedShare }, halfway)
      if (admittedShare < 1) this.#connecting.push({ ...cohort, share: cohort.share * (1 - admittedShare) })
    }
  }

  #enqueue(cohort: Cohort, { servedMs, backlogMs }: QueueState): void {
    this.#queued.push({ ...cohort, turnMs: servedMs + backlogMs })
  }

  /** Counts the cohort if the container will have served it by the next step. Returns whether it has. */
  #serve({ batch, share, sentMs, linkMs, turnMs }: QueuedCohort, queue: QueueState, { fromMs, nowMs }: Step): boolean {
    const aheadMs = Math.max(0, turnMs - queue.servedMs)
    if (queue.cores === 0 || workTimeMs(queue, aheadMs) > nowMs - fromMs) return false
    const queuedMs = nowMs - sentMs + workTimeMs(queue, aheadMs + queue.callMs)
    const sharesByTime = new Map<number, number>()
    for (const point of latencyPoints) {
      const tookMs = linkMs + Math.max(queuedMs, queue.callMs + chanceWaitMs(queue, point.quantile))
      sharesByTime.set(tookMs, (sharesByTime.get(tookMs) ?? 0) + share * point.share)
    }
    for (const [tookMs, part] of sharesByTime) {
      const result = tookMs <= this.#timeoutMs ? results.succeeded : results.timedOut
      this.#ledger.settle(batch, part, result, Math.min(tookMs, this.#timeoutMs))
    }
    return true
  }

  /** Counts the cohort if its clients will have given up by the next step. Returns whether they have. */
  #expire({ batch, share, sentMs }: Cohort, { fromMs, nowMs }: Step): boolean {
    if (nowMs - sentMs + (nowMs - fromMs) < this.#timeoutMs) return false
    this.#ledger.settle(batch, share, results.timedOut, this.#timeoutMs)
    return true
  }
}
