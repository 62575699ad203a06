// Explains why a pod is on its node, or is unscheduled, by running the scheduler's own code on the objects as they were
// then.
//
// It sees the stored objects, not the scheduler's cache. If its result differs from the scheduler's decision, the
// explanation says so.

import type { Pod } from '../../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../kubernetes/object/index.js'
import {
  defaultSchedulerName,
  eventHandlers,
  explain,
  podInfo,
  Scheduler,
  type SchedulingExplanation
} from '../../../../kubernetes/scheduler/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatNameList } from '../../../../observability/history/story/index.js'
import { formatCount, getOwn } from '../../../../runtime/std/index.js'
import type { ObjectRecord, TracedObject } from '../../../../runtime/trace/index.js'
import { isCreation, originOf } from '../objects/version-origins.js'

export interface PluginRow {
  readonly name: string
  /** Whether the plugin's results differ between the displayed nodes. */
  readonly isDecisive: boolean
  readonly description: string
  readonly cells: readonly PluginResult[]
}

export interface PluginResult {
  /** Whether the node passed the plugin's filter. It is undefined if the plugin does not filter. */
  readonly passes: boolean | undefined
  readonly reasons: readonly string[]
  readonly points: number | undefined
}

export interface CandidateNode {
  readonly name: string
  readonly isChosen: boolean
  /** The node's total score. It is undefined if the node was filtered out or is the only feasible node. */
  readonly total: number | undefined
  readonly isFilteredOut: boolean
}

export interface SchedulingReport {
  /** The time at which the pod was bound, or undefined if it is still pending or the record lacks its binding. */
  readonly boundUs: number | undefined
  readonly node: string
  readonly sentences: readonly string[]
  readonly candidates: readonly CandidateNode[]
  readonly rows: readonly PluginRow[]
  /** Counts of the nodes that are not shown, by reason. */
  readonly others: readonly string[]
}

const candidatesMax = 8
const samplingNodesMin = 100 // In clusters with fewer nodes than this, the scheduler evaluates every node.

const pluginDescriptions: Readonly<Record<string, string>> = {
  NodeUnschedulable: 'Does the node accept new pods?',
  NodeName: 'Is this the node that the pod names?',
  TaintToleration: 'Does the pod tolerate the node’s taints?',
  NodeAffinity: 'Does the node have the labels that the pod requires?',
  NodePorts: 'Are the host ports free?',
  NodeResourcesFit: 'Does the pod fit, and how much room is left?',
  VolumeRestrictions: 'Are the pod’s exclusive volumes free?',
  NodeVolumeLimits: 'Can the node attach this many volumes?',
  VolumeBinding: 'Can the pod’s volumes be bound on this node?',
  VolumeZone: 'Is the node in the same zone as the volumes?',
  DynamicResources: 'Does the node have the devices that the pod claims?',
  PodTopologySpread: 'How many similar pods already run there?',
  InterPodAffinity: 'Are the pod’s affinity and anti-affinity rules met?',
  NodeResourcesBalancedAllocation: 'Would CPU and memory use be balanced?',
  ImageLocality: 'Does the node already have the image?'
}

/** Returns undefined if no pod with this key was recorded up to the given time. A deleted pod is still explained. */
export function explainScheduling(history: ClusterHistory, key: string, us: number): SchedulingReport | undefined {
  const versions = history.objectVersions(key).filter(({ atUs }) => atUs <= us)
  const latest = versions.findLast(({ object }) => object !== null)
  if (latest?.object?.kind !== 'Pod') return undefined
  const binding = findBinding(history, versions, latest.object)
  if (binding === undefined) return explainPendingPod(latest.object, history.objectRecordsAt(us))
  const { version, before, boundUs } = binding
  const node = nodeOf(version.object)
  const base = { boundUs, node, candidates: [], rows: [], others: [] }
  if (boundUs === undefined) return { ...base, sentences: [describeUnrecordedBinding(history, version)] }
  if (before === undefined)
    return { ...base, sentences: [`The pod was created on ${node}, so no scheduler was involved.`] }
  const other = otherScheduler(before)
  if (other !== undefined)
    return { ...base, sentences: [`${other} bound the pod. The dashboard cannot explain its decisions.`] }
  return reportCache.getOrInsertComputed(version, () => {
    const { explanation, nominated } = runScheduler(before, objectsStoredBefore(history, version))
    return { ...base, ...buildTable(explanation, node), sentences: explainChoice(explanation, node, nominated) }
  })
}

interface Binding {
  /** The first version that has the node, and the pod before it. */
  readonly version: ObjectRecord
  readonly before: TracedObject | undefined
  /** This is undefined if that version is not the binding itself, or has no time. */
  readonly boundUs: number | undefined
}

