// Holds the last stored version of each object of a simulated cluster. Reading it sends no message.

import { isRoutineResource } from '../../../runtime/actor/index.js'
import type { ObjectRecord, TracedObject } from '../../../runtime/trace/index.js'

type Listener<T> = (object: T, isDeleted: boolean) => void

const timesMax = 4_096

export class StoredObjects {
  /** The number of writes that were not routine. */
  writeCount = 0
  /** Keyed by the first segment of the store's key, such as `pods`, and then by the rest. */
  readonly #objects = new Map<string, Map<string, TracedObject>>()
  readonly #revisions = new Map<string, number>()
  /** When the last `timesMax` revisions were stored. */
  readonly #timesMs = new Map<number, number>()
  readonly #listeners: { readonly prefix: string; readonly listener: Listener<never> }[] = []

  get<T>(resource: string, key: string): T | undefined {
    return this.#objects.get(resource)?.get(key) as T | undefined
  }

  list<T>(resource: string): T[] {
    return [...(this.#objects.get(resource)?.values() ?? [])] as T[]
  }

  /** A storage prefix has one or two segments. */
  listUnder(storagePrefix: string): TracedObject[] {
    const [resource = '', second] = storagePrefix.split('/')
    if (second === undefined) return this.list(resource)
    const entries = [...(this.#objects.get(resource) ?? [])]
    return entries.filter(([key]) => key.startsWith(`${second}/`)).map(([, object]) => object)
  }

  revisionOf(kind: string): number | undefined {
    return this.#revisions.get(kind)
  }

  storedAtMs(revision: number): number | undefined {
    return this.#timesMs.get(revision)
  }

  listen<T>(storagePrefix: string, listener: Listener<T>): void {
    this.#listeners.push({ prefix: `${storagePrefix}/`, listener })
  }

  record({ key: path, object, revision, atUs }: ObjectRecord): void {
    this.#timesMs.set(revision, atUs / 1000)
    this.#timesMs.delete(revision - timesMax)
    const resource = path.slice(0, path.indexOf('/'))
    const key = path.slice(resource.length + 1)
    if (!isRoutineResource(resource === 'minions' ? 'nodes' : resource)) this.writeCount++
    const objects = this.#objects.get(resource) ?? new Map<string, TracedObject>()
    const old = objects.get(key)
    const last = object ?? old
    if (last === undefined) return
    if (object === null) objects.delete(key)
    else this.#objects.set(resource, objects.set(key, object))
    this.#revisions.set(last.kind, revision)
    for (const { prefix, listener } of this.#listeners)
      if (path.startsWith(prefix)) listener(last as never, object === null)
  }
}
