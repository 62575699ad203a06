// Keeps track of who calls one running container, and how often.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import type { Cause } from '../../runtime/actor/index.js'
import type { QueueState } from './call-queue.js'
import { Cgroup } from './cgroup.js'
import type { ContainerIdentity, Load } from './overloads.js'
import type { PodLoss } from './protocol.js'

/** Single calls are counted over about this time. */
const rateWindowMs = 2_000

export class ContainerCalls {
  readonly identity: ContainerIdentity
  readonly cgroup: Cgroup
  isCalled = false
  losses: readonly PodLoss[] = []
  #recentCalls = 0
  #countedAtMs = 0

  constructor(identity: ContainerIdentity, settings: CpuSettings) {
    this.identity = identity
    this.cgroup = new Cgroup(settings)
  }

  count(nowMs: number): void {
    this.#recentCalls = this.#recentCallsAt(nowMs) + 1
    this.#countedAtMs = nowMs
  }

  /** The loss of other pods is a cause only if the container could have served its share without it. */
  loadAt(nowMs: number, queue: QueueState): Load {
    const { losses, cgroup } = this
    const callsPerSecond = cgroup.callsPerSecond + (1000 * this.#recentCallsAt(nowMs)) / rateWindowMs
    const causes = (capacity: number): Cause[] => [
      ...[losses.find(({ leftShare }) => callsPerSecond * leftShare <= capacity)?.cause ?? []].flat(),
      ...cgroup.flows.keys().map((id): Cause => ({ type: 'fault', id }))
    ]
    return { queue, callsPerSecond, causes }
  }

  /**
   * Returns the chance that a full queue drops one try to connect. A flood's clients try until they give up, so each
   * single try fails more often than their calls do.
   */
  dropChance({ admittedShare }: QueueState): number {
    if (!this.cgroup.isFull) return 0
    const tries = Math.max(...this.cgroup.flows.values().map(({ synTries }) => synTries))
    return admittedShare < 1 ? (1 - admittedShare) ** (1 / tries) : 1
  }

  #recentCallsAt(nowMs: number): number {
    return this.#recentCalls * Math.exp(Math.min(0, this.#countedAtMs - nowMs) / rateWindowMs)
  }
}
