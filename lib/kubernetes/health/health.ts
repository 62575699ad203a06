// Describes whether an object has reached its desired state. Its conditions take precedence over what its other fields suggest.

import type { TracedObject } from '../../runtime/trace/index.js'
import { findCondition, isBeingDeleted } from '../object/index.js'

/** `bad` will not recover by itself, `waiting` is in progress, and `over` has finished. */
export type Level = 'bad' | 'waiting' | 'good' | 'over'

export interface Health {
  readonly level: Level
  /** A short summary, such as `2 of 3 ready`. */
  readonly text: string
  /** The reason that Kubernetes reports, which is often empty. */
  readonly reason: string
}

interface Condition {
  readonly type: string
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason?: string
  readonly message?: string
}

const health = (level: Level, text: string, reason = ''): Health => ({ level, text, reason })
const known = new WeakMap<TracedObject, Health>() // Caching by identity is safe because traced objects are immutable.

export function healthOf(object: TracedObject): Health {
  let found = known.get(object)
  if (found === undefined) {
    found = isBeingDeleted(object) ? ending(object) : ofKind(object)
    known.set(object, found)
  }
  return found
}

const followers = new Set(['Deployment', 'ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet'])

function ofKind(object: TracedObject): Health {
  const { kind, metadata, status } = object
  const found = ((Object.hasOwn(byKind, kind) && byKind[kind]) || anything)(object)
  const isUnseen = followers.has(kind) && Number(status?.observedGeneration ?? 0) < Number(metadata.generation ?? 0)
  return isUnseen && found.level !== 'bad' ? health('waiting', 'not yet observed by its controller') : found
}

function ending({ metadata }: TracedObject): Health {
  const finalizers = (metadata.finalizers as readonly string[] | undefined) ?? []
  return health('waiting', 'terminating', finalizers.length === 0 ? '' : `waiting for ${finalizers.join(', ')}`)
}

const conditionsOf = ({ status }: TracedObject): readonly Condition[] => (Array.isArray(status?.conditions) ? status.conditions : [])
const condition = (object: TracedObject, type: string): Condition | undefined =>
  findCondition(conditionsOf(object) as never, type) as Condition | undefined
const said = (found: Condition | undefined): string => found?.message || found?.reason || ''

const byKind: Readonly<Record<string, (object: TracedObject) => Health>> = {
  Pod: podHealth,
  Node: nodeHealth,
  Deployment: object => deploymentHealth(object),
  ReplicaSet: object => replicasHealth(object, object.status?.readyReplicas),
  ReplicationController: object => replicasHealth(object, object.status?.readyReplicas),
  StatefulSet: object => replicasHealth(object, object.status?.readyReplicas),
  DaemonSet: ({ status }) => counted(status?.desiredNumberScheduled ?? 0, status?.numberReady),
  Job: jobHealth,
  PersistentVolumeClaim: ({ status }) =>
    status?.phase === 'Bound' ? health('good', 'bound') : health(status?.phase === 'Lost' ? 'bad' : 'waiting', 'waiting for a volume')
}

// Pods ------------------------------------------------------------------------------------------------

interface ContainerStatus {
  readonly name: string
  readonly ready?: boolean
  readonly restartCount?: number
  readonly state?: {
    readonly running?: object
    readonly waiting?: { readonly reason?: string; readonly message?: string }
    readonly terminated?: { readonly exitCode: number; readonly reason?: string; readonly message?: string }
  }
}

const usualReasons = new Set(['ContainerCreating', 'PodInitializing', ''])

const containersOf = ({ status }: TracedObject): readonly ContainerStatus[] => [
  ...(status?.initContainerStatuses ?? []),
  ...(status?.containerStatuses ?? [])
]

