// Extracts notable changes by comparing a record with the previous state. Most records contain none.

import { claimsLeadership, healthOf } from '../../../kubernetes/health/index.js'
import type {
  ActionRecord,
  ActorRecord,
  NoteRecord,
  ObjectRecord,
  TracedObject,
  TraceRecord,
  VerdictRecord
} from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { isRemovalReason } from './leaders.js'
import { isUserActor, reportsFromFacts, reportsFromLog, type UserActorReport } from './user-actor-sentences.js'
import { machineOf } from './wording.js'

export type StoryEvent =
  | ActionRecord
  | VerdictRecord
  | NoteRecord
  | UserActorReport
  | {
      readonly what: 'network'
      readonly atUs: number
      readonly cuts: readonly string[]
      readonly machines: readonly string[]
      /** The addresses of the store's members. */
      readonly stores: readonly string[]
    }
  | ActorStoryEvent
  | {
      readonly what: 'leads'
      readonly atUs: number
      readonly address: string
      readonly actor: string
      readonly term: number
    }
  /** A leader has stepped down or exited. `reason` says why it exited. */
  | {
      readonly what: 'deposed'
      readonly atUs: number
      readonly address: string
      readonly hasExited: boolean
      readonly reason: string
    }
  | LeaseStoryEvent
  /** A store member has lost its leader. `wasLeader` is true if the member was the leader itself. */
  | { readonly what: 'orphaned'; readonly atUs: number; readonly address: string; readonly wasLeader: boolean }
  /** The store acknowledged a write. */
  | { readonly what: 'wrote'; readonly atUs: number; readonly address: string }
  | NodeStoryEvent
  | WorkloadStoryEvent
  | PodStoryEvent

export interface ActorStoryEvent {
  readonly what: 'began' | 'died' | 'rose' | 'paused' | 'resumed'
  readonly atUs: number
  readonly address: string
  readonly reason: string
}

/** An event that one write to an object shows. */
interface WriteEvent {
  readonly atUs: number
  readonly revision: number
}

export interface NodeStoryEvent extends WriteEvent {
  readonly what: 'node'
  readonly name: string
  readonly isReady: boolean
  readonly isNew: boolean
}

/** A Lease has changed its holder. An empty holder means that it is free or deleted. */
export interface LeaseStoryEvent extends WriteEvent {
  readonly what: 'lease'
  readonly key: string
  readonly previousHolder: string
  readonly holder: string
}

/** A pod cannot run (`failing`), or is being evicted from a node that is not ready (`givenUp`). */
export interface PodStoryEvent extends WriteEvent {
  readonly what: 'failing' | 'givenUp'
  readonly namespace: string
  readonly name: string
  readonly owner: string
  readonly node: string
  readonly reason: string
  /** The message that Kubernetes reported. */
  readonly detail: string
}

/** A change in a top-level workload, such as a Deployment or a standalone pod. */
export interface WorkloadStoryEvent extends WriteEvent {
  readonly what: 'asked' | 'changed' | 'scaled' | 'deleted' | 'met' | 'lacking'
  readonly key: string
  readonly kind: string
  readonly name: string
  readonly replicas: number
  readonly ready: number
  /** The desired number of replicas before the change. */
  readonly previousReplicas: number
}

/**
 * The components whose failures the story reports. Individual controllers and containers are omitted, because they
 * start and stop with these.
 */
