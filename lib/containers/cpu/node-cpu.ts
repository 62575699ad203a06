// Shares a node's cores among its cgroups by their requests, and throttles each at its limit.
//
// Work is a fluid, so its cost does not depend on the number of calls. The model has no timer: it catches up with the
// clock whenever it is used, in one step for each time that a queue became empty or a flow ended.

import type { CpuCapacity, QueueState } from './call-queue.js'
import type { CallFlow, Cgroup } from './cgroup.js'
import { fairShares } from './fair-shares.js'

export interface CpuModelOptions {
  readonly cores: number
  /** If this is set, work takes no time. It still counts as usage. */
  readonly isFree?: boolean | undefined
}

interface Clocks {
  readonly nowMs: number
  readonly clusterMs: number
}

/** This keeps rounding errors from stopping the time. */
const stepMsMin = 0.001
const freeCores = Number.MAX_SAFE_INTEGER

export class NodeCpu {
  readonly #clocks: Clocks
  readonly #options: CpuModelOptions
  /** The cgroups that may have work. */
  readonly #busy = new Set<Cgroup>()
  #atMs: number
  #atClusterMs: number

  constructor(clocks: Clocks, options: CpuModelOptions) {
    this.#clocks = clocks
    this.#options = options
    this.#atMs = clocks.nowMs
    this.#atClusterMs = clocks.clusterMs
  }

  /** A cgroup must change only through this method, so that the change does not apply to the past. */
  change(cgroup: Cgroup, apply: () => void): void {
    this.catchUp()
    apply()
    this.#busy.add(cgroup)
  }

  remove(cgroup: Cgroup): void {
    if (this.#busy.has(cgroup)) this.catchUp()
    this.#busy.delete(cgroup)
  }

  /** Queues work. It is done once the cgroup's `servedMs` has reached the result. */
  enqueue(cgroup: Cgroup, workMs: number): number {
    this.change(cgroup, () => {
      if (this.#options.isFree) cgroup.usage.add(workMs, this.#atClusterMs - 1, this.#atClusterMs - 1)
      else cgroup.backlogMs += workMs
    })
    return cgroup.servedMs + cgroup.backlogMs
  }

  queueOf(cgroup: Cgroup): QueueState {
    this.catchUp()
    const { backlogMs, servedMs, offeredCores, isFull, settings } = cgroup
    const capacity = this.#capacityOf(cgroup)
    const admittedShare = isFull && offeredCores > capacity.cores ? capacity.cores / offeredCores : 1
    const callMs = this.#options.isFree ? 0 : settings.callMs
    return {
      cores: capacity.cores,
      isThrottled: capacity.isThrottled,
      callMs,
      backlogMs,
      servedMs,
      offeredCores,
      admittedShare
    }
  }

  /** Returns the share of its steady work that the cgroup gets done. */
  steadyShareOf(cgroup: Cgroup): number {
    return cgroup.steadyCores === 0 ? 1 : Math.min(1, this.#greedyCoresOf(cgroup) / cgroup.steadyCores)
  }

  /**
   * Replaces a flow, which has had its new rate for `sinceMs` already. Returns the queue that its calls have found in
   * that time.
   */
  setFlow(cgroup: Cgroup, id: string, flow: CallFlow, sinceMs: number): QueueState {
    const before = this.queueOf(cgroup)
    this.change(cgroup, () => (flow.callsPerSecond > 0 ? cgroup.flows.set(id, flow) : cgroup.flows.delete(id)))
    if (cgroup.offeredCores <= before.offeredCores) return before
    cgroup.fill(Math.max(0, cgroup.offeredCores - Math.max(before.offeredCores, before.cores)) * sinceMs)
    return this.queueOf(cgroup)
  }

  catchUp(): void {
    const { nowMs, clusterMs } = this.#clocks
    // A flood loads its pods as much on a cluster's clock that is scaled.
    const hasFlows = this.#someBusy(({ flows }) => flows.size > 0)
    const scale = hasFlows ? Math.max(0, clusterMs - this.#atClusterMs) / (nowMs - this.#atMs) : 1
    while (this.#atMs < nowMs && this.#someBusy(({ hasCalls }) => hasCalls)) this.#step(nowMs, scale)
    for (const cgroup of this.#busy) if (!cgroup.hasCalls && cgroup.steadyCores === 0) this.#busy.delete(cgroup)
    this.#atMs = nowMs
    this.#atClusterMs = clusterMs
  }

  #someBusy(matches: (cgroup: Cgroup) => boolean): boolean {
    for (const cgroup of this.#busy) if (matches(cgroup)) return true
    return false
  }

  #step(nowMs: number, scale: number): void {
    const fromMs = this.#atMs
    const cgroups = [...this.#busy]
    const shares = this.#share(cgroups)
    const runs = cgroups.map((cgroup, index) => ({ cgroup, cores: cgroup.coresForCalls(shares[index] as number) }))
    const changeMs = Math.min(...runs.map(({ cgroup, cores }) => cgroup.nextChangeMs(fromMs, cores)))
    const untilMs = Math.min(nowMs, Math.max(changeMs, fromMs + stepMsMin))
    const untilClusterMs = this.#atClusterMs + scale * (untilMs - fromMs)
    for (const { cgroup, cores } of runs)
      if (cgroup.hasCalls)
        cgroup.usage.add(scale * cgroup.run(cores, fromMs, untilMs), this.#atClusterMs, untilClusterMs)
    this.#atMs = untilMs
    this.#atClusterMs = untilClusterMs
  }

  #capacityOf(cgroup: Cgroup): CpuCapacity {
    const cores = this.#greedyCoresOf(cgroup)
    return { cores: cgroup.coresForCalls(cores), isThrottled: cores === cgroup.settings.limitCores }
  }

  #greedyCoresOf(cgroup: Cgroup): number {
    const others = [...this.#busy].filter(other => other !== cgroup)
    return this.#share([cgroup, ...others], cgroup)[0] as number
  }

  #share(cgroups: readonly Cgroup[], greedy?: Cgroup): number[] {
    if (this.#options.isFree) return cgroups.map(({ isPaused }) => (isPaused ? 0 : freeCores))
    const claims = cgroups.map(cgroup => (cgroup === greedy ? cgroup.claim(true) : cgroup.claim()))
    return fairShares(this.#options.cores, claims)
  }
}
