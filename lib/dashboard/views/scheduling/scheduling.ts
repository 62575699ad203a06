// Explains why a pod is on its node, or is unscheduled, by running the scheduler's own code on the objects as they were then.
//
// It sees the stored objects, not the scheduler's cache. If its result differs from the scheduler's decision, the explanation says so.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { defaultSchedulerName, type Explanation, eventHandlers, explain, podInfo, Scheduler } from '../../../kubernetes/scheduler/index.js'
import { counted, getOwn } from '../../../runtime/std/index.js'
import type { ObjectRecord, TracedObject } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { listed } from '../naming.js'

export interface PluginRow {
  readonly name: string
  /** Whether the plugin's results differ between the displayed nodes. */
  readonly decides: boolean
  readonly asks: string
  readonly cells: readonly PluginResult[]
}

export interface PluginResult {
  /** Whether the node passed the plugin's filter. It is undefined if the plugin does not filter. */
  readonly passes: boolean | undefined
  readonly reasons: readonly string[]
  readonly points: number | undefined
}

export interface Candidate {
  readonly name: string
  readonly isChosen: boolean
  /** The node's total score. It is undefined if the node was filtered out or is the only feasible node. */
  readonly total: number | undefined
  readonly isOut: boolean
}

export interface Account {
  /** The time at which the pod was bound, or undefined if it is still pending. */
  readonly boundUs: number | undefined
  readonly node: string
  readonly sentences: readonly string[]
  readonly candidates: readonly Candidate[]
  readonly rows: readonly PluginRow[]
  /** Counts of the nodes that are not shown, by reason. */
  readonly others: readonly string[]
}

const candidatesMax = 8
const stopsAtNodes = 100 // In clusters with fewer nodes than this, the scheduler evaluates every node.

