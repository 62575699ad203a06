// Checks where pods are bound, and when they may be deleted.

import type { Node, Pod } from '../../../../../kubernetes/kinds/index.js'
import { controllerOf } from '../../../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { InvariantCheck } from './invariant-check.js'

export const boundOnceGuarantee = 'a pod is bound to one node, once'
export const orphanCollectionGuarantee = 'a pod is collected as an orphan only if its node is gone'
export const statefulPodIdentityGuarantee =
  'a pod of a stateful set is gone only once its containers have ended, or its node is gone'

export const checkPodBindings: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const nodes = new Map<string, string>() // Maps a pod's uid to the node that it is bound to.
  for (const { key, state: pod } of history.objects<Pod>('pods')) {
    if (pod === undefined) continue
    const uid = pod.metadata.uid ?? ''
    const node = pod.spec.nodeName ?? ''
    const bound = nodes.get(uid)
    if (bound !== undefined && bound !== node)
      violations.push({ guarantee: boundOnceGuarantee, excerpt: `${key}: ${bound}, then ${node}` })
    if (node !== '') nodes.set(uid, node)
  }
  return violations
}

/**
 * Checks that pods are not removed too early while their node exists. Otherwise a StatefulSet pod could still run on an
 * unreachable node while its replacement starts under the same name.
 */
export const checkPodDeletions: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const nodes = new Set<string>()
  const changes = history.objects<Node>('minions')
  let nodeIndex = 0
  const lastVersions = new Map<string, Pod>()
  const report = (guarantee: string, excerpt: string): unknown => violations.push({ guarantee, excerpt })
  for (const { key, revision, state: pod } of history.objects<Pod>('pods')) {
    for (let next = changes[nodeIndex]; next !== undefined && next.revision <= revision; next = changes[++nodeIndex]) {
      if (next.state === undefined) nodes.delete(next.key)
      else nodes.add(next.key)
    }
    const before = lastVersions.get(key)
    if (pod === undefined) lastVersions.delete(key)
    else lastVersions.set(key, pod)
    const nodeExists = nodes.has(`minions/${(pod ?? before)?.spec.nodeName}`)
    const isOrphan = pod?.status?.conditions?.some(({ reason }) => reason === 'DeletionByPodGC')
    if (isOrphan && nodeExists)
      report(orphanCollectionGuarantee, `${key} at ${revision}: ${pod?.spec.nodeName} still exists`)
    if (pod !== undefined || before === undefined || !nodeExists || controllerOf(before)?.kind !== 'StatefulSet')
      continue
    const runningContainer = before.status?.containerStatuses?.find(({ state }) => state?.running !== undefined)
    if (runningContainer !== undefined)
      report(
        statefulPodIdentityGuarantee,
        `${key} at ${revision}: ${runningContainer.name} runs on ${before.spec.nodeName}`
      )
  }
  return violations
}
