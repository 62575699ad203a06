// Says why a DaemonSet creates or deletes a pod, and what it is waiting for.

import { deletionOf, type Hold, lastChangeOf, nameInSentence, resources } from '../../client/index.js'
import type { DaemonSet, Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { endOf, explainTerminalPod, removalOf } from '../pods/pod-departures.js'
import { describeAwaitedPod } from '../pods/pod-holds.js'
import { isPodActive, isPodAvailable, isPodTerminal } from '../pods/pod-status-predicates.js'
import { objectOf, type Why } from '../reasons.js'
import type { DaemonSetSnapshot } from './daemon-plan.js'
import { checkNodeEligibility, isUpdated, targetNodeOf } from './daemon-pod.js'

type NodeLookup = (name: string) => Node | undefined

/** Compares each sync of one DaemonSet with the previous one, to find out why a node needs a pod. */
export class NodeVacancies {
  #pods = new Map<string | undefined, Pod>()
  #vacancies = new Map<string, Why>()
  /** The generation of the previous sync by this controller. */
  #generation: number | undefined

  /** Call this in each sync, with the names of all nodes that need a pod. Returns the reason for each of them. */
  update({ set, pods }: DaemonSetSnapshot, nodeNames: readonly string[], nodeOf: NodeLookup): ReadonlyMap<string, Why> {
    const present = new Map(pods.map(pod => [targetNodeOf(pod), pod]))
    const explain = (name: string): Why =>
      this.#vacancies.get(name) ?? this.#explain(set, name, present.get(name), nodeOf(name))
    this.#vacancies = new Map(nodeNames.map(name => [name, explain(name)]))
    this.#pods = present
    this.#generation = set.metadata.generation
    return this.#vacancies
  }

  #explain(set: DaemonSet, nodeName: string, present: Pod | undefined, node: Node | undefined): Why {
    const name = nameInSentence(set)
    if (present !== undefined && isPodActive(present))
      return {
        reason: `the pod of ${name} on ${nodeName} had an old template`,
        causes: [lastChangeOf(set, 'template')]
      }
    const reason = `${name} had no pod on ${nodeName}`
    if (present !== undefined) return { reason, causes: [endOf(present)] }
    const previous = this.#pods.get(nodeName)
    if (previous !== undefined) return { reason, causes: removalOf(previous) }
    const generation = this.#generation ?? set.status?.observedGeneration
    if (generation !== set.metadata.generation) return { reason, causes: [lastChangeOf(set, 'template')] }
    if (this.#generation === undefined || node === undefined) return { reason }
    return { reason, causes: [lastChangeOf(node, 'labels', 'NoSchedule', 'NoExecute')] }
  }
}

/** `isDuplicate` is set if the plan deletes the pod in favour of another one that is no newer. */
export function explainDeletion(
  { set, hash }: DaemonSetSnapshot,
  pod: Pod,
  nodeOf: NodeLookup,
  isDuplicate: boolean
): Why {
  const name = nameInSentence(set)
  const nodeName = targetNodeOf(pod) ?? ''
  const node = nodeOf(nodeName)
  if (node === undefined)
    return {
      reason: `${nodeName} no longer existed`,
      causes: [deletionOf(objectOf(resources.nodes, { name: nodeName }))]
    }
  const isCurrent = isUpdated(pod, set, hash)
  if (!checkNodeEligibility(node, set).shouldContinueRunning) {
    const isSelected = checkNodeEligibility({ ...node, spec: {} }, set).shouldRun
    const reason = isSelected
      ? `${name} did not tolerate a NoExecute taint of ${nodeName}`
      : `${name} no longer selected ${nodeName}`
    // With an old template, either the node or the template may have changed.
    return isCurrent ? { reason, causes: [lastChangeOf(node, isSelected ? 'NoExecute' : 'labels')] } : { reason }
  }
  if (isPodTerminal(pod)) return explainTerminalPod(pod)
  if (isDuplicate) return { reason: `${name} had another pod on ${nodeName}` }
  // The second cause is the same write as the first, unless the update was held back at first.
  const causes = [lastChangeOf(set, 'template'), lastChangeOf(set, 'template', 'updateStrategy')]
  return { reason: `it had an old pod template of ${name}`, causes }
}

export function holdOfDaemonSet({ set, pods, nodes, hash, nowMs }: DaemonSetSnapshot): Hold | undefined {
  if (pods.length === 0 && !nodes.some(node => checkNodeEligibility(node, set).shouldRun))
    return { text: 'runs no pods for {}, because it selects no node whose taints it tolerates' }
  const { minReadySeconds = 0, updateStrategy } = set.spec
  const isUpdating = pods.some(pod => isPodActive(pod) && !isUpdated(pod, set, hash))
  if (isUpdating && updateStrategy?.type !== 'RollingUpdate')
    return { text: 'updates a pod of {} only when you delete it, because the update strategy is OnDelete' }
  // The last pod is the newest, so the hold changes least often.
  const awaited = pods.findLast(pod => isBeingDeleted(pod) || !isPodAvailable(pod, minReadySeconds, nowMs))
  if (awaited === undefined) return undefined
  if (isPodTerminal(awaited) && !isBeingDeleted(awaited))
    return {
      text: `replaces the failed pod of {} on ${targetNodeOf(awaited)} only after a back-off`,
      causes: [endOf(awaited)]
    }
  const condition = describeAwaitedPod(awaited, minReadySeconds)
  return {
    text: isUpdating ? `waits until ${condition}, before it updates more pods of {}` : `waits until ${condition}`,
    waitsFor: [awaited]
  }
}
