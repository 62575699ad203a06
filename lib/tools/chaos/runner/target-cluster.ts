// The cluster that a chaos run targets, accessed through its control socket.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultCandidates } from '../../../faults/index.js'
import type { ClusterStatus } from '../../../kubernetes/health/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import type { FactsFollower } from '../experiment/index.js'

const transientActors = ['controller', 'container']

export interface TargetCluster {
  call(call: { readonly method: string; readonly params: object }): Promise<unknown>
  advanceClock(byMs: number, signal: AbortSignal): Promise<unknown>
  stop(): Promise<void>
  /** These are present if the cluster runs in this process. */
  readonly followFacts?: FactsFollower
  readonly clusterMs?: () => number
  /** Leaves the cluster running after this process has exited. This is present if the user asked for that. */
  keep?(): Promise<void>
}

export const fetchClusterStatus = (target: TargetCluster): Promise<ClusterStatus> =>
  target.call({ method: 'status', params: {} }) as Promise<ClusterStatus>

/**
 * Returns the fault targets that do not change over time. The `root` machine is excluded, because the other actors
 * depend on its supervisors and its network actor.
 */
export function faultTargetsOf({ actors, machines }: ClusterStatus): FaultCandidates {
  const components = actors
    .filter(
      ({ address, actor, removed }) =>
        machineOf(address) !== 'root' && !transientActors.includes(actor) && removed !== true
    )
    .map(({ address, actor, thread }) => ({ address, role: actor, thread }))
  const used = new Set(components.map(({ address }) => machineOf(address)))
  return { actors: components, machines: machines.map(({ name }) => name).filter(name => used.has(name)) }
}

/** Tries `work` up to five times, because a component that is being healed may be slow to respond. */
export async function withRetries<V>(work: () => Promise<V>): Promise<V> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work()
    } catch (error) {
      if (attempt === 5) throw error
      await sleep(200)
    }
  }
}