const questions: Readonly<Record<string, string>> = {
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

/** Returns undefined if the pod does not exist at the given time. */
export function accountOf(chronicle: Chronicle, key: string, us: number): Account | undefined {
  const versions = chronicle.objectVersions(key).filter(({ atUs }) => atUs <= us)
  const now = versions.findLast(({ object }) => object !== null)
  if (now?.object?.kind !== 'Pod') return undefined
  const bound = versions.findIndex(({ object }) => nodeOf(object) !== '')
  if (bound === -1) return waiting(now.object, chronicle.objectRecordsAt(us))
  const binding = versions[bound] as ObjectRecord
  const before = versions[bound - 1]?.object
  const node = nodeOf(binding.object)
  const outline = { boundUs: binding.atUs, node, candidates: [], rows: [], others: [] }
  if (!before) {
    const isOld = binding.atUs <= chronicle.sinceUs
    return {
      ...outline,
      sentences: [isOld ? 'The pod was bound before the recording began.' : `The pod was created on ${node}, so no scheduler was involved.`]
    }
  }
  const other = otherScheduler(before)
  if (other !== undefined) return { ...outline, sentences: [`${other} bound the pod. The dashboard cannot explain its decisions.`] }
  let account = known.get(binding)
  if (account === undefined) {
    const { explanation, nominated } = explained(before, asStoredBefore(chronicle, binding))
    account = { ...outline, ...pictured(explanation, node), sentences: reasonsOf(explanation, node, nominated) }
    known.set(binding, account)
  }
  return account
}

/** Results are cached by the record of the binding, because the history before a binding never changes. */
const known = new WeakMap<ObjectRecord, Account>()

const nodeOf = (object: TracedObject | null): string => object?.spec?.nodeName ?? ''

function otherScheduler({ spec }: TracedObject): string | undefined {
  const name = spec?.schedulerName ?? defaultSchedulerName
  return name === defaultSchedulerName ? undefined : name
}

/**
 * Returns the objects as they were stored just before the given record. Objects that arrived in one message have the
 * same time, so their revisions determine the order.
 */
function asStoredBefore(chronicle: Chronicle, { atUs, revision }: ObjectRecord): ObjectRecord[] {
  return chronicle.objectRecordsAt(atUs).flatMap(record => {
    if (record.revision < revision) return [record]
    const earlier = chronicle.objectVersions(record.key).findLast(version => version.revision < revision)
    return earlier === undefined ? [] : [earlier]
  })
}

function explained(pod: TracedObject, stored: readonly ObjectRecord[]): { readonly explanation: Explanation; readonly nominated: string } {
  const scheduler = new Scheduler({ random: () => 0 })
  for (const { object } of stored) if (object !== null) tell(scheduler, object)
  const info = podInfo(pod as unknown as Pod)
  return { explanation: explain(info, scheduler.cluster), nominated: scheduler.cluster.nominationOf(info.uid) ?? '' }
}

/** Passes an object to the scheduler in the same way as its informers would. */
const tell = (scheduler: Scheduler, object: TracedObject): void =>
  eventHandlers.find(({ resource }) => resource.kind === object.kind)?.set(scheduler, object as unknown as ApiObject, 0)

// Pending pods ----------------------------------------------------------------------------------------

function waiting(pod: TracedObject, stored: readonly ObjectRecord[]): Account {
  const outline = { boundUs: undefined, node: '', candidates: [], rows: [], others: [] }
  const other = otherScheduler(pod)
  if (other !== undefined) return { ...outline, sentences: [`The pod is waiting for ${other}, which is not the built-in scheduler.`] }
  const { explanation, nominated } = explained(pod, stored)
  const conditions: readonly any[] = pod.status?.conditions ?? []
  const said = conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False')?.message
  const fits = explanation.feasible.length
  const now =
    fits === 0 ? 'The pod does not fit on any node.' : `The pod fits on ${counted(fits, 'node')}, but the scheduler has not decided yet.`
  const room = nominated === '' ? [] : [`The scheduler is preempting pods to make room on ${nominated}.`]
  return {
    ...outline,
    ...pictured(explanation, ''),
    sentences: [now, ...room, ...(said === undefined ? [] : [`The scheduler reported: ${said}`])]
  }
}

// Explaining the chosen node --------------------------------------------------------------------------

function reasonsOf({ feasible, totals, plugins }: Explanation, node: string, nominated: string): string[] {
  const out = plugins.find(({ rejections }) => rejections.has(node))?.rejections.get(node)
  if (out !== undefined)
    return [`${node} was chosen, although the stored objects rule it out (${out.join(', ')}): the scheduler's cache differed at the time.`]
  if (nominated === node) return [`Other pods were preempted on ${node} to make room, so the pod went there without scoring.`]
  if (feasible.length === 1) return [`The pod fit only on ${node}.`]
  const own = totals.get(node) ?? 0
  const rivals = feasible.filter(name => name !== node).map(name => ({ name, total: totals.get(name) as number }))
  const best = rivals.reduce((a, b) => (b.total > a.total ? b : a))
  const equals = rivals.flatMap(({ name, total }) => (total === own ? [name] : []))
  if (best.total < own) return [`${node} won with ${own} points, ${own - best.total} more than ${best.name}.`]
  if (best.total === own) return [`${listed([node, ...equals])} had ${own} points each, so the choice was random.`]
  const why =
    feasible.length >= stopsAtNodes
      ? 'in a cluster of this size the scheduler scores only the first nodes that it finds'
      : "the scheduler's cache differed at the time"
  return [`${node} won with ${own} points, although ${best.name} would have scored ${best.total}: ${why}.`]
}

/**
 * Builds the table of nodes and plugins. The chosen node comes first, then the other feasible nodes by score, then the
 * nodes that were filtered out.
 */
function pictured({ plugins, feasible, totals }: Explanation, chosen: string): Pick<Account, 'candidates' | 'rows' | 'others'> {
  const out = [...new Set(plugins.flatMap(({ rejections }) => [...rejections.keys()]))].sort()
  const fit = [...feasible].sort((a, b) => (totals.get(b) ?? 0) - (totals.get(a) ?? 0) || (a < b ? -1 : 1))
  const order = [...new Set([...(chosen === '' ? [] : [chosen]), ...fit, ...out])]
  const shown = order.slice(0, candidatesMax)
  const isOut = new Set(out)
  const isCompared = feasible.length > 1
  const candidates = shown.map(name => ({
    name,
    isChosen: name === chosen,
    isOut: isOut.has(name),
    total: isCompared ? totals.get(name) : undefined
  }))
  const rows = plugins
    .filter(({ filters, points }) => filters || points.size > 0)
    .map(({ name, filters, rejections, points }) => {
      const cells = shown.map(node => ({
        passes: filters ? !rejections.has(node) : undefined,
        reasons: rejections.get(node) ?? [],
        points: points.get(node)
      }))
      const decides = cells.some(({ passes, points: given }) => passes !== cells[0]?.passes || given !== cells[0]?.points)
      return { name, asks: getOwn(questions, name) ?? '', cells, decides }
    })
  return { candidates, rows, others: othersOf(order.slice(candidatesMax), plugins) }
}

function othersOf(names: readonly string[], plugins: Explanation['plugins']): string[] {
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

export interface Scheduled {
  readonly key: string
  readonly name: string
  /** The time at which the pod was bound, or undefined if it is still pending. */
  readonly boundUs: number | undefined
  readonly node: string
}

const scheduledMax = 50

/** Returns the pods that the user can select. Pending pods come first, followed by the most recently bound ones. */
export function lastScheduled(chronicle: Chronicle, us: number): Scheduled[] {
  const found: Scheduled[] = []
  for (const { key, object } of chronicle.objectRecordsAt(us, 'pods/')) {
    if (object === null || object.status?.phase === 'Succeeded' || object.status?.phase === 'Failed') continue
    const node = nodeOf(object)
    const boundUs = node === '' ? undefined : chronicle.objectVersions(key).find(version => nodeOf(version.object) !== '')?.atUs
    found.push({ key, name: object.metadata.name, boundUs, node })
  }
  return found.sort((a, b) => (b.boundUs ?? Number.POSITIVE_INFINITY) - (a.boundUs ?? Number.POSITIVE_INFINITY) || 0).slice(0, scheduledMax)
}
