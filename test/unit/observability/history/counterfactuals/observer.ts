// Observes changes through watches, and not through the history whose answers are being checked.

import { conditionOf } from '../../../../simulation/simulated-cluster.js'

export const watchedKinds = [
  { apiVersion: 'v1', kind: 'Pod', plural: 'pods', namespace: 'default' },
  { apiVersion: 'v1', kind: 'Endpoints', plural: 'endpoints', namespace: 'default' },
  { apiVersion: 'v1', kind: 'Node', plural: 'nodes', namespace: undefined },
  { apiVersion: 'batch/v1', kind: 'Job', plural: 'jobs', namespace: 'default' },
  { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', plural: 'leases', namespace: 'kube-system' }
]

const isReady = object => conditionOf(object, 'Ready') === 'True'
const isGone = object => object === undefined || object.metadata.deletionTimestamp !== undefined
const hasEndpoint = object => object?.subsets?.some(({ addresses }) => addresses !== undefined) === true

/** Each function returns the changes between two versions, as what to ask about and what has happened to it. */
const findChanges = {
  Pod(old, pod) {
    const { name, labels } = old.metadata
    const hasFixedName = /^(bare|set)-/.test(name)
    const workload = { set: 'statefulset', web: 'deployment' }[name.slice(0, 3)]
    const isDeleted = !isGone(old) && isGone(pod)
    const hasFailed = old.status.phase !== 'Failed' && pod?.status.phase === 'Failed'
    return [
      hasFixedName && pod !== undefined && isReady(old) && !isReady(pod) && [`pod/${name}`, 'became unready'],
      hasFixedName && isDeleted && [`pod/${name}`, 'was deleted'],
      workload !== undefined && (isDeleted || hasFailed) && [`${workload}/${labels.app}`, 'lost a pod']
    ]
  },
  Endpoints: (old, now) => [
    hasEndpoint(old) && !hasEndpoint(now) && [`service/${old.metadata.name}`, 'lost its endpoint']
  ],
  Node: (old, now) => [isReady(old) && (now === undefined || !isReady(now)) && [`node/${old.metadata.name}`, 'failed']],
  Job: (old, now) => [
    conditionOf(old, 'Failed') !== conditionOf(now, 'Failed') && [`job/${old.metadata.name}`, 'failed']
  ],
  Lease(old, now) {
    const role = /^kube-(scheduler|controller-manager)$/.exec(old.metadata.name)?.[1]
    return [role !== undefined && old.spec.holderIdentity !== now?.spec.holderIdentity && [role, 'changed its leader']]
  }
}

export class Observer {
  /** The first change of each kind to each target. */
  readonly changes = new Map<string, { readonly target: string; readonly timeMs: number }>()
  readonly #versions = new Map<string, object>()
  #storeLeader: string | undefined

  see(kind: string, object, isRemoved: boolean, timeMs: number): void {
    const { uid } = object.metadata
    const old = this.#versions.get(uid)
    this.#versions.set(uid, object)
    if (old === undefined) return
    for (const change of findChanges[kind](old, isRemoved ? undefined : object))
      if (change !== false) this.#add(change[0], change[1], timeMs)
  }

  seeStoreLeader(address: string | undefined, timeMs: number): void {
    this.#storeLeader ??= address
    if (address !== undefined && address !== this.#storeLeader) this.#add('store', 'changed its leader', timeMs)
  }

  #add(target: string, description: string, timeMs: number): void {
    const change = `${target} ${description}`
    if (!this.changes.has(change)) this.changes.set(change, { target, timeMs })
  }
}