/** Returns undefined for a pending pod. Earlier pods with the same name do not count. */
function findBinding(
  history: ClusterHistory,
  versions: readonly ObjectRecord[],
  pod: TracedObject
): Binding | undefined {
  if (nodeOf(pod) === '') return undefined
  const own = versions.filter(({ object }) => object !== null && object.metadata.uid === pod.metadata.uid)
  // A restore can undo a binding, and the pod is then bound again.
  const index = own.findLastIndex(({ object }) => nodeOf(object) === '') + 1
  const version = own[index] as ObjectRecord
  const before = own[index - 1]?.object ?? undefined
  const isWritten = originOf(history, version, pod) === 'written'
  const isBinding = isWritten && (before !== undefined || isCreation(history, version, pod))
  return { version, before, boundUs: isBinding ? version.atUs : undefined }
}

function describeUnrecordedBinding(history: ClusterHistory, version: ObjectRecord): string {
  const node = nodeOf(version.object)
  const origin = originOf(history, version, version.object as TracedObject)
  if (origin === 'restored') return `A restore brought the pod back on ${node}. The record does not have its binding.`
  if (origin === 'earlier' || version.atUs <= history.sinceUs) return 'The pod was bound before the recording began.'
  return `The pod is on ${node}, but the record does not have its binding.`
}

/** Results are cached by the record of the binding, because the history before a binding never changes. */
const reportCache = new WeakMap<ObjectRecord, SchedulingReport>()

const nodeOf = (object: TracedObject | null): string => object?.spec?.nodeName ?? ''

function otherScheduler({ spec }: TracedObject): string | undefined {
  const name = spec?.schedulerName ?? defaultSchedulerName
  return name === defaultSchedulerName ? undefined : name
}

/**
 * Returns the objects as they were stored just before the given record. Objects that arrived in one message have the
 * same time, so their revisions determine the order.
 */
function objectsStoredBefore(history: ClusterHistory, { atUs, revision }: ObjectRecord): ObjectRecord[] {
  return history.objectRecordsAt(atUs).flatMap(record => {
    if (record.revision < revision) return [record]
    const earlier = history.objectVersions(record.key).findLast(version => version.revision < revision)
    return earlier === undefined ? [] : [earlier]
  })
}

function runScheduler(
  pod: TracedObject,
  stored: readonly ObjectRecord[]
): { readonly explanation: SchedulingExplanation; readonly nominated: string } {
  const scheduler = new Scheduler({ random: () => 0 })
  for (const { object } of stored) if (object !== null) feedScheduler(scheduler, object)
  const info = podInfo(pod as unknown as Pod)
  return { explanation: explain(info, scheduler.cluster), nominated: scheduler.cluster.nominationOf(info.uid) ?? '' }
}

/** Passes an object to the scheduler in the same way as its informers would. */
const feedScheduler = (scheduler: Scheduler, object: TracedObject): void =>
  eventHandlers.find(({ resource }) => resource.kind === object.kind)?.set(scheduler, object as unknown as ApiObject, 0)

// Pending pods ----------------------------------------------------------------------------------------

function explainPendingPod(pod: TracedObject, stored: readonly ObjectRecord[]): SchedulingReport {
  const base = { boundUs: undefined, node: '', candidates: [], rows: [], others: [] }
  const other = otherScheduler(pod)
  if (other !== undefined)
    return { ...base, sentences: [`The pod is waiting for ${other}, which is not the built-in scheduler.`] }
  const { explanation, nominated } = runScheduler(pod, stored)
  const conditions: readonly any[] = pod.status?.conditions ?? []
  const conditionMessage = conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False')?.message
  const fits = explanation.feasible.length
  const summary =
    fits === 0
      ? 'The pod does not fit on any node.'
      : `The pod fits on ${formatCount(fits, 'node')}, but the scheduler has not decided yet.`
  const preemption = nominated === '' ? [] : [`The scheduler is preempting pods to make room on ${nominated}.`]
  return {
    ...base,
    ...buildTable(explanation, ''),
    sentences: [
      summary,
      ...preemption,
      ...(conditionMessage === undefined ? [] : [`The scheduler reported: ${conditionMessage}`])
    ]
  }
}

// Explaining the chosen node --------------------------------------------------------------------------

