// Checks that the garbage collector never deletes an object whose owner exists.

import type { ApiObject, OwnerReference } from '../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run.js'
import type { Keeping } from './promise.js'

export const owned = 'nothing is deleted whose owner lives'

/** What users make with owners, and only the garbage collector deletes. Their owners are config maps. */
const collected = ['secrets', 'namespaces']

/** By the store's order: at the revision of a deletion, none of the references of what is deleted is to an owner that lives. */
export const keepOwned: Keeping = history => {
  const violations: RunViolation[] = []
  const configMaps = history.objects<ApiObject>('configmaps')
  const owners = new Map<string, ApiObject>()
  let at = 0
  const last = new Map<string, ApiObject>()
  const changes = collected.flatMap(resource => history.objects<ApiObject>(resource)).sort((a, b) => a.revision - b.revision)
  for (const { key, revision, state } of changes) {
    for (let next = configMaps[at]; next !== undefined && next.revision <= revision; next = configMaps[++at]) {
      if (next.state === undefined) owners.delete(next.key)
      else owners.set(next.key, next.state)
    }
    const before = last.get(key)
    if (state === undefined) last.delete(key)
    else last.set(key, state)
    const isMarked = before?.metadata.deletionTimestamp !== undefined
    if (before === undefined || isMarked || (state !== undefined && state.metadata.deletionTimestamp === undefined)) continue
    const { namespace, ownerReferences = [] } = before.metadata
    const living = ownerReferences.find(reference => mayLive(reference, namespace, owners))
    if (living !== undefined) violations.push({ guarantee: owned, excerpt: `${key} at ${revision}, owned by ${JSON.stringify(living)}` })
  }
  return violations
}

/** It does, or nobody can say: what has no namespace cannot have such an owner, and other kinds are not served. */
export function mayLive(
  { apiVersion, kind, name, uid }: OwnerReference,
  namespace: string | undefined,
  owners: ReadonlyMap<string, ApiObject>
): boolean {
  if (apiVersion === 'v1' && kind === 'Secret') return false // Users name none that there is.
  if (apiVersion !== 'v1' || kind !== 'ConfigMap' || namespace === undefined) return true
  const owner = owners.get(`configmaps/${namespace}/${name}`)?.metadata
  // One that is deleted in the foreground takes its dependents along.
  const waits = owner?.deletionTimestamp !== undefined && owner.finalizers?.includes('foregroundDeletion') === true
  return owner?.uid === uid && !waits
}
