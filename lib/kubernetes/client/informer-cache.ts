// The cache of an informer, with lookup by key and by index. Cached objects are frozen, so clone an object before
// changing it.

import { type ApiObject, controllerOf, objectKey } from '../object/index.js'

/** Returns the values under which an object is indexed. An empty list leaves the object out of the index. */
export type Indexer<T> = (object: T) => readonly string[]

/** The read-only view of an informer's store. */
export interface Lister<T extends ApiObject> {
  readonly size: number
  /** The key is `namespace/name`, or just the name for a cluster-scoped object. */
  get(key: string): T | undefined
  values(): IteratorObject<T>
  keys(): IterableIterator<string>
  /** Returns the objects that are indexed under `value`, in insertion order. */
  byIndex(index: string, value: string): T[]
}

/** The commonly used indexers, by namespace, controller UID, owner UIDs and node name. */
export const indexers = {
  namespace: (object: ApiObject): readonly string[] => [object.metadata.namespace ?? ''],
  controller: (object: ApiObject): readonly string[] => {
    const reference = controllerOf(object)
    return reference === undefined ? [] : [reference.uid]
  },
  owners: (object: ApiObject): readonly string[] => (object.metadata.ownerReferences ?? []).map(({ uid }) => uid),
  node: (object: ApiObject & { readonly spec?: { readonly nodeName?: string } }): readonly string[] => {
    const nodeName = object.spec?.nodeName
    return nodeName === undefined || nodeName === '' ? [] : [nodeName]
  }
}

export class ObjectStore<T extends ApiObject> implements Lister<T> {
  readonly #objects = new Map<string, T>()
  readonly #indexes = new Map<string, { readonly indexer: Indexer<T>; readonly objects: Map<string, Map<string, T>> }>()

  constructor(indexersByName: Readonly<Record<string, Indexer<T>>> = {}) {
    for (const [name, indexer] of Object.entries(indexersByName))
      this.#indexes.set(name, { indexer, objects: new Map() })
  }

  get size(): number {
    return this.#objects.size
  }

  get(key: string): T | undefined {
    return this.#objects.get(key)
  }

  values(): IteratorObject<T> {
    return this.#objects.values()
  }

  keys(): IterableIterator<string> {
    return this.#objects.keys()
  }

  byIndex(index: string, value: string): T[] {
    const entry = this.#indexes.get(index)
    if (entry === undefined) throw new Error(`no index ${index}`)
    const bucket = entry.objects.get(value)
    return bucket === undefined ? [] : [...bucket.values()]
  }

  /** Freezes and stores the object, and returns the one that it replaces. */
  set(object: T, key = objectKey(object.metadata)): T | undefined {
    const old = this.#objects.get(key)
    deepFreeze(object)
    this.#objects.set(key, object)
    for (const { indexer, objects } of this.#indexes.values()) {
      const values = indexer(object)
      if (old !== undefined)
        for (const value of indexer(old)) if (!values.includes(value)) removeFrom(objects, value, key)
      for (const value of values) {
        objects.getOrInsertComputed(value, () => new Map()).set(key, object)
      }
    }
    return old
  }

  delete(key: string): T | undefined {
    const old = this.#objects.get(key)
    if (old === undefined) return undefined
    this.#objects.delete(key)
    for (const { indexer, objects } of this.#indexes.values())
      for (const value of indexer(old)) removeFrom(objects, value, key)
    return old
  }
}

export function deepFreeze<V>(value: V): V {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  for (const name in value) {
    const child: unknown = value[name]
    if (typeof child === 'object' && child !== null) deepFreeze(child)
  }
  return Object.freeze(value)
}

function removeFrom(objects: Map<string, Map<string, unknown>>, value: string, key: string): void {
  const bucket = objects.get(value)
  if (bucket?.delete(key) === true && bucket.size === 0) objects.delete(value)
}

/**
 * Compares resource versions as decimal numbers, as upstream does since 1.34. If either is missing, the object counts
 * as newer.
 */
export function isNewer(object: ApiObject, old: ApiObject): boolean {
  const revision = object.metadata.resourceVersion
  const oldRevision = old.metadata.resourceVersion
  if (revision === undefined || oldRevision === undefined) return true
  return Number(revision) > Number(oldRevision)
}
