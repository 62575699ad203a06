// Decides whether a cluster is healthy. `kabuki status` and the dashboard both use it.
//
// It reports components that are not running, failing requests, faulty links, unhealthy nodes, and workloads that are
// not in their desired state. A running Job, a terminating pod and a cordoned node are not problems.

import { machineOf } from '../../runtime/actor/index.js'
import type { Problem } from './cluster-status.js'
import {
  type ComponentState,
  componentProblems,
  expectedComponents,
  missingLeaderProblems,
  quorumLoss,
  rivalLeaderProblems
} from './component-problems.js'
import { deletedPodProblem, deletionTestOf, type RunningPod, runningPodsOf } from './deleted-pods.js'
import { describeLinks, linkPhrases } from './link-fault-descriptions.js'
import { overloadedPodProblems } from './overloaded-pods.js'
import {
  buildOwnershipGraph,
  isWorkload,
  type OwnershipNode,
  type StoredObject,
  worstHealthOf
} from './ownership-tree.js'
import { requestProblems } from './request-problems.js'

export interface ClusterObservation {
  readonly components: readonly ComponentState[]
  /** Cut links, as `from>to`. */
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** Nodes, workloads, pods and events, or the reason why they cannot be read. */
  readonly objects: readonly StoredObject[] | string
  /**
   * Returns true only if the pod is known to be gone. The default suits `objects` that are as recent as `components`.
   */
  readonly isPodDeleted?: (pod: RunningPod) => boolean
}

/** The `subject` of the problem that is reported when the store has lost its quorum, which stops the whole cluster. */
export const quorumSubject = 'quorum'

/** Causes are listed before their effects. */
export function problemsOf(observation: ClusterObservation): Problem[] {
  const { cuts, slowMs, objects, isPodDeleted = deletionTestOf(objects) } = observation
  const components = expectedComponents(observation.components)
  const machines = [...new Set(components.map(({ address }) => machineOf(address)))].filter(name => name !== 'root')
  const links = [
    ...describeLinks(machines, cuts, linkPhrases.cut),
    ...describeLinks(machines, Object.keys(slowMs), linkPhrases.slow)
  ]
  return [
    ...storeProblems(components, cuts),
    ...requestProblems(components),
    ...componentProblems(components),
    ...['controller-manager', 'scheduler'].flatMap(component => [
      ...missingLeaderProblems(components, component),
      ...rivalLeaderProblems(components, component)
    ]),
    ...links.map((text): Problem => ({ kind: 'network', subject: 'network', level: 'bad', text })),
    ...overloadedPodProblems(components),
    ...runningPodsOf(components).filter(isPodDeleted).map(deletedPodProblem),
    ...(typeof objects === 'string' ? [unreadableObjectsProblem(objects)] : objectProblems(objects))
  ]
}

function storeProblems(components: readonly ComponentState[], cuts: readonly string[]): Problem[] {
  const loss = quorumLoss(components, cuts)
  if (loss === undefined) return missingLeaderProblems(components, 'store')
  const detail = 'Writes fail, and the state of objects may be out of date.'
  return [
    { kind: 'store', subject: quorumSubject, level: 'bad', text: `the store has lost its quorum: ${loss}`, detail }
  ]
}

const unreadableObjectsProblem = (detail: string): Problem => ({
  kind: 'api',
  subject: 'api',
  level: 'bad',
  text: 'nodes and workloads cannot be checked',
  ...(detail !== '' && { detail })
})

function objectProblems(objects: readonly StoredObject[]): Problem[] {
  const items = [...buildOwnershipGraph(objects).values()]
  const nodes = items
    .filter(({ object, health }) => object.kind === 'Node' && health.level === 'bad')
    .map(node => problemOf(node, node))
  const workloads = items.filter(isWorkload).flatMap(item => workloadProblem(item) ?? [])
  return [
    ...nodes,
    ...workloads.filter(({ level }) => level === 'bad'),
    ...workloads.filter(({ level }) => level !== 'bad')
  ]
}

function workloadProblem(item: OwnershipNode): Problem | undefined {
  const { level, item: cause } = worstHealthOf(item)
  return level === 'bad' || (level === 'waiting' && !isExpectedWait(cause)) ? problemOf(item, cause) : undefined
}

const isExpectedWait = ({ object }: OwnershipNode): boolean =>
  object.kind === 'Job' || object.metadata.deletionTimestamp !== undefined

function problemOf(
  { key, object: { kind, metadata } }: OwnershipNode,
  { key: causeKey, object, health }: OwnershipNode
): Problem {
  const name = metadata.namespace === undefined ? metadata.name : `${metadata.namespace}/${metadata.name}`
  const causePrefix = causeKey === key ? '' : `${object.kind} ${object.metadata.name}: `
  return {
    kind: kind === 'Node' ? 'node' : 'workload',
    subject: key,
    level: health.level === 'bad' ? 'bad' : 'waiting',
    text: `${kind} ${name}: ${causePrefix}${health.text}`,
    ...(health.reason !== '' && { detail: String(health.reason) })
  }
}
