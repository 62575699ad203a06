// Links objects to their owners, and finds the owned object that makes an owner unhealthy.

import type { TracedObject } from '../../runtime/trace/index.js'
import { type Health, type HealthLevel, healthOf } from './object-health.js'

export interface StoredObject {
  /** The key in the store, such as `deployments/default/web`. */
  readonly key: string
  /** Null if the object is deleted. */
  readonly object: TracedObject | null
  /** The time of the object's last change. */
  readonly atUs: number
}

export interface OwnershipNode extends StoredObject {
  readonly object: TracedObject
  health: Health
  owner: OwnershipNode | undefined
  readonly owned: OwnershipNode[]
}

export interface WorstHealth {
  readonly level: HealthLevel
  /** The object that causes this level, which is the object itself or one that it owns. */
  readonly item: OwnershipNode
}

/** The depth is limited because owner references may form a cycle. */
const depthMax = 8

/**
 * Maps the reason of a warning event to a problem that only the event reveals. The object's status looks like normal
 * progress.
 */
const problemsByEventReason: ReadonlyMap<unknown, string> = new Map([
  ['FailedMount', 'cannot mount a volume'],
  ['FailedMapVolume', 'cannot map a volume'],
  ['FailedAttachVolume', 'cannot attach a volume'],
  ['FailedCreatePodSandBox', 'cannot create its sandbox'],
  ['FailedPrepareDynamicResources', 'cannot prepare its devices'],
  ['FailedCreate', 'cannot create its pods']
])

export const createOwnershipNode = (key: string, object: TracedObject, atUs: number): OwnershipNode => ({
  key,
  object,
  health: healthOf(object),
  atUs,
  owner: undefined,
  owned: []
})

/** Returns all existing objects except events, by UID. */
export function buildOwnershipGraph(objects: readonly StoredObject[]): Map<string, OwnershipNode> {
  const items = new Map<string, OwnershipNode>()
  const events: TracedObject[] = []
  for (const { key, object, atUs } of objects) {
    if (object?.kind === 'Event') events.push(object)
    else if (object !== null) items.set(object.metadata.uid ?? key, createOwnershipNode(key, object, atUs))
  }
  for (const item of items.values()) {
    const owner = items.get(ownerUid(item.object))
    if (owner === undefined || owner === item) continue
    item.owner = owner
    owner.owned.push(item)
  }
  for (const { reason, involvedObject, regarding, message, note } of events) {
    const text = problemsByEventReason.get(reason)
    const item = text === undefined ? undefined : items.get((involvedObject ?? regarding)?.uid)
    if (text !== undefined && item !== undefined && hasNotStarted(item))
      item.health = { level: 'bad', text, reason: message ?? note ?? '' }
  }
  return items
}

/** Once an object has started, earlier warnings no longer apply. */
function hasNotStarted({ object: { kind, metadata, spec, status }, health }: OwnershipNode): boolean {
  if (health.level !== 'waiting' || metadata.deletionTimestamp !== undefined) return false
  if (kind === 'Job') return spec?.suspend !== true && !status?.active && !status?.succeeded
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  return kind === 'Pod' && status?.phase === 'Pending' && containers.every(({ state }) => state?.waiting !== undefined)
}

function ownerUid({ metadata }: TracedObject): string {
  const owners = metadata.ownerReferences as
    | readonly { readonly uid: string; readonly controller?: boolean }[]
    | undefined
  if (!Array.isArray(owners)) return ''
  return (owners.find(({ controller }) => controller === true) ?? owners[0])?.uid ?? ''
}

/**
 * Returns the worst health of an object and everything it owns. A bad dependent is reported in preference to its bad
 * owner, because it is the likely cause.
 */
export function worstHealthOf(item: OwnershipNode, depth = 0): WorstHealth {
  let worst: WorstHealth = { level: item.health.level, item }
  if (depth === depthMax) return worst
  for (const dependent of item.owned) {
    if (isSuperseded(dependent, item)) continue
    const found = worstHealthOf(dependent, depth + 1)
    if (found.level === 'bad') return found
    if (found.level === 'waiting' && worst.level !== 'waiting' && worst.level !== 'bad') worst = found
  }
  return worst
}

const createdOf = ({ object }: OwnershipNode): string => String(object.metadata.creationTimestamp ?? '')
const podReplacingKinds = new Set(['ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet'])

/** Returns whether the dependent is a failed pod or Job that has been replaced and is kept only for inspection. */
function isSuperseded(dependent: OwnershipNode, owner: OwnershipNode): boolean {
  const { kind } = owner.object
  if (kind === 'CronJob')
    return dependent.health.text === 'failed' && owner.owned.some(other => createdOf(other) > createdOf(dependent))
  return (
    dependent.object.status?.phase === 'Failed' &&
    (podReplacingKinds.has(kind) || (kind === 'Job' && owner.health.level === 'over'))
  )
}

const workloadKinds = new Set([
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'CronJob',
  'ReplicationController',
  'Pod'
])

/** A workload runs pods, or owns something that does, and has no owner except a Node (as a static pod has). */
export const isWorkload = (item: OwnershipNode): boolean =>
  (item.owner === undefined || item.owner.object.kind === 'Node') && item.object.kind !== 'Node' && runsPods(item, 0)

function runsPods({ object, owned }: OwnershipNode, depth: number): boolean {
  return workloadKinds.has(object.kind) || (depth < depthMax && owned.some(item => runsPods(item, depth + 1)))
}
