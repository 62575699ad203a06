// Reads the important changes and their causes from a cluster's trace. Names, numbers and addresses that chance decides
// are replaced, so that the results of two runs can be compared.

import { importantAspects } from '../../../lib/observability/history/why/importance.js'
import {
  componentsInTrace,
  History,
  isWrite,
  type Change as RecordedChange,
  type Step,
  stepsLeadingTo
} from '../../../lib/observability/history/why/index.js'
import type { TraceRecord } from '../../../lib/runtime/trace/index.js'
import type { Change, Result } from './compare.js'

export interface Observation {
  readonly records: readonly TraceRecord[]
  /** Both times are on the cluster's clock. */
  readonly fromMs: number
  readonly toMs: number
  /** The node of each pod that existed before the fault. */
  readonly nodeOfPod: Readonly<Record<string, string>>
}

type Normalise = (text: string) => string

const podName = /\bweb-[a-z0-9]{6,10}-[a-z0-9]{5}\b/g
const watchedObject = /^(Node\/|Pod\/|(Deployment|ReplicaSet)\.apps\/|Lease[^/]*\/kube-system\/kube-|store)/
const component = /\/(store|apiserver|scheduler|controller-manager|kubelet|kube-proxy|containers|dns)$/

export function resultOf(observation: Observation): Result {
  const { records, fromMs, toMs } = observation
  // A request that fails after the run has ended must not explain a change within it.
  const recorded = records.filter(record => record.what === 'history')
  const history = new History(recorded.filter(({ clusterMs }) => clusterMs <= toMs))
  const components = componentsInTrace(records.filter(record => record.what === 'actor'))
  const normalise = createNormaliser(history, observation)
  const changes: Change[] = []
  for (const object of history.objects()) {
    if (!watchedObject.test(object)) continue
    for (const change of history.changesOf(object)) {
      const steps = stepsLeadingTo(history, [change], components).filter(({ timeMs }) => timeMs >= fromMs)
      const causes = [...new Set(steps.flatMap(causesIn).map(normalise))].sort()
      for (const what of describe(history, change)) changes.push({ what, atMs: change.clusterMs, causes })
    }
  }
  return {
    endMs: toMs - fromMs,
    changes: [...changes, ...endpointChanges(history, records), ...exits(records)]
      .filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
      .map(({ what, atMs, causes }) => ({ what: normalise(what), atMs: Math.round(atMs - fromMs), causes }))
      .sort((a, b) => a.atMs - b.atMs)
  }
}

function createNormaliser(history: History, { nodeOfPod }: Observation): Normalise {
  const roles = new Map(Object.entries(nodeOfPod).map(([pod, node]) => [pod, `web@${node}`]))
  const newPods = [...history.objects()].flatMap(object => object.match(podName) ?? []).filter(pod => !roles.has(pod))
  for (const [index, pod] of [...new Set(newPods)].entries()) roles.set(pod, `web@new-${index + 1}`)
  return text =>
    text
      .replace(podName, pod => roles.get(pod) ?? 'web@unknown')
      .replace(/\bweb-[a-z0-9]{6,10}\b/g, 'web')
      .replace(/\b[0-9a-f]{8}-[0-9a-f-]{27}\b/g, 'UID')
      .replace(/\b\d+\.\d+\.\d+\.\d+(:\d+)?/g, 'ADDRESS')
      // Either follower can win an election, and a client can use either API server.
      .replace(/control-[01]\/store/g, 'a former follower')
      .replace(/(?<!exit of )control-\d\/apiserver/g, 'an API server')
      .replace(/(scheduler|controller-manager)_\w+/g, '$1')
      .replace(/(?<![\w=.-])\d+(\.\d+)?( ?(ms|s|min)\b)?/g, 'N')
      .replace(/\bN pods\b/g, 'N pod')
}

function causesIn({ fault, reason, gap }: Step): string[] {
  const causes: string[] = []
  // The number in an ID also counts the faults that placed the leaders.
  if (fault !== undefined) causes.push(`fault ${fault.replace(/-\d+$/, '')}`)
  if (reason !== undefined) causes.push(`because ${reason}`)
  // Chance decides which changes a controller handles together.
  if (gap !== undefined && !gap.includes('several changes at once')) causes.push(`gap: ${gap}`)
  return causes
}

/** A write counts once for each important aspect, because chance decides which of them share a write. */
function describe(history: History, change: RecordedChange): string[] {
  const object = change.entry.object.replace(/^(\w+)[^/]*\/[^/]*\//, '$1 ')
  if (!isWrite(change)) return [`${change.address} ${change.entry.action.replace('{}', object)}`]
  const { state = {} } = change.entry
  return importantAspects(history, change).map(aspect =>
    state[aspect] === undefined ? `${object} ${aspect}` : `${object} ${aspect}=${state[aspect]}`
  )
}

/** The history has no contents of objects, so the endpoints come from the objects in the trace. */
function endpointChanges(history: History, records: readonly TraceRecord[]): Change[] {
  const changes: Change[] = []
  const readyBySlice = new Map<string, string[]>()
  for (const record of records) {
    if (record.what !== 'object' || !record.key.startsWith('endpointslices/default/')) continue
    const before = readyBySlice.get(record.key) ?? []
    const after: string[] = ((record.object as any)?.endpoints ?? [])
      .filter(({ conditions }) => conditions.ready)
      .map(({ targetRef, addresses }) => targetRef?.name ?? addresses[0])
    readyBySlice.set(record.key, after)
    const atMs = history.write(record.revision)?.clusterMs ?? clusterMsAt(records, record.atUs)
    for (const name of before)
      if (!after.includes(name)) changes.push({ what: `endpoint ${name} is not ready`, atMs, causes: [] })
    for (const name of after)
      if (!before.includes(name)) changes.push({ what: `endpoint ${name} is ready`, atMs, causes: [] })
  }
  return changes
}

function exits(records: readonly TraceRecord[]): Change[] {
  const changes: Change[] = []
  const states = new Map<string, string>()
  for (const record of records) {
    if (record.what !== 'actor' || !component.test(record.address)) continue
    const { address, state, atUs } = record
    if (state === 'down' && states.get(address) !== 'down')
      changes.push({ what: `exit of ${address}`, atMs: clusterMsAt(records, atUs), causes: [] })
    states.set(address, state)
  }
  return changes
}

/** Converts a time of the trace, by the last record before it that has both times. */
function clusterMsAt(records: readonly TraceRecord[], atUs: number): number {
  let anchor = { atUs: 0, clusterMs: 0 }
  for (const record of records) {
    if (record.what !== 'clock' && record.what !== 'history') continue
    if (record.atUs <= atUs && record.atUs > anchor.atUs) anchor = record
  }
  return anchor.clusterMs + (atUs - anchor.atUs) / 1000
}