function podHealth(pod: TracedObject): Health {
  const { spec, status } = pod
  if (status?.phase === 'Succeeded') return health('over', 'finished')
  if (status?.phase === 'Failed') return health('bad', status.reason ?? 'failed', status.message ?? failures(pod))
  for (const container of containersOf(pod)) {
    const own = containerHealth(container)
    if (own.level === 'bad') return own
  }
  const scheduled = condition(pod, 'PodScheduled')
  if (scheduled?.status === 'False')
    return health(scheduled.reason === 'SchedulingGated' ? 'waiting' : 'bad', 'has no node', said(scheduled))
  if ((spec?.nodeName ?? '') === '') return health('waiting', 'waiting for a node')
  const ready = condition(pod, 'Ready')
  if (ready?.status === 'True') return health('good', 'ready')
  if (status?.phase === 'Running') return health('waiting', 'running, not ready', said(ready))
  return health('waiting', `starting on ${spec.nodeName}`)
}

const failures = (pod: TracedObject): string =>
  containersOf(pod)
    .flatMap(({ name, state }) => (state?.terminated?.exitCode ? [`${name} exited with ${state.terminated.exitCode}`] : []))
    .join(', ')

export function containerHealth({ ready = false, state = {} }: ContainerStatus): Health {
  const { running, waiting, terminated } = state
  if (terminated !== undefined) {
    const { exitCode, reason = '', message = '' } = terminated
    return exitCode === 0 ? health('over', 'finished') : health('bad', `exited with ${exitCode}`, message || reason)
  }
  if (running !== undefined) return ready ? health('good', 'running') : health('waiting', 'running, not ready')
  const { reason = '', message = '' } = waiting ?? {}
  return usualReasons.has(reason) ? health('waiting', 'being created') : health('bad', reason, message)
}

// Workloads -------------------------------------------------------------------------------------------

function counted(asked: number, ready = 0): Health {
  if (asked === 0) return health('over', 'scaled to zero')
  return ready >= asked ? health('good', `${ready} ready`) : health('waiting', `${ready} of ${asked} ready`)
}

function replicasHealth(object: TracedObject, ready: number | undefined): Health {
  const failure = condition(object, 'ReplicaFailure')
  if (failure?.status === 'True') return health('bad', 'cannot create its pods', said(failure))
  return counted(object.spec?.replicas ?? 1, ready)
}

function deploymentHealth(object: TracedObject): Health {
  const { spec, status } = object
  const progressing = condition(object, 'Progressing')
  if (progressing?.status === 'False') return health('bad', 'is not progressing', said(progressing))
  const plain = replicasHealth(object, status?.readyReplicas)
  if (plain.level === 'bad') return plain
  const asked = spec?.replicas ?? 1
  const updated = status?.updatedReplicas ?? 0
  const isRolling = updated < asked || (status?.replicas ?? 0) > updated
  return isRolling && asked > 0
    ? health('waiting', `rolling out: ${updated} of ${asked} updated, ${status?.readyReplicas ?? 0} ready`)
    : plain
}

function jobHealth(job: TracedObject): Health {
  const failed = condition(job, 'Failed')
  if (failed?.status === 'True') return health('bad', 'failed', said(failed))
  const { succeeded = 0 } = job.status ?? {}
  if (condition(job, 'Complete')?.status === 'True') return health('over', 'finished')
  return health('waiting', `${succeeded} of ${job.spec?.completions ?? 1} finished`)
}

// Nodes and other kinds ---------------------------------------------------------------------------------

function nodeHealth(node: TracedObject): Health {
  const ready = condition(node, 'Ready')
  if (ready === undefined) return health('waiting', 'has not reported yet')
  if (ready.status !== 'True') return health('bad', ready.status === 'Unknown' ? 'stopped reporting' : 'is not ready', said(ready))
  const pressures = conditionsOf(node).filter(({ type, status }) => status === 'True' && /Pressure$|^NetworkUnavailable$/.test(type))
  if (pressures.length > 0) return health('bad', pressures.map(({ type }) => type).join(', '), pressures.map(said).join('; '))
  return node.spec?.unschedulable === true ? health('waiting', 'ready, cordoned') : health('good', 'ready')
}

/** For any other kind, including custom resources, uses the conditions that most controllers set. */
function anything(object: TracedObject): Health {
  for (const type of ['Ready', 'Available', 'Synced', 'Established']) {
    const found = condition(object, type)
    if (found === undefined) continue
    return found.status === 'True' ? health('good', type.toLowerCase()) : health('waiting', `not ${type.toLowerCase()}`, said(found))
  }
  return health('good', '')
}
