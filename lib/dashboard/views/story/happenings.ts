// Extracts notable changes by comparing a record with the previous state. Most records contain none.

import { healthOf } from '../../../kubernetes/health/index.js'
import type {
  ActionRecord,
  ActorRecord,
  NoteRecord,
  ObjectRecord,
  TracedObject,
  TraceRecord,
  VerdictRecord
} from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { hasLeft, saysItLeads } from '../leaders.js'
import { machineOf } from '../naming.js'
import { isOwn, type Remark, remarksOfFacts, remarksOfNote } from './own-actors.js'

export type Happening =
  | ActionRecord
  | VerdictRecord
  | NoteRecord
  | Remark
  | {
      readonly what: 'network'
      readonly atUs: number
      readonly cuts: readonly string[]
      readonly machines: readonly string[]
      /** The addresses of the store's members. */
      readonly stores: readonly string[]
    }
  | ActorHappening
  | { readonly what: 'leads'; readonly atUs: number; readonly address: string; readonly actor: string; readonly term: number }
  /** A store member has lost its leader. `hasLed` is true if the member was the leader itself. */
  | { readonly what: 'orphaned'; readonly atUs: number; readonly address: string; readonly hasLed: boolean }
  /** The store acknowledged a write. */
  | { readonly what: 'wrote'; readonly atUs: number; readonly address: string }
  | { readonly what: 'node'; readonly atUs: number; readonly name: string; readonly isReady: boolean; readonly isNew: boolean }
  | WorkloadHappening
  | PodHappening

export interface ActorHappening {
  readonly what: 'began' | 'died' | 'rose' | 'paused' | 'resumed'
  readonly atUs: number
  readonly address: string
  readonly reason: string
}

/** A pod cannot run (`failing`), or is being evicted from a node that is not ready (`givenUp`). */
export interface PodHappening {
  readonly what: 'failing' | 'givenUp'
  readonly atUs: number
  readonly name: string
  readonly owner: string
  readonly node: string
  readonly reason: string
  /** The message that Kubernetes reported. */
  readonly detail: string
}

/** A change in a top-level workload, such as a Deployment or a standalone pod. */
export interface WorkloadHappening {
  readonly what: 'asked' | 'changed' | 'scaled' | 'deleted' | 'met' | 'lacking'
  readonly atUs: number
  readonly key: string
  readonly kind: string
  readonly name: string
  readonly replicas: number
  readonly ready: number
  /** The desired number of replicas before the change. */
  readonly before: number
}

/**
 * The components whose failures the story reports. Individual controllers and containers are omitted, because they
 * start and stop with these.
 */
const components = new Set([
  'store',
  'apiserver',
  'controller-manager',
  'scheduler',
  'kubelet',
  'kube-proxy',
  'dns',
  'etcd-storage',
  'reconciler'
])
const workloads = new Set(['deployments', 'statefulsets', 'daemonsets', 'replicasets', 'pods', 'jobs'])
const notes = new Set(['log damaged', 'rejoined', 'membership changed', 'cannot begin'])

/** Returns the notable events in a record. The record must already have been added to the cluster history. */
export function happeningsOf(record: TraceRecord, chronicle: Chronicle): Happening[] {
  switch (record.what) {
    case 'deed':
    case 'verdict':
      return [record]
    case 'note':
      if (isOwn(chronicle.actorAt(record.address, record.atUs))) return remarksOfNote(record)
      return notes.has(record.event) ? [record] : []
    case 'network': {
      const actors = chronicle.actorsAt(record.atUs)
      const machines = new Set(actors.map(({ address }) => machineOf(address)))
      const stores = actors.filter(({ actor, reason }) => actor === 'store' && !hasLeft(reason)).map(({ address }) => address)
      machines.delete('root') // The root machine only observes and controls the cluster, and is never partitioned.
      return [{ what: 'network', atUs: record.atUs, cuts: record.cuts, machines: [...machines], stores }]
    }
    case 'actor':
      return ofActor(record, previous(chronicle.actorStates(record.address), record))
    case 'object':
      return ofObject(record, previous(chronicle.objectVersions(record.key), record), chronicle)
    default:
      return []
  }
}

function previous<T>(versions: readonly T[], record: T): T | undefined {
  return versions[versions.lastIndexOf(record) - 1]
}

function ofActor(record: ActorRecord, before: ActorRecord | undefined): Happening[] {
  const { atUs, address, actor, state, reason, facts } = record
  if (!components.has(actor) && !isOwn(record)) return []
  const found: Happening[] = []
  if (before === undefined && !isOwn(record)) found.push({ what: 'began', atUs, address, reason: '' })
  const wasDown = before?.state === 'down'
  if (state === 'down' && !wasDown) found.push({ what: 'died', atUs, address, reason })
  if (state !== 'down' && wasDown) found.push({ what: 'rose', atUs, address, reason: '' })
  if (state === 'paused' && before?.state === 'running') found.push({ what: 'paused', atUs, address, reason: '' })
  if (state === 'running' && before?.state === 'paused') found.push({ what: 'resumed', atUs, address, reason: '' })
  if (isOwn(record)) return [...found, ...remarksOfFacts(record, before)]
  const led = before !== undefined && saysItLeads(before) && before.facts.term === facts.term
  if (saysItLeads(record) && !led) found.push({ what: 'leads', atUs, address, actor, term: Number(facts.term ?? 0) })
  if (actor === 'store' && state === 'running' && facts.leader === '' && (before?.facts.leader ?? '') !== '')
    found.push({ what: 'orphaned', atUs, address, hasLed: before?.facts.role === 'leader' })
  return found
}

