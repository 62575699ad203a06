// Checks that no controller creates more pods than requested. Upstream's controller expectations exist to guarantee
// this.
//
// A controller creates a pod only after it has observed all its earlier creations, so live pods never exceed the
// highest requested count, however stale its cache is. The check allows for two exceptions: creations with an unknown
// outcome, and pods of an earlier owner with the same name, which the controller may mistake for the ones that it
// expects.

import type { DaemonSet, Job, Pod, ReplicaSet } from '../../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf } from '../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run.js'
import type { Changes, ControllerFacts, Keeping } from './promise.js'

export const asMany = 'a replica set never has more pods than were asked for, creations in doubt aside'
export const onePerNode = 'a daemon set never has two pods on a node, creations in doubt aside'
export const inParallel = 'a job never has more pods at once than it may, creations in doubt aside'

interface Rule<T extends ApiObject> {
  readonly kind: string
  readonly plural: string
  readonly controller: string
  readonly guarantee: string
  readonly asked: (owner: T) => number
  /** Returns the scope in which the limit applies, such as the pod's node. By default, the limit covers all pods of an owner. */
  readonly placeOf?: (pod: Pod) => string
}

/** Returns the node that a DaemonSet pod targets, even if the pod is not scheduled yet. */
const nodeOf = ({ spec }: Pod): string =>
  spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms?.[0]?.matchFields?.[0]?.values?.[0] ?? ''

const replicaSets: Rule<ReplicaSet> = {
  kind: 'ReplicaSet',
  plural: 'replicasets',
  controller: 'replicaset-controller',
  guarantee: asMany,
  asked: ({ spec }) => spec.replicas ?? 0
}
const daemonSets: Rule<DaemonSet> = {
  kind: 'DaemonSet',
  plural: 'daemonsets',
  controller: 'daemonset-controller',
  guarantee: onePerNode,
  asked: () => 1,
  placeOf: nodeOf
}
const jobs: Rule<Job> = {
  kind: 'Job',
  plural: 'jobs',
  controller: 'job-controller',
  guarantee: inParallel,
  asked: ({ spec }) => spec.parallelism ?? 1
}

export const keepReplicas: Keeping = (history, facts) => count(history, facts, replicaSets)
export const keepDaemons: Keeping = (history, facts) => count(history, facts, daemonSets)
export const keepParallelism: Keeping = (history, facts) => count(history, facts, jobs)

/** Controllers count a pod as active if it has not finished and is not terminating. */
const isPodActive = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined && status?.phase !== 'Succeeded' && status?.phase !== 'Failed'

function count<T extends ApiObject>(
  history: Changes,
  { firstLifeOf, inDoubt }: ControllerFacts,
  { kind, plural, controller, guarantee, asked, placeOf = () => '' }: Rule<T>
): readonly RunViolation[] {
  const violations: RunViolation[] = []
  const until = firstLifeOf(controller)
  // Maps an owner's uid to the highest pod count that it has requested so far. Owners and pods share one revision order.
  const mostOf = new Map<string, number>()
  const owners = history.objects<T>(plural)
  let at = 0
  const live = new Map<string, string>() // Maps the key of an active pod to its owner's uid and its scope.
  const made = new Map<string, Map<string, number>>() // The number of pods ever created, by owner name and then by owner uid.
  const counts = new Map<string, number>() // The number of active pods, by owner uid and scope.
  for (const { key, revision, state: pod } of history.objects<Pod>('pods')) {
    if (revision > until) break
    for (let next = owners[at]; next !== undefined && next.revision <= revision; next = owners[++at]) {
      const uid = next.state?.metadata.uid ?? ''
      mostOf.set(uid, Math.max(mostOf.get(uid) ?? 0, next.state === undefined ? 0 : asked(next.state)))
    }
    const before = live.get(key)
    const owner = pod === undefined || !isPodActive(pod) ? undefined : controllerOf(pod)
    const group = pod === undefined || owner?.kind !== kind ? undefined : `${owner.uid} ${placeOf(pod)}`
    if (before === group) continue
    if (before !== undefined) counts.set(before, (counts.get(before) ?? 0) - 1)
    live.delete(key)
    if (group === undefined || owner === undefined) continue
    live.set(key, group)
    counts.set(group, (counts.get(group) ?? 0) + 1)
    const name = `${pod?.metadata.namespace}/${owner.name}`
    const ofName = made.get(name) ?? new Map<string, number>()
    made.set(name, ofName.set(owner.uid, (ofName.get(owner.uid) ?? 0) + 1))
    const namesakes = [...ofName].reduce((sum, [uid, pods]) => (uid === owner.uid ? sum : sum + pods), 0)
    const most = (mostOf.get(owner.uid) ?? 0) + (inDoubt.get(name) ?? 0) + namesakes
    if ((counts.get(group) ?? 0) > most)
      violations.push({ guarantee, excerpt: `${key} at ${revision}: ${counts.get(group)} pods of ${name}, requested: ${most}` })
  }
  return violations
}
