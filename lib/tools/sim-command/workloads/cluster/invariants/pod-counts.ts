// Checks that no controller creates more pods than requested. Upstream's controller expectations exist to guarantee
// this.
//
// A controller creates a pod only after it has observed all its earlier creations, so live pods never exceed the
// highest requested count, however stale its cache is. The check allows for two exceptions: creations with an unknown
// outcome, and pods of an earlier owner with the same name, which the controller may mistake for the ones that it
// expects. The check ends at the controller's first restart.

import type { DaemonSet, Job, Pod, ReplicaSet } from '../../../../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf } from '../../../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { ControllerFacts, InvariantCheck, ObjectHistory } from './invariant-check.js'

export const replicaCountGuarantee = 'a replica set never has more pods than were asked for, creations in doubt aside'
export const onePodPerNodeGuarantee = 'a daemon set never has two pods on a node, creations in doubt aside'
export const jobParallelismGuarantee = 'a job never has more pods at once than it may, creations in doubt aside'

interface PodCountRule<T extends ApiObject> {
  readonly kind: string
  readonly plural: string
  readonly controller: string
  readonly guarantee: string
  readonly requestedPods: (owner: T) => number
  /**
   * Returns the scope in which the limit applies, such as the pod's node. By default, the limit covers all pods of an
   * owner.
   */
  readonly scopeOf?: (pod: Pod) => string
}

/** Returns the node that a DaemonSet pod targets, even if the pod is not scheduled yet. */
const nodeOf = ({ spec }: Pod): string =>
  spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms?.[0]?.matchFields?.[0]
    ?.values?.[0] ?? ''

const replicaSets: PodCountRule<ReplicaSet> = {
  kind: 'ReplicaSet',
  plural: 'replicasets',
  controller: 'replicaset-controller',
  guarantee: replicaCountGuarantee,
  requestedPods: ({ spec }) => spec.replicas ?? 0
}
const daemonSets: PodCountRule<DaemonSet> = {
  kind: 'DaemonSet',
  plural: 'daemonsets',
  controller: 'daemonset-controller',
  guarantee: onePodPerNodeGuarantee,
  requestedPods: () => 1,
  scopeOf: nodeOf
}
const jobs: PodCountRule<Job> = {
  kind: 'Job',
  plural: 'jobs',
  controller: 'job-controller',
  guarantee: jobParallelismGuarantee,
  requestedPods: ({ spec }) => spec.parallelism ?? 1
}

export const checkReplicaSetPodCounts: InvariantCheck = (history, facts) => checkPodCounts(history, facts, replicaSets)
export const checkDaemonSetPodCounts: InvariantCheck = (history, facts) => checkPodCounts(history, facts, daemonSets)
export const checkJobParallelism: InvariantCheck = (history, facts) => checkPodCounts(history, facts, jobs)

/** Controllers count a pod as active if it has not finished and is not terminating. */
const isPodActive = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined && status?.phase !== 'Succeeded' && status?.phase !== 'Failed'

function checkPodCounts<T extends ApiObject>(
  history: ObjectHistory,
  { firstRestartOf, indeterminateCreates }: ControllerFacts,
  { kind, plural, controller, guarantee, requestedPods, scopeOf = () => '' }: PodCountRule<T>
): readonly RunViolation[] {
  const violations: RunViolation[] = []
  const lastRevision = firstRestartOf(controller)
  // Maps an owner's uid to the highest pod count that it has requested so far. Owners and pods share one revision
  // order.
  const highestRequested = new Map<string, number>()
  const owners = history.objects<T>(plural)
  let ownerIndex = 0
  const live = new Map<string, string>() // Maps the key of an active pod to its owner's uid and its scope.
  // The number of pods ever created, by owner name and then by owner uid.
  const createdCounts = new Map<string, Map<string, number>>()
  const counts = new Map<string, number>() // The number of active pods, by owner uid and scope.
  for (const { key, revision, state: pod } of history.objects<Pod>('pods')) {
    if (revision > lastRevision) break
    for (let next = owners[ownerIndex]; next !== undefined && next.revision <= revision; next = owners[++ownerIndex]) {
      const uid = next.state?.metadata.uid ?? ''
      highestRequested.set(
        uid,
        Math.max(highestRequested.get(uid) ?? 0, next.state === undefined ? 0 : requestedPods(next.state))
      )
    }
    const before = live.get(key)
    const owner = pod === undefined || !isPodActive(pod) ? undefined : controllerOf(pod)
    const group = pod === undefined || owner?.kind !== kind ? undefined : `${owner.uid} ${scopeOf(pod)}`
    if (before === group) continue
    if (before !== undefined) counts.set(before, (counts.get(before) ?? 0) - 1)
    live.delete(key)
    if (group === undefined || owner === undefined) continue
    live.set(key, group)
    counts.set(group, (counts.get(group) ?? 0) + 1)
    const name = `${pod?.metadata.namespace}/${owner.name}`
    const countsByUid = createdCounts.get(name) ?? new Map<string, number>()
    createdCounts.set(name, countsByUid.set(owner.uid, (countsByUid.get(owner.uid) ?? 0) + 1))
    const podsOfEarlierOwners = countsByUid
      .entries()
      .reduce((sum, [uid, pods]) => (uid === owner.uid ? sum : sum + pods), 0)
    const limit = (highestRequested.get(owner.uid) ?? 0) + (indeterminateCreates.get(name) ?? 0) + podsOfEarlierOwners
    if ((counts.get(group) ?? 0) > limit)
      violations.push({
        guarantee,
        excerpt: `${key} at ${revision}: ${counts.get(group)} pods of ${name}, requested: ${limit}`
      })
  }
  return violations
}
