// The work of a node's runtime, which starts and stops containers.
//
// A job that finds a free core, and meets no limit, does not wait: its own time is part of the kubelet's. The others
// share the runtime's cores evenly, so many pods that start together are all late, as they are upstream.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import { delay, type Flow, unnoticedWorkMs } from '../../runtime/actor/index.js'
import { Cgroup } from './cgroup.js'
import type { CpuModelOptions, NodeCpu } from './node-cpu.js'
import { runtimePricesMs, throttledPricesMs } from './prices.js'

/** systemd's slice for services weighs as much as a core that pods request. */
const settings: CpuSettings = { requestCores: 1, limitCores: undefined, callMs: 0, steadyCores: 0 }
/** A job that waits looks this often how many others do. */
const recheckMs = 500

export class RuntimeWork {
  readonly cgroup = new Cgroup(settings)
  readonly #node: NodeCpu
  readonly #isFree: boolean
  #waitingJobs = 0

  constructor(node: NodeCpu, { isFree = false }: CpuModelOptions) {
    this.#node = node
    this.#isFree = isFree
  }

  /** A pod's first container also starts its sandbox. */
  *awaitStart({ limitCores = 1 }: CpuSettings, isFirst: boolean): Flow<void> {
    if (this.#isFree) return
    const priceIn = (prices: Readonly<Record<keyof typeof throttledPricesMs, number>>): number =>
      prices.startContainer + (isFirst ? prices.startSandbox : 0)
    const waitedMs = yield* this.#run(priceIn(runtimePricesMs))
    const throttledMs = priceIn(throttledPricesMs) * (1 / limitCores - 1) - waitedMs
    if (throttledMs > unnoticedWorkMs) yield* delay(throttledMs)
  }

  /** A pod's last container also ends its sandbox. */
  *awaitStop(isLast: boolean): Flow<void> {
    if (!this.#isFree) yield* this.#run(runtimePricesMs.stopContainer + (isLast ? runtimePricesMs.stopSandbox : 0))
  }

  /** Returns how long the job has waited. It counts its progress itself, because a test may skip its delays. */
  *#run(workMs: number): Flow<number> {
    this.#node.enqueue(this.cgroup, workMs)
    const { backlogMs, cores } = this.#node.queueOf(this.cgroup)
    let leftMs = Math.min(workMs, backlogMs - workMs * cores)
    let waitedMs = 0
    this.#waitingJobs++
    try {
      while (leftMs > unnoticedWorkMs) {
        const stepMs = Math.min(recheckMs, leftMs / this.#coresPerJob())
        yield* delay(stepMs)
        leftMs -= stepMs * this.#coresPerJob()
        waitedMs += stepMs
      }
    } finally {
      this.#waitingJobs--
    }
    return waitedMs
  }

  #coresPerJob(): number {
    return this.#node.queueOf(this.cgroup).cores / this.#waitingJobs
  }
}
