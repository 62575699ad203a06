// Releases this process's Leases on shutdown, while it can still reach etcd. Other members then take over at once, and the `kubernetes`
// Service stops listing it. If etcd does not respond in time, the Leases expire instead.

import { setTimeout as sleep } from 'node:timers/promises'
import type { SupervisorProtocol } from '../../actors/supervisor.js'
import type { ServerProtocol } from '../kubernetes/apiserver/index.js'
import type { Ref } from '../runtime/actor/index.js'
import type { ClusterActors } from './cluster-info.js'

const leavingMs = 2_000
const elected = ['scheduler', 'controller-manager']

export async function giveLeasesBack({ plan, runtime }: ClusterActors): Promise<void> {
  const children = plan.machines.flatMap(({ name, children }) => children.map(child => ({ ...child, machine: name })))
  const resign = async ({ machine, address }: (typeof children)[number]): Promise<void> => {
    await runtime.call(`root/${machine}` as Ref<SupervisorProtocol>, leavingMs, 'drop', { address })
    await runtime.stopActor(address, 'the cluster stops')
  }
  const leave = async (): Promise<void> => {
    await Promise.all(children.filter(({ actor }) => elected.includes(actor)).map(resign))
    const apiservers = children.filter(({ actor }) => actor === 'apiserver')
    await Promise.all(apiservers.map(({ address }) => runtime.call(address as Ref<ServerProtocol>, leavingMs, 'leave')))
  }
  await Promise.race([leave().catch(() => undefined), sleep(leavingMs, undefined, { ref: false })])
}