const reportedComponents = new Set([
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
const workloadResources = new Set(['deployments', 'statefulsets', 'daemonsets', 'replicasets', 'pods', 'jobs'])
const reportedLogEvents = new Set(['log damaged', 'rejoined', 'membership changed', 'cannot begin'])

/** Returns the notable events in a record. The record must already have been added to the cluster history. */
export function extractStoryEvents(record: TraceRecord, history: ClusterHistory): StoryEvent[] {
  switch (record.what) {
    case 'deed':
    case 'verdict':
      return [record]
    case 'note':
      if (isUserActor(history.actorAt(record.address, record.atUs))) return reportsFromLog(record)
      return reportedLogEvents.has(record.event) ? [record] : []
    case 'network': {
      const actors = history.actorsAt(record.atUs)
      const machines = new Set(actors.map(({ address }) => machineOf(address)))
      const stores = actors
        .filter(({ actor, reason }) => actor === 'store' && !isRemovalReason(reason))
        .map(({ address }) => address)
      machines.delete('root') // The root machine only observes and controls the cluster, and is never partitioned.
      return [{ what: 'network', atUs: record.atUs, cuts: record.cuts, machines: [...machines], stores }]
    }
    case 'actor':
      return actorEvents(record, previousVersion(history.actorStates(record.address), record))
    case 'object':
      return objectEvents(record, previousVersion(history.objectVersions(record.key), record), history)
    default:
      return []
  }
}

function previousVersion<T>(versions: readonly T[], record: T): T | undefined {
  return versions[versions.lastIndexOf(record) - 1]
}

function actorEvents(record: ActorRecord, before: ActorRecord | undefined): StoryEvent[] {
  const { atUs, address, actor, state, reason, facts } = record
  if (!reportedComponents.has(actor) && !isUserActor(record)) return []
  const events: StoryEvent[] = []
  if (before === undefined && !isUserActor(record)) events.push({ what: 'began', atUs, address, reason: '' })
  const wasDown = before?.state === 'down'
  if (state === 'down' && !wasDown) events.push({ what: 'died', atUs, address, reason })
  if (state !== 'down' && wasDown) events.push({ what: 'rose', atUs, address, reason: '' })
  if (state === 'paused' && before?.state === 'running') events.push({ what: 'paused', atUs, address, reason: '' })
  if (state === 'running' && before?.state === 'paused') events.push({ what: 'resumed', atUs, address, reason: '' })
  if (isUserActor(record)) return [...events, ...reportsFromFacts(record, before)]
  const wasLeader = before !== undefined && claimsLeadership(before) && before.facts.term === facts.term
  if (claimsLeadership(record) && !wasLeader)
    events.push({ what: 'leads', atUs, address, actor, term: Number(facts.term ?? 0) })
  if (actor === 'store' && state === 'running' && facts.leader === '' && (before?.facts.leader ?? '') !== '')
    events.push({ what: 'orphaned', atUs, address, wasLeader: before?.facts.role === 'leader' })
  else if (before !== undefined && claimsLeadership(before) && !claimsLeadership(record))
    events.push({ what: 'deposed', atUs, address, hasExited: state === 'down', reason })
  return events
}

function objectEvents(record: ObjectRecord, version: ObjectRecord | undefined, history: ClusterHistory): StoryEvent[] {
  const { key, object } = record
  const resource = key.slice(0, key.indexOf('/'))
  const before = version?.object ?? undefined
  if (resource === 'minions') return nodeEvents(record, before)
  if (resource === 'leases') return leaseEvents(record, before, history)
  if (!workloadResources.has(resource)) return []
  const topLevelEvents = isOwned(object ?? before) ? [] : workloadEvents(record, before)
  return resource === 'pods' && object !== null
    ? [...topLevelEvents, ...podEvents(record, object, before, history)]
    : topLevelEvents
}

const holderOf = (lease: TracedObject | null): string => String(lease?.spec?.holderIdentity ?? '')

/** Nodes and API servers use Leases as heartbeats. Nobody competes for those. */
const isHeartbeat = ({ metadata }: TracedObject): boolean =>
  metadata.namespace === 'kube-node-lease' || Object.hasOwn(metadata.labels ?? {}, 'apiserver.kubernetes.io/identity')

function leaseEvents(record: ObjectRecord, before: TracedObject | undefined, history: ClusterHistory): StoryEvent[] {
  if (before === undefined || isHeartbeat(before)) return []
  const { atUs, revision, key, object } = record
  const previousHolder = holderOf(before)
  const holder = holderOf(object)
  if (holder === previousHolder) return []
  // The cluster's own candidates publish whether they lead, which also shows a loss while the Lease cannot be written.
  const [address = ''] = (previousHolder || holder).split('_')
  if (history.actorAt(address, atUs)?.facts.leader !== undefined) return []
  return [{ what: 'lease', atUs, revision, key, previousHolder, holder }]
}

function nodeEvents({ atUs, revision, object: node }: ObjectRecord, before: TracedObject | undefined): StoryEvent[] {
  if (node === null) return []
  const isReady = isNodeReady(node)
  if (before !== undefined && isNodeReady(before) === isReady) return []
  return [{ what: 'node', atUs, revision, name: node.metadata.name, isReady, isNew: before === undefined }]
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
  kind === 'Pod'
    ? 1
    : kind === 'DaemonSet'
      ? Number(status?.desiredNumberScheduled ?? 0)
      : Number(spec?.replicas ?? spec?.completions ?? 1)

/** Returns whether the workload is healthy or has finished, and has no more replicas than desired. */
const isAtDesiredState = (object: TracedObject): boolean => {
  const { level } = healthOf(object)
  return (level === 'good' || level === 'over') && Number(object.status?.replicas ?? 0) <= replicasOf(object)
}

function workloadEvents({ atUs, revision, key, object }: ObjectRecord, before: TracedObject | undefined): StoryEvent[] {
  const now = object ?? before
  if (now === undefined) return []
  const { kind, metadata } = now
  const createEvent = (what: WorkloadStoryEvent['what']): WorkloadStoryEvent => ({
    what,
    atUs,
    revision,
    key,
    kind,
    name: metadata.name,
    replicas: replicasOf(now),
    ready: readyReplicasOf(now),
    previousReplicas: before === undefined ? 0 : replicasOf(before)
  })
  if (object === null) return [createEvent('deleted')]
  const events: StoryEvent[] = []
  const isNewSpec = before === undefined || (kind !== 'Pod' && before.metadata.generation !== metadata.generation)
  if (before === undefined) events.push(createEvent('asked'))
  else if (kind !== 'Pod' && replicasOf(before) !== replicasOf(object)) events.push(createEvent('scaled'))
  else if (isNewSpec) events.push(createEvent('changed'))
  const wasAtDesiredState = before !== undefined && !isNewSpec && isAtDesiredState(before)
  if (isAtDesiredState(object) && !wasAtDesiredState) events.push(createEvent('met'))
  const hasFewerReady = before !== undefined && !isNewSpec && readyReplicasOf(object) < readyReplicasOf(before)
  if (!isAtDesiredState(object) && (wasAtDesiredState || hasFewerReady)) events.push(createEvent('lacking'))
  return events
}

const readyReplicasOf = ({ status }: TracedObject): number => Number(status?.readyReplicas ?? status?.numberReady ?? 0)

function podEvents(
  { atUs, revision }: WriteEvent,
  pod: TracedObject,
  before: TracedObject | undefined,
  history: ClusterHistory
): StoryEvent[] {
  const { name, namespace = '' } = pod.metadata
  const node = String(pod.spec?.nodeName ?? '')
  const owner = topLevelOwnerOf(pod, history, atUs)
  const isTerminating = pod.metadata.deletionTimestamp !== undefined
  if (isTerminating && before !== undefined && before.metadata.deletionTimestamp === undefined && node !== '') {
    const host = history.objectAt(`minions/${node}`, atUs)
    return host === undefined || host === null || isNodeReady(host)
      ? []
      : [{ what: 'givenUp', atUs, revision, namespace, name, owner, node, reason: '', detail: '' }]
  }
  const health = healthOf(pod)
  if (isTerminating || health.level !== 'bad' || (before !== undefined && healthOf(before).level === 'bad')) return []
  return [{ what: 'failing', atUs, revision, namespace, name, owner, node, reason: health.text, detail: health.reason }]
}

/**
 * Returns the name of the pod's owner. For a ReplicaSet's pod this is the Deployment, if there is one. For a standalone
 * pod it is the pod's own name.
 */
function topLevelOwnerOf(pod: TracedObject, history: ClusterHistory, us: number): string {
  const [owner] = ownersOf(pod)
  if (owner === undefined) return pod.metadata.name
  const replicaSet = history.objectAt(`replicasets/${pod.metadata.namespace}/${owner.name}`, us) ?? undefined
  return ownersOf(replicaSet)[0]?.name ?? owner.name
}
