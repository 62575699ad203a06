// Releases this process's Leases on shutdown, while it can still reach etcd. Other members then take over at once, and
// the `kubernetes` Service stops listing it. If etcd does not respond in time, the Leases expire instead.

import { setTimeout as sleep } from 'node:timers/promises'
import type { SupervisorProtocol } from '../../../actors/supervisor.js'
import type { ServerProtocol } from '../../kubernetes/apiserver/index.js'
import type { Lease } from '../../kubernetes/kinds/index.js'
import { type Candidate, type CandidateStart, candidateOf } from '../../kubernetes/names/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { ClusterActors } from './read-only-cluster-views.js'
import { callApi } from './root-api-client.js'

/** This leaves time to try another etcd endpoint. */
const releaseTimeoutMs = 5_000
const attemptsMax = 3
const leasesPath = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases'
const leaderElectedActors = ['scheduler', 'controller-manager']

export async function releaseLeases(cluster: ClusterActors): Promise<void> {
  const { topology, runtime } = cluster
  const children = topology.machines.flatMap(({ name, children }) =>
    children.map(child => ({ ...child, machine: name }))
  )
  const resign = async ({ machine, address, args }: (typeof children)[number]): Promise<void> => {
    await runtime.call(`root/${machine}` as Ref<SupervisorProtocol>, releaseTimeoutMs, 'drop', { address })
    await runtime.stopActor(address, 'the cluster stops')
    await releaseLeaseOf(cluster, candidateOf(address, args as CandidateStart))
  }
  const leave = async (): Promise<void> => {
    await Promise.all(children.filter(({ actor }) => leaderElectedActors.includes(actor)).map(resign))
    const apiservers = children.filter(({ actor }) => actor === 'apiserver')
    await Promise.all(
      apiservers.map(({ address }) => runtime.call(address as Ref<ServerProtocol>, releaseTimeoutMs, 'leave'))
    )
  }
  await Promise.race([leave().catch(() => undefined), sleep(releaseTimeoutMs, undefined, { ref: false })])
}

/**
 * A leader releases its Lease as it stops, but does not see the response, and a renewal in flight makes that write
 * conflict.
 */
async function releaseLeaseOf(cluster: ClusterActors, candidate: Candidate): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const { items } = (await callApi<{ items: Lease[] }>(cluster, 'GET', leasesPath)).body
    if (items === undefined) continue
    const lease = items.find(({ spec }) => candidate.isOwn(spec?.holderIdentity ?? ''))
    if (lease === undefined) return
    const spec = { ...lease.spec, holderIdentity: '', leaseDurationSeconds: 1 }
    if ((await callApi(cluster, 'PUT', `${leasesPath}/${lease.metadata.name}`, { ...lease, spec })).status === 200)
      return
  }
}
