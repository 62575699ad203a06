// Describes whether an object has reached its desired state. Its conditions take precedence over what its other fields
// suggest.

import type { TracedObject } from '../../runtime/trace/index.js'
import { findCondition, isBeingDeleted } from '../object/index.js'

/** `bad` will not recover by itself, `waiting` is in progress, and `over` has finished. */
export type HealthLevel = 'bad' | 'waiting' | 'good' | 'over'

export interface Health {
  readonly level: HealthLevel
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

const health = (level: HealthLevel, text: string, reason = ''): Health => ({ level, text, reason })
const cache = new WeakMap<TracedObject, Health>() // Caching by identity is safe because traced objects are immutable.

export function healthOf(object: TracedObject): Health {
  return cache.getOrInsertComputed(object, () =>
    isBeingDeleted(object) ? terminatingHealth(object) : healthByKind(object)
  )
}

const kindsWithObservedGeneration = new Set([
  'Deployment',
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet',
  'DaemonSet'
])

function healthByKind(object: TracedObject): Health {
  const { kind, metadata, status } = object
  const found = ((Object.hasOwn(checksByKind, kind) && checksByKind[kind]) || genericHealth)(object)
  const isUnobserved =
    kindsWithObservedGeneration.has(kind) && Number(status?.observedGeneration ?? 0) < Number(metadata.generation ?? 0)
  return isUnobserved && found.level !== 'bad' ? health('waiting', 'not yet observed by its controller') : found
}

function terminatingHealth({ metadata }: TracedObject): Health {
  const finalizers = (metadata.finalizers as readonly string[] | undefined) ?? []
  return health('waiting', 'terminating', finalizers.length === 0 ? '' : `waiting for ${finalizers.join(', ')}`)
}

const conditionsOf = ({ status }: TracedObject): readonly Condition[] =>
  Array.isArray(status?.conditions) ? status.conditions : []
const condition = (object: TracedObject, type: string): Condition | undefined =>
  findCondition(conditionsOf(object) as never, type) as Condition | undefined
const messageOf = (found: Condition | undefined): string => found?.message || found?.reason || ''

const checksByKind: Readonly<Record<string, (object: TracedObject) => Health>> = {
  Pod: podHealth,
  Node: nodeHealth,
  Deployment: object => deploymentHealth(object),
  ReplicaSet: object => replicasHealth(object, object.status?.readyReplicas),
  ReplicationController: object => replicasHealth(object, object.status?.readyReplicas),
  StatefulSet: object => replicasHealth(object, object.status?.readyReplicas),
  DaemonSet: ({ status }) => readyCountHealth(status?.desiredNumberScheduled ?? 0, status?.numberReady),
  Job: jobHealth,
  PersistentVolumeClaim: ({ status }) =>
    status?.phase === 'Bound'
      ? health('good', 'bound')
      : health(status?.phase === 'Lost' ? 'bad' : 'waiting', 'waiting for a volume')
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

const startupReasons = new Set(['ContainerCreating', 'PodInitializing', ''])

const containersOf = ({ status }: TracedObject): readonly ContainerStatus[] => [
  ...(status?.initContainerStatuses ?? []),
  ...(status?.containerStatuses ?? [])
]

function podHealth(pod: TracedObject): Health {
  const { spec, status } = pod
  if (status?.phase === 'Succeeded') return health('over', 'finished')
  if (status?.phase === 'Failed')
    return health('bad', status.reason ?? 'failed', status.message ?? describeFailedContainers(pod))
  for (const container of containersOf(pod)) {
    const result = containerHealth(container)
    if (result.level === 'bad') return result
  }
  const scheduled = condition(pod, 'PodScheduled')
  if (scheduled?.status === 'False')
    return health(scheduled.reason === 'SchedulingGated' ? 'waiting' : 'bad', 'has no node', messageOf(scheduled))
  if ((spec?.nodeName ?? '') === '') return health('waiting', 'waiting for a node')
  const ready = condition(pod, 'Ready')
  if (ready?.status === 'True') return health('good', 'ready')
  if (status?.phase === 'Running') return health('waiting', 'running, not ready', messageOf(ready))
  return health('waiting', `starting on ${spec.nodeName}`)
}

const describeFailedContainers = (pod: TracedObject): string =>
  containersOf(pod)
    .flatMap(({ name, state }) =>
      state?.terminated?.exitCode ? [`${name} exited with ${state.terminated.exitCode}`] : []
    )
    .join(', ')

export function containerHealth({ ready = false, state = {} }: ContainerStatus): Health {
  const { running, waiting, terminated } = state
  if (terminated !== undefined) {
    const { exitCode, reason = '', message = '' } = terminated
    return exitCode === 0 ? health('over', 'finished') : health('bad', `exited with ${exitCode}`, message || reason)
  }
  if (running !== undefined) return ready ? health('good', 'running') : health('waiting', 'running, not ready')
  const { reason = '', message = '' } = waiting ?? {}
  return startupReasons.has(reason) ? health('waiting', 'being created') : health('bad', reason, message)
}

// Workloads -------------------------------------------------------------------------------------------

function readyCountHealth(desired: number, ready = 0): Health {
  if (desired === 0) return health('over', 'scaled to zero')
  return ready >= desired ? health('good', `${ready} ready`) : health('waiting', `${ready} of ${desired} ready`)
}

function replicasHealth(object: TracedObject, ready: number | undefined): Health {
  const failure = condition(object, 'ReplicaFailure')
  if (failure?.status === 'True') return health('bad', 'cannot create its pods', messageOf(failure))
  return readyCountHealth(object.spec?.replicas ?? 1, ready)
}

function deploymentHealth(object: TracedObject): Health {
  const { spec, status } = object
  const progressing = condition(object, 'Progressing')
  if (progressing?.status === 'False') return health('bad', 'is not progressing', messageOf(progressing))
  const replicaHealth = replicasHealth(object, status?.readyReplicas)
  if (replicaHealth.level === 'bad') return replicaHealth
  const desired = spec?.replicas ?? 1
  const updated = status?.updatedReplicas ?? 0
  const isRolling = updated < desired || (status?.replicas ?? 0) > updated
  return isRolling && desired > 0
    ? health('waiting', `rolling out: ${updated} of ${desired} updated, ${status?.readyReplicas ?? 0} ready`)
    : replicaHealth
}

function jobHealth(job: TracedObject): Health {
  const failed = condition(job, 'Failed')
  if (failed?.status === 'True') return health('bad', 'failed', messageOf(failed))
  const { succeeded = 0 } = job.status ?? {}
  if (condition(job, 'Complete')?.status === 'True') return health('over', 'finished')
  return health('waiting', `${succeeded} of ${job.spec?.completions ?? 1} finished`)
}

// Nodes and other kinds ---------------------------------------------------------------------------------

function nodeHealth(node: TracedObject): Health {
  const ready = condition(node, 'Ready')
  if (ready === undefined) return health('waiting', 'has not reported yet')
  if (ready.status !== 'True')
    return health('bad', ready.status === 'Unknown' ? 'stopped reporting' : 'is not ready', messageOf(ready))
  const pressures = conditionsOf(node).filter(
    ({ type, status }) => status === 'True' && /Pressure$|^NetworkUnavailable$/.test(type)
  )
  if (pressures.length > 0)
    return health('bad', pressures.map(({ type }) => type).join(', '), pressures.map(messageOf).join('; '))
  return node.spec?.unschedulable === true ? health('waiting', 'ready, cordoned') : health('good', 'ready')
}

/** For any other kind, including custom resources, uses the conditions that most controllers set. */
const healthConditions = ['Ready', 'Available', 'Synced', 'Established']

/** An object for which this is false counts as healthy whatever happens, until it is deleted. */
export const hasHealth = (object: TracedObject): boolean =>
  Object.hasOwn(checksByKind, object.kind) || healthConditions.some(type => condition(object, type) !== undefined)

function genericHealth(object: TracedObject): Health {
  for (const type of healthConditions) {
    const found = condition(object, type)
    if (found === undefined) continue
    return found.status === 'True'
      ? health('good', type.toLowerCase())
      : health('waiting', `not ${type.toLowerCase()}`, messageOf(found))
  }
  return health('good', '')
}