function explainChoice(
  { feasible, totals, plugins }: SchedulingExplanation,
  node: string,
  nominated: string
): string[] {
  const rejectionReasons = plugins.find(({ rejections }) => rejections.has(node))?.rejections.get(node)
  if (rejectionReasons !== undefined)
    return [
      `${node} was chosen, although the stored objects rule it out (${rejectionReasons.join(', ')}): the scheduler's cache differed at the time.`
    ]
  if (nominated === node)
    return [`Other pods were preempted on ${node} to make room, so the pod went there without scoring.`]
  if (feasible.length === 1) return [`The pod fit only on ${node}.`]
  const chosenScore = totals.get(node) ?? 0
  const rivals = feasible.filter(name => name !== node).map(name => ({ name, total: totals.get(name) as number }))
  const best = rivals.reduce((a, b) => (b.total > a.total ? b : a))
  const tiedNodes = rivals.flatMap(({ name, total }) => (total === chosenScore ? [name] : []))
  if (best.total < chosenScore)
    return [`${node} won with ${chosenScore} points, ${chosenScore - best.total} more than ${best.name}.`]
  if (best.total === chosenScore)
    return [`${formatNameList([node, ...tiedNodes])} had ${chosenScore} points each, so the choice was random.`]
  const reason =
    feasible.length >= samplingNodesMin
      ? 'in a cluster of this size the scheduler scores only the first nodes that it finds'
      : "the scheduler's cache differed at the time"
  return [`${node} won with ${chosenScore} points, although ${best.name} would have scored ${best.total}: ${reason}.`]
}

/**
 * Builds the table of nodes and plugins. The chosen node comes first, then the other feasible nodes by score, then the
 * nodes that were filtered out.
 */
function buildTable(
  { plugins, feasible, totals }: SchedulingExplanation,
  chosen: string
): Pick<SchedulingReport, 'candidates' | 'rows' | 'others'> {
  const filteredOut = [...new Set(plugins.flatMap(({ rejections }) => [...rejections.keys()]))].sort()
  const fit = feasible.toSorted((a, b) => (totals.get(b) ?? 0) - (totals.get(a) ?? 0) || (a < b ? -1 : 1))
  const order = [...new Set([...(chosen === '' ? [] : [chosen]), ...fit, ...filteredOut])]
  const displayed = order.slice(0, candidatesMax)
  const filteredOutSet = new Set(filteredOut)
  const isCompared = feasible.length > 1
  const candidates = displayed.map(name => ({
    name,
    isChosen: name === chosen,
    isFilteredOut: filteredOutSet.has(name),
    total: isCompared ? totals.get(name) : undefined
  }))
  const rows = plugins
    .filter(({ filters, points }) => filters || points.size > 0)
    .map(({ name, filters, rejections, points }) => {
      const cells = displayed.map(node => ({
        passes: filters ? !rejections.has(node) : undefined,
        reasons: rejections.get(node) ?? [],
        points: points.get(node)
      }))
      const isDecisive = cells.some(
        ({ passes, points: cellPoints }) => passes !== cells[0]?.passes || cellPoints !== cells[0]?.points
      )
      return { name, description: getOwn(pluginDescriptions, name) ?? '', cells, isDecisive }
    })
  return { candidates, rows, others: summarizeOtherNodes(order.slice(candidatesMax), plugins) }
}

function summarizeOtherNodes(names: readonly string[], plugins: SchedulingExplanation['plugins']): string[] {
  const counts = new Map<string, number>()
  for (const name of names) {
    const reason =
      plugins
        .find(({ rejections }) => rejections.has(name))
        ?.rejections.get(name)
        ?.join(', ') ?? 'scored the same or lower'
    counts.set(reason, (counts.get(reason) ?? 0) + 1)
  }
  return [...counts].sort((a, b) => b[1] - a[1]).map(([reason, count]) => `${count} more: ${reason}`)
}

// The list of pods ------------------------------------------------------------------------------------

export interface ScheduledPod {
  readonly key: string
  readonly name: string
  /** The time at which the pod was bound, or undefined if it is still pending or the record lacks its binding. */
  readonly boundUs: number | undefined
  readonly node: string
}

const scheduledMax = 50

/** Returns the pods that the user can select. Pending pods come first, followed by the most recently bound ones. */
export function recentlyScheduledPods(history: ClusterHistory, us: number): ScheduledPod[] {
  const found: ScheduledPod[] = []
  for (const { key, object } of history.objectRecordsAt(us, 'pods/')) {
    if (object === null || object.status?.phase === 'Succeeded' || object.status?.phase === 'Failed') continue
    const versions = history.objectVersions(key).filter(({ atUs }) => atUs <= us)
    const boundUs = findBinding(history, versions, object)?.boundUs
    found.push({ key, name: object.metadata.name, boundUs, node: nodeOf(object) })
  }
  const rankOf = ({ node, boundUs = -1 }: ScheduledPod): number => (node === '' ? Number.MAX_SAFE_INTEGER : boundUs)
  return found.sort((a, b) => rankOf(b) - rankOf(a)).slice(0, scheduledMax)
}
