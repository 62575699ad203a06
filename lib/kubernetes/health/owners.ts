// Owners: objects with what belongs to them, and which of those is the reason if one is not as asked for.

import type { TracedObject } from '../../runtime/trace/index.js'
import { type Health, healthOf, type Level } from './health.js'

export interface Stored {
  /** Where the store keeps it: `deployments/default/web`. */
  readonly key: string
  /** Null: it is deleted. */
  readonly object: TracedObject | null
  /** Since when it is as it is. */
  readonly atUs: number
}

export interface Item extends Stored {
  readonly object: TracedObject
  health: Health
  owner: Item | undefined
  readonly owned: Item[]
}

export interface Trouble {
  readonly level: Level
  /** Who is the reason: itself, or something that belongs to it. */
  readonly item: Item
}

/** Owners may be anything that was written, even a circle. */
const depthMax = 8

/** What only a warning tells, by its reason: the status of the object is that of one on its way. */
const warnings: ReadonlyMap<unknown, string> = new Map([
  ['FailedMount', 'cannot mount a volume'],
  ['FailedMapVolume', 'cannot map a volume'],
  ['FailedAttachVolume', 'cannot attach a volume'],
  ['FailedCreatePodSandBox', 'gets no sandbox'],
  ['FailedPrepareDynamicResources', 'does not get its devices'],
  ['FailedCreate', 'cannot make its pods']
])

export const itemOf = (key: string, object: TracedObject, atUs: number): Item => ({
  key,
  object,
  health: healthOf(object),
  atUs,
  owner: undefined,
  owned: []
})

/** All that are there but events, by their uids. */
export function itemsOf(all: readonly Stored[]): Map<string, Item> {
  const items = new Map<string, Item>()
  const events: TracedObject[] = []
  for (const { key, object, atUs } of all) {
    if (object?.kind === 'Event') events.push(object)
    else if (object !== null) items.set(object.metadata.uid ?? key, itemOf(key, object, atUs))
  }
  for (const item of items.values()) {
    const owner = items.get(ownerUid(item.object))
    if (owner === undefined || owner === item) continue
    item.owner = owner
    owner.owned.push(item)
  }
  for (const { reason, involvedObject, regarding, message, note } of events) {
    const text = warnings.get(reason)
    const item = text === undefined ? undefined : items.get((involvedObject ?? regarding)?.uid)
    if (text !== undefined && item !== undefined && hasNotBegun(item)) item.health = { level: 'bad', text, reason: message ?? note ?? '' }
  }
  return items
}

/** Once it has, a warning of before is over. */
function hasNotBegun({ object: { kind, metadata, spec, status }, health }: Item): boolean {
  if (health.level !== 'waiting' || metadata.deletionTimestamp !== undefined) return false
  if (kind === 'Job') return spec?.suspend !== true && !status?.active && !status?.succeeded
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  return kind === 'Pod' && status?.phase === 'Pending' && containers.every(({ state }) => state?.waiting !== undefined)
}

function ownerUid({ metadata }: TracedObject): string {
  const owners = metadata.ownerReferences as readonly { readonly uid: string; readonly controller?: boolean }[] | undefined
  if (!Array.isArray(owners)) return ''
  return (owners.find(({ controller }) => controller === true) ?? owners[0])?.uid ?? ''
}

/** The worst of an object and of all that belongs to it; of what is bad the last in the chain: it is the reason of the others. */
export function troubleOf(item: Item, depth = 0): Trouble {
  let worst: Trouble = { level: item.health.level, item }
  if (depth === depthMax) return worst
  for (const part of item.owned) {
    if (isSuperseded(part, item)) continue
    const found = troubleOf(part, depth + 1)
    if (found.level === 'bad') return found
    if (found.level === 'waiting' && worst.level !== 'waiting' && worst.level !== 'bad') worst = found
  }
  return worst
}

const createdOf = ({ object }: Item): string => String(object.metadata.creationTimestamp ?? '')
const replacers = new Set(['ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet'])

/** What failed is kept to be looked at, also after another has taken its place. */
function isSuperseded(part: Item, owner: Item): boolean {
  const { kind } = owner.object
  if (kind === 'CronJob') return part.health.text === 'failed' && owner.owned.some(other => createdOf(other) > createdOf(part))
  return part.object.status?.phase === 'Failed' && (replacers.has(kind) || (kind === 'Job' && owner.health.level === 'over'))
}

/** What runs something, or is there for it. */
const workloadKinds = new Set(['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob', 'ReplicationController', 'Pod'])

/** Nobody owns it but a node, as of a static pod; and it runs pods, or owns what does. */
export const isWorkload = (item: Item): boolean =>
  (item.owner === undefined || item.owner.object.kind === 'Node') && item.object.kind !== 'Node' && runsSomething(item, 0)

function runsSomething({ object, owned }: Item, depth: number): boolean {
  return workloadKinds.has(object.kind) || (depth < depthMax && owned.some(item => runsSomething(item, depth + 1)))
}
