// Decides whether a cluster is healthy. `kabuki status` and the dashboard both use it.
//
// It reports components that are not running, faulty links, unhealthy nodes, and workloads that are not in their
// desired state. A running Job, a terminating pod and a cordoned node are not problems.

import { machineOf } from '../../runtime/actor/index.js'
import type { Problem } from './cluster-status.js'
import {
  type ComponentState,
  componentProblems,
  expectedComponents,
  missingLeaderProblems,
  quorumLoss,
  webhookProblems
} from './component-problems.js'
import { describeLinks } from './link-fault-descriptions.js'
import { buildOwnershipGraph, isWorkload, type OwnershipNode, type StoredObject, worstHealthOf } from './ownership-tree.js'

export interface ClusterObservation {
  readonly components: readonly ComponentState[]
  /** Cut links, as `from>to`. */
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** Nodes, workloads, pods and events, or the reason why they cannot be read. */
  readonly objects: readonly StoredObject[] | string
}

/** The `subject` of the problem that is reported when the store has lost its quorum, which stops the whole cluster. */
export const quorumSubject = 'quorum'

/** Causes are listed before their effects. */
export function problemsOf({ components: allComponents, cuts, slowMs, objects }: ClusterObservation): Problem[] {
  const components = expectedComponents(allComponents)
  const machines = [...new Set(components.map(({ address }) => machineOf(address)))].filter(name => name !== 'root')
  const loss = quorumLoss(components, cuts)
  const bad = (subject: string, text: string, detail = ''): Problem => ({ subject, level: 'bad', text, ...(detail !== '' && { detail }) })
  return [
    ...(loss === undefined
      ? missingLeaderProblems(components, 'store')
      : [bad(quorumSubject, `the store has lost its quorum: ${loss}`, 'Writes fail, and the state of objects may be out of date.')]),
    ...webhookProblems(components),
    ...componentProblems(components),
    ...['controller-manager', 'scheduler'].flatMap(component => missingLeaderProblems(components, component)),
    ...[...describeLinks(machines, cuts, 'cut off from'), ...describeLinks(machines, Object.keys(slowMs), 'slow to reach')].map(text =>
      bad('network', text)
    ),
    ...(typeof objects === 'string' ? [bad('api', 'nodes and workloads cannot be checked', objects)] : objectProblems(objects))
  ]
}

function objectProblems(objects: readonly StoredObject[]): Problem[] {
  const items = [...buildOwnershipGraph(objects).values()]
  const nodes = items.filter(({ object, health }) => object.kind === 'Node' && health.level === 'bad').map(node => problemOf(node, node))
  const workloads = items.filter(isWorkload).flatMap(item => workloadProblem(item) ?? [])
  return [...nodes, ...workloads.filter(({ level }) => level === 'bad'), ...workloads.filter(({ level }) => level !== 'bad')]
}

function workloadProblem(item: OwnershipNode): Problem | undefined {
  const { level, item: cause } = worstHealthOf(item)
  return level === 'bad' || (level === 'waiting' && !isExpectedWait(cause)) ? problemOf(item, cause) : undefined
}

const isExpectedWait = ({ object }: OwnershipNode): boolean => object.kind === 'Job' || object.metadata.deletionTimestamp !== undefined

function problemOf({ key, object: { kind, metadata } }: OwnershipNode, { key: causeKey, object, health }: OwnershipNode): Problem {
  const name = metadata.namespace === undefined ? metadata.name : `${metadata.namespace}/${metadata.name}`
  const causePrefix = causeKey === key ? '' : `${object.kind} ${object.metadata.name}: `
  return {
    subject: key,
    level: health.level === 'bad' ? 'bad' : 'waiting',
    text: `${kind} ${name}: ${causePrefix}${health.text}`,
    ...(health.reason !== '' && { detail: String(health.reason) })
  }
}