function ofObject({ atUs, key, object }: ObjectRecord, version: ObjectRecord | undefined, chronicle: Chronicle): Happening[] {
  const resource = key.slice(0, key.indexOf('/'))
  const before = version?.object ?? undefined
  if (resource === 'minions') return ofNode(atUs, object, before)
  if (!workloads.has(resource)) return []
  const own = isOwned(object ?? before) ? [] : ofWorkload(atUs, key, object, before)
  return resource === 'pods' && object !== null ? [...own, ...ofPod(atUs, object, before, chronicle)] : own
}

function ofNode(atUs: number, node: TracedObject | null, before: TracedObject | undefined): Happening[] {
  if (node === null) return []
  const isReady = isNodeReady(node)
  if (before !== undefined && isNodeReady(before) === isReady) return []
  return [{ what: 'node', atUs, name: node.metadata.name, isReady, isNew: before === undefined }]
}

interface Condition {
  readonly type: string
  readonly status: string
}

export const isNodeReady = (node: TracedObject): boolean =>
  Array.isArray(node.status?.conditions) &&
  node.status.conditions.some(({ type, status }: Condition) => type === 'Ready' && status === 'True')

const ownersOf = (object: TracedObject | undefined): readonly { readonly name: string }[] =>
  Array.isArray(object?.metadata.ownerReferences) ? object.metadata.ownerReferences : []
const isOwned = (object: TracedObject | undefined): boolean => ownersOf(object).length > 0

const replicasOf = ({ kind, spec, status }: TracedObject): number =>
  kind === 'Pod' ? 1 : kind === 'DaemonSet' ? Number(status?.desiredNumberScheduled ?? 0) : Number(spec?.replicas ?? spec?.completions ?? 1)

/** Returns whether the workload runs exactly the desired number of replicas, all at the desired version. */
const isMet = (object: TracedObject): boolean => {
  const { level } = healthOf(object)
  return (level === 'good' || level === 'over') && Number(object.status?.replicas ?? 0) <= replicasOf(object)
}

function ofWorkload(atUs: number, key: string, object: TracedObject | null, before: TracedObject | undefined): Happening[] {
  const now = object ?? before
  if (now === undefined) return []
  const { kind, metadata } = now
  const of = (what: WorkloadHappening['what']): WorkloadHappening => ({
    what,
    atUs,
    key,
    kind,
    name: metadata.name,
    replicas: replicasOf(now),
    ready: readyOf(now),
    before: before === undefined ? 0 : replicasOf(before)
  })
  if (object === null) return [of('deleted')]
  const found: Happening[] = []
  const isNewSpec = before === undefined || (kind !== 'Pod' && before.metadata.generation !== metadata.generation)
  if (before === undefined) found.push(of('asked'))
  else if (kind !== 'Pod' && replicasOf(before) !== replicasOf(object)) found.push(of('scaled'))
  else if (isNewSpec) found.push(of('changed'))
  const wasMet = before !== undefined && !isNewSpec && isMet(before)
  if (isMet(object) && !wasMet) found.push(of('met'))
  const isFewer = before !== undefined && !isNewSpec && readyOf(object) < readyOf(before)
  if (!isMet(object) && (wasMet || isFewer)) found.push(of('lacking'))
  return found
}

const readyOf = ({ status }: TracedObject): number => Number(status?.readyReplicas ?? status?.numberReady ?? 0)

function ofPod(atUs: number, pod: TracedObject, before: TracedObject | undefined, chronicle: Chronicle): Happening[] {
  const { name } = pod.metadata
  const node = String(pod.spec?.nodeName ?? '')
  const owner = ownerOf(pod, chronicle, atUs)
  const isEnding = pod.metadata.deletionTimestamp !== undefined
  if (isEnding && before !== undefined && before.metadata.deletionTimestamp === undefined && node !== '') {
    const host = chronicle.objectAt(`minions/${node}`, atUs)
    return host === undefined || host === null || isNodeReady(host)
      ? []
      : [{ what: 'givenUp', atUs, name, owner, node, reason: '', detail: '' }]
  }
  const health = healthOf(pod)
  if (isEnding || health.level !== 'bad' || (before !== undefined && healthOf(before).level === 'bad')) return []
  return [{ what: 'failing', atUs, name, owner, node, reason: health.text, detail: health.reason }]
}

/**
 * Returns the name of the pod's owner. For a ReplicaSet's pod this is the Deployment, if there is one. For a standalone
 * pod it is the pod's own name.
 */
function ownerOf(pod: TracedObject, chronicle: Chronicle, us: number): string {
  const [owner] = ownersOf(pod)
  if (owner === undefined) return pod.metadata.name
  const set = chronicle.objectAt(`replicasets/${pod.metadata.namespace}/${owner.name}`, us) ?? undefined
  return ownersOf(set)[0]?.name ?? owner.name
}
