// Checks that the garbage collector never deletes an object whose owner exists.

import type { ApiObject, OwnerReference } from '../../../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { InvariantCheck } from './invariant-check.js'

export const liveOwnerGuarantee = 'nothing is deleted whose owner lives'

/** The resources that users create with ConfigMaps as owners. Only the garbage collector deletes them. */
const dependentResources = ['secrets', 'namespaces']

/** Checks that at the revision at which a dependent is deleted, none of its owners exists. */
export const checkGarbageCollection: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const configMaps = history.objects<ApiObject>('configmaps')
  const owners = new Map<string, ApiObject>()
  let ownerIndex = 0
  const lastVersions = new Map<string, ApiObject>()
  const changes = dependentResources
    .flatMap(resource => history.objects<ApiObject>(resource))
    .sort((a, b) => a.revision - b.revision)
  for (const { key, revision, state } of changes) {
    for (
      let next = configMaps[ownerIndex];
      next !== undefined && next.revision <= revision;
      next = configMaps[++ownerIndex]
    ) {
      if (next.state === undefined) owners.delete(next.key)
      else owners.set(next.key, next.state)
    }
    const before = lastVersions.get(key)
    if (state === undefined) lastVersions.delete(key)
    else lastVersions.set(key, state)
    const wasTerminating = before?.metadata.deletionTimestamp !== undefined
    if (
      before === undefined ||
      wasTerminating ||
      (state !== undefined && state.metadata.deletionTimestamp === undefined)
    )
      continue
    const { namespace, ownerReferences = [] } = before.metadata
    const liveOwner = ownerReferences.find(reference => mayOwnerExist(reference, namespace, owners))
    if (liveOwner !== undefined)
      violations.push({
        guarantee: liveOwnerGuarantee,
        excerpt: `${key} at ${revision}, owned by ${JSON.stringify(liveOwner)}`
      })
  }
  return violations
}

/**
 * Returns true if the owner exists, or if the garbage collector cannot tell. It cannot tell if the owner's kind is not
 * served, or if a cluster-scoped object refers to a namespaced owner.
 */
export function mayOwnerExist(
  { apiVersion, kind, name, uid }: OwnerReference,
  namespace: string | undefined,
  owners: ReadonlyMap<string, ApiObject>
): boolean {
  if (apiVersion === 'v1' && kind === 'Secret') return false // Users never refer to a Secret that exists.
  if (apiVersion !== 'v1' || kind !== 'ConfigMap' || namespace === undefined) return true
  const owner = owners.get(`configmaps/${namespace}/${name}`)?.metadata
  // An owner in foreground deletion counts as gone, because its dependents must be deleted first.
  const isDeletingDependents =
    owner?.deletionTimestamp !== undefined && owner.finalizers?.includes('foregroundDeletion') === true
  return owner?.uid === uid && !isDeletingDependents
}
