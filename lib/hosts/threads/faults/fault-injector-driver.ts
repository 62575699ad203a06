// Runs the fault injector against a cluster on threads. It is loaded on first use. It runs in the main thread, so it
// keeps working no matter which components are broken.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Fault,
  FaultError,
  type FaultList,
  type FaultSteps,
  type FaultTopology,
  faultKindOf,
  hasTrait,
  type Injected,
  Injector,
  NoLeaderError,
  type ResolvedFault,
  readFault,
  type TopologyQuery
} from '../../../faults/index.js'
import { runSteps } from '../../../faults/threads/index.js'
import type { ActionLog } from '../control/action-log.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { ClusterFaultHost } from './apply-kubernetes-faults.js'
import { watchBypasses } from './pod-traffic-faults.js'

const pollIntervalMs = 20

export class FaultDriver {
  readonly injector: Injector
  readonly host: ClusterFaultHost
  /** The cluster time at which a fault last began or ended. */
  lastChangeMs = Number.NEGATIVE_INFINITY
  readonly #lastInjections = new Map<string, Promise<unknown>>() // The most recent injection of each exclusive action.
  readonly #kernel: ClusterInfo['runtime']['kernel']

  constructor(cluster: ClusterInfo & { readonly actions: ActionLog }) {
    this.#kernel = cluster.runtime.kernel
    this.host = new ClusterFaultHost(cluster, machine => this.injector.powerOff(machine))
    this.injector = new Injector(this.host)
    watchBypasses(cluster, this.injector)
    this.injector.listen(({ type, record }) => {
      this.lastChangeMs = cluster.runtime.clock.nowMs()
      if (type === 'began') cluster.actions.add(cluster, record, faultKindOf(record.fault).endsFaults !== true)
    })
  }

  /** Injects a fault. Rejects with a `FaultError` if the fault is invalid or not allowed. */
  async inject(value: unknown, owner?: string): Promise<Injected> {
    const fault = readFault(value)
    const inject = async (): Promise<Injected> => {
      if (this.#kernel !== undefined) await this.#checkKernel(fault)
      return retryUntilLeaderElected(() => this.injector.inject(fault, owner))
    }
    if (faultKindOf(fault).isExclusive !== true) return inject()
    // Exclusive faults run one at a time. Otherwise two of them could both pass their checks before either had taken
    // effect.
    const injection = (this.#lastInjections.get(fault.action) ?? Promise.resolve()).then(inject, inject)
    this.#lastInjections.set(fault.action, injection)
    return injection
  }

  /** Rejects a fault that would reach components and stand-ins, but not real pods. */
  async #checkKernel({ action }: Fault): Promise<void> {
    if (!hasTrait({ action }, 'delaying')) return
    await this.#kernel?.openTunnel().catch(({ message }: Error) => {
      throw new FaultError(
        `${action} needs a VXLAN device to reach real pods: run \`sudo modprobe vxlan\`, or use lose or partition (${message})`
      )
    })
  }

  /** Resolves the targets of a fault without injecting it. Rejects if the fault or its targets are invalid. */
  async aim(value: unknown): Promise<ResolvedFault> {
    await this.#checkKernel(readFault(value))
    return retryUntilLeaderElected(() => this.injector.resolve(value))
  }

  list(owner?: string): Promise<FaultList> {
    return runSteps(this.injector.list(owner))
  }

  removeClientsOn(node: string): Promise<void> {
    return runSteps(this.injector.removeClientsOn(node))
  }

  topology(wanted: TopologyQuery): Promise<FaultTopology> {
    return this.host.topology(wanted)
  }
}

async function retryUntilLeaderElected<T>(steps: () => FaultSteps<T>): Promise<T> {
  for (const startedMs = performance.now(); ; await sleep(pollIntervalMs)) {
    try {
      return await runSteps(steps())
    } catch (error) {
      if (!(error instanceof NoLeaderError) || performance.now() > startedMs + error.waitMs) throw error
    }
  }
}

export interface ClusterWithFaults extends ClusterInfo {
  /** Undefined until the first fault is requested. */
  readonly loadedFaults: FaultDriver | undefined
}
