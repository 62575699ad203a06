// Releases this process's Leases on shutdown, while it can still reach etcd. Other members then take over at once, and the `kubernetes`
// Service stops listing it. If etcd does not respond in time, the Leases expire instead.

import { setTimeout as sleep } from 'node:timers/promises'
import type { SupervisorProtocol } from '../../actors/supervisor.js'
import type { ServerProtocol } from '../kubernetes/apiserver/index.js'
import type { Ref } from '../runtime/actor/index.js'
import type { ClusterActors } from './read-only-cluster-views.js'

const releaseTimeoutMs = 2_000
const leaderElectedActors = ['scheduler', 'controller-manager']

export async function releaseLeases({ topology, runtime }: ClusterActors): Promise<void> {
  const children = topology.machines.flatMap(({ name, children }) => children.map(child => ({ ...child, machine: name })))
  const resign = async ({ machine, address }: (typeof children)[number]): Promise<void> => {
    await runtime.call(`root/${machine}` as Ref<SupervisorProtocol>, releaseTimeoutMs, 'drop', { address })
    await runtime.stopActor(address, 'the cluster stops')
  }
  const leave = async (): Promise<void> => {
    await Promise.all(children.filter(({ actor }) => leaderElectedActors.includes(actor)).map(resign))
    const apiservers = children.filter(({ actor }) => actor === 'apiserver')
    await Promise.all(apiservers.map(({ address }) => runtime.call(address as Ref<ServerProtocol>, releaseTimeoutMs, 'leave')))
  }
  await Promise.race([leave().catch(() => undefined), sleep(releaseTimeoutMs, undefined, { ref: false })])
}
