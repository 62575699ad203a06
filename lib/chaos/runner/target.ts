// The cluster that a chaos run targets, accessed through its control socket.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterStatus } from '../../kubernetes/health/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import type { LiveTargets } from './fault-plan.js'

const comesAndGoes = ['controller', 'container']

export interface Target {
  call(call: { readonly method: string; readonly params: object }): Promise<unknown>
  stop(): Promise<void>
}

export const statusOf = (target: Target): Promise<ClusterStatus> => target.call({ method: 'status', params: {} }) as Promise<ClusterStatus>

/**
 * Returns the fault targets that do not change over time. The `root` machine is excluded, because the other actors
 * depend on its supervisors and its network actor.
 */
export function targetsOf({ actors, machines }: ClusterStatus): LiveTargets {
  const components = actors
    .filter(({ address, actor, removed }) => machineOf(address) !== 'root' && !comesAndGoes.includes(actor) && removed !== true)
    .map(({ address, actor, thread }) => ({ address, actor, thread }))
  const used = new Set(components.map(({ address }) => machineOf(address)))
  return { actors: components, machines: machines.map(({ name }) => name).filter(name => used.has(name)) }
}

/** Tries `work` up to five times, because a component that is being healed may be slow to respond. */
export async function insist(work: () => Promise<unknown>): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      await work()
      return
    } catch (error) {
      if (tries === 5) throw error
      await sleep(200)
    }
  }
}
