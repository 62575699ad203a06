// Reads objects from the store. That works while the API is down, and adds nothing to its load.

import type { Resource } from '../../../kubernetes/client/index.js'
import { names } from '../../../kubernetes/names/index.js'
import { matchesLabels, parseLabelSelector } from '../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { type ExperimentApiClient, selectAll } from './api-client.js'
import type { ExperimentHost, Task } from './cluster-interface.js'
import type { ObjectSelection } from './expected-condition.js'

type StoredKind = Pick<Resource, 'group' | 'plural'>

export function storagePrefixOf({ group, plural }: StoredKind): string {
  const builtIn = Object.values(names).find(row => row.group === group && row.plural === plural)
  return builtIn?.storagePrefix ?? `${group}/${plural}`
}

/** Returns a test of whether a list of this selection would have an object. */
export function selectionMatcherOf(resource: Resource, selection: ObjectSelection): (object: TracedObject) => boolean {
  const parsed = parseLabelSelector(selection.selector)
  return ({ metadata: { name, namespace, labels } }) =>
    (!resource.namespaced || namespace === selection.namespace) &&
    (selection.name ?? name) === name &&
    parsed.ok &&
    matchesLabels(parsed.selector, labels as Readonly<Record<string, string>> | undefined)
}

/** Returns no objects if they cannot be read, as with encryption or an external etcd. */
export function* readStoredObjects(host: ExperimentHost, kind: StoredKind): Task<readonly TracedObject[]> {
  const pending = host.storedObjects(storagePrefixOf(kind))
  while (!pending.done) yield
  return pending.value ?? []
}

/** The store can be read while the API is down, but an external etcd only through the API. */
export function* readObjects<T>(
  host: ExperimentHost,
  client: ExperimentApiClient,
  kind: StoredKind
): Task<readonly T[] | undefined> {
  const stored = host.storedObjects(storagePrefixOf(kind))
  while (!stored.done) yield
  if (stored.value !== undefined) return stored.value as readonly T[]
  const list = yield* client.list(selectAll(kind.plural))
  return list.ok ? (list.value.items as readonly T[]) : undefined
}
