// The code that all TypeScript test operators share: caches, a work queue and writes to child objects. It has no
// planted bugs.

import { setTimeout as sleep } from 'node:timers/promises'
import { ignoreNotFound, type List, pathOf, type Resource, requestJson, type StoredObject, watch } from './api.js'

export type Database = StoredObject<{
  readonly replicas: number
  readonly config: string
  readonly image?: string
  readonly labels?: Readonly<Record<string, string>>
  readonly backup?: { readonly schedule?: string }
  readonly storage: string
  readonly tls: boolean
  readonly tlsSecret?: string
  readonly locale?: string
  readonly resources?: object
}>

export interface Pattern {
  /** The kinds of child objects that the operator watches. */
  readonly owns: readonly Resource[]
  reconcile(database: Database): Promise<void>
  /** Runs before the first list request. */
  start?(): Promise<void>
  /** Whether to list again after a watch has failed. The default is yes. */
  shouldRelist?(error: unknown): boolean
  /** If set, watches never time out. By default, a watch is reopened after ten minutes. */
  readonly hasEndlessWatches?: boolean
}

export interface Child {
  readonly metadata: {
    readonly name?: string
    readonly generateName?: string
    readonly labels?: object
    readonly annotations?: object
  }
  readonly [field: string]: unknown
}

/** Whether to run the fixed version of the operator, without the planted bug. */
export const isFixed = process.argv.includes('--mended')

const retryMinMs = 20
const retryMaxMs = 1_000
const watchTimeoutMs = 600_000
const requeues = new Map<string, NodeJS.Timeout>()
const caches = new Map<Resource, Map<string, StoredObject>>()
const queue = new Set<string>()
const failures = new Map<string, number>()
const keyOf = ({ metadata }: StoredObject): string => `${metadata.namespace}/${metadata.name}`
let wake = (): void => {}

export async function run(pattern: Pattern): Promise<never> {
  await pattern.start?.()
  const resources: Resource[] = ['databases', ...pattern.owns]
  await Promise.all(
    resources.map(resource => new Promise<void>(onSynced => void runInformer(pattern, resource, onSynced)))
  )
  for (;;) {
    for (const key of queue) await processKey(pattern, key)
    await new Promise<void>(resolve => {
      wake = resolve
    })
  }
}

async function processKey(pattern: Pattern, key: string): Promise<void> {
  queue.delete(key)
  const database = caches.get('databases')?.get(key)
  try {
    if (database !== undefined && !database.metadata.deletionTimestamp) await pattern.reconcile(database as Database)
    failures.delete(key)
  } catch (error) {
    console.log(`${key}: ${error}`)
    const count = failures.get(key) ?? 0
    failures.set(key, count + 1)
    setTimeout(enqueue, Math.min(retryMinMs * 2 ** count, retryMaxMs), key)
  }
}

function enqueue(key: string): void {
  queue.add(key)
  wake()
}

/** Schedules another reconcile, like `RequeueAfter` in controller-runtime. */
export function requeue(database: Database, afterMs: number): void {
  const key = keyOf(database)
  clearTimeout(requeues.get(key))
  requeues.set(key, setTimeout(enqueue, afterMs, key))
}

async function runInformer(pattern: Pattern, resource: Resource, onSynced: () => void): Promise<void> {
  const handleChange = (object: StoredObject): void => {
    if (resource === 'databases') enqueue(keyOf(object))
    for (const owner of object.metadata.ownerReferences ?? []) enqueue(`${object.metadata.namespace}/${owner.name}`)
  }
  // As in client-go, the first list may be stale, and later ones are consistent reads.
  for (let query = '?resourceVersion=0'; ; query = '') {
    try {
      const { items, metadata } = await requestJson<List>('GET', pathOf(resource) + query)
      const cache = new Map(items.map(item => [keyOf(item), item]))
      for (const object of [...(caches.get(resource)?.values() ?? []), ...items]) handleChange(object)
      caches.set(resource, cache)
      onSynced()
      for (let version = metadata.resourceVersion; ; await sleep(retryMinMs))
        for await (const { type, object } of watch(
          resource,
          version,
          pattern.hasEndlessWatches ? undefined : AbortSignal.timeout(watchTimeoutMs)
        )) {
          version = object.metadata.resourceVersion
          if (type === 'DELETED') cache.delete(keyOf(object))
          else cache.set(keyOf(object), object)
          handleChange(object)
        }
    } catch (error) {
      console.log(`watch of ${resource}: ${error}`)
      if (pattern.shouldRelist?.(error) === false) return
      await sleep(10 * retryMinMs)
    }
  }
}

