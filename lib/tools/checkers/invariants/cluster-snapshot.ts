// A snapshot of all objects in a cluster's store at one revision. Objects are in their storage version.

import type { ApiObject } from '../../../kubernetes/object/index.js'

export interface StoredChange<O extends ApiObject = ApiObject> {
  readonly revision: number
  /** The key in the store. */
  readonly key: string
  /** Undefined if the object was deleted. */
  readonly object: O | undefined
}

/** Identifies an object. For namespaced kinds, the namespace defaults to `default`. */
export interface ObjectIdentity {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name?: string; readonly namespace?: string }
}

export class ClusterSnapshot<O extends ApiObject = ApiObject> {
  /** The resourceVersion of this snapshot. */
  revision = 0
  readonly #objects = new Map<string, O>()
  readonly #byKind = new Map<string, Map<string, O>>()
  readonly #byUid = new Map<string, O>()

  /** Lists the objects of a kind, whatever their version, in one namespace or in all. */
  list(apiVersion: string, kind: string, namespace?: string): O[] {
    const all = [...(this.#byKind.get(groupKindKey(apiVersion, kind))?.values() ?? [])]
    return namespace === undefined ? all : all.filter(({ metadata }) => metadata.namespace === namespace)
  }

  find({ apiVersion, kind, metadata }: ObjectIdentity): O | undefined {
    const { name, namespace = 'default' } = metadata
    const matches = (candidate: O['metadata']): boolean =>
      candidate.name === name && (candidate.namespace ?? namespace) === namespace
    return this.list(apiVersion, kind).find(object => matches(object.metadata))
  }

  /** Finds an object by uid, as an owner reference does. */
  ofUid(uid: string): O | undefined {
    return this.#byUid.get(uid)
  }

  all(): Iterable<O> {
    return this.#objects.values()
  }

  /** Applies a change, and returns the object that was at that key before. */
  applyChange({ revision, key, object }: StoredChange<O>): O | undefined {
    const before = this.#objects.get(key)
    this.revision = revision
    if (before !== undefined) {
      this.#byKind.get(groupKindKey(before.apiVersion, before.kind))?.delete(key)
      this.#byUid.delete(before.metadata.uid ?? '')
    }
    if (object === undefined) this.#objects.delete(key)
    else {
      this.#objects.set(key, object)
      this.#byUid.set(object.metadata.uid ?? '', object)
      const name = groupKindKey(object.apiVersion, object.kind)
      this.#byKind.getOrInsertComputed(name, () => new Map()).set(key, object)
    }
    return before
  }
}

const groupKindKey = (apiVersion: string, kind: string): string =>
  `${kind}.${apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')))}`