const isOwned = (child: StoredObject, { metadata }: Database): boolean =>
  child.metadata.ownerReferences?.some(owner => owner.uid === metadata.uid) ?? false

/** Returns the child from the cache. Throws if the object with that name is terminating or belongs to another owner. */
export function getCachedChild<Spec>(
  database: Database,
  resource: Resource,
  name: string
): StoredObject<Spec> | undefined {
  const child = caches.get(resource)?.get(`${database.metadata.namespace}/${name}`)
  if (child && (child.metadata.deletionTimestamp || !isOwned(child, database)))
    throw new Error(`waiting for the old ${resource}/${name}`)
  return child as StoredObject<Spec> | undefined
}

export const cachedChildren = (database: Database, resource: Resource): StoredObject[] =>
  [...(caches.get(resource)?.values() ?? [])].filter(
    child => isOwned(child, database) && !child.metadata.deletionTimestamp
  )

/** Lists the database's children of one kind from the server, bypassing the cache. */
export async function listChildren(database: Database, resource: Resource): Promise<StoredObject[]> {
  const { items } = await requestJson<List>('GET', pathOf(resource, database.metadata.namespace))
  return items.filter(child => isOwned(child, database) && !child.metadata.deletionTimestamp)
}

/** Throws if the cached database has a different UID or generation than the one on the server. */
export async function assertCacheCurrent({ metadata }: Database): Promise<void> {
  const current = (await requestJson('GET', pathOf('databases', metadata.namespace, metadata.name))).metadata
  if (current.uid !== metadata.uid || current.generation !== metadata.generation) throw new Error('the cache is behind')
}

export const ownerReferencesTo = ({ metadata: { name, uid } }: Database) => [
  { apiVersion: 'example.com/v1', kind: 'Database', name, uid, controller: true }
]

export function create(database: Database, resource: Resource, child: Child): Promise<StoredObject> {
  const metadata = { ...child.metadata, ownerReferences: ownerReferencesTo(database) }
  return requestJson('POST', pathOf(resource, database.metadata.namespace), { ...child, metadata })
}

const containsFields = (actual: any, desired: unknown): boolean =>
  typeof desired === 'object' && desired !== null
    ? Object.entries(desired).every(([key, value]) => containsFields(actual?.[key], value))
    : actual === desired

/** Patches the child if it differs from `desired`. */
export async function repair(resource: Resource, child: StoredObject, desired: Child): Promise<StoredObject> {
  if (containsFields(child, desired)) return child
  const { namespace, name, resourceVersion } = child.metadata
  const patch = { ...desired, metadata: { ...desired.metadata, resourceVersion } }
  return requestJson('PATCH', pathOf(resource, namespace, name), patch, 'application/strategic-merge-patch+json')
}

export async function ensure(database: Database, resource: Resource, desired: Child): Promise<StoredObject> {
  const child = getCachedChild(database, resource, desired.metadata.name ?? '')
  return child === undefined ? create(database, resource, desired) : repair(resource, child, desired)
}

export async function remove(resource: Resource, { metadata: { namespace, name, uid } }: StoredObject): Promise<void> {
  await requestJson('DELETE', pathOf(resource, namespace, name), { preconditions: { uid } }).catch(ignoreNotFound)
}

/** Updates the status and returns the updated database. A field that is undefined is removed. */
export async function setStatus(database: Database, fields: Readonly<Record<string, unknown>>): Promise<Database> {
  if (containsFields(database.status, fields)) return database
  const { namespace, name } = database.metadata
  return requestJson('PUT', `${pathOf('databases', namespace, name)}/status`, {
    ...database,
    status: { ...database.status, ...fields }
  })
}

export const containers = [{ name: 'database', image: 'example.com/database:1' }]
