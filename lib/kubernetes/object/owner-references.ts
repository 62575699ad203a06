// Functions for owner references. An object has at most one controller, which is the owner that manages it.

import type { ApiObject, OwnerReference } from './api-object.js'

export const controllerOf = (object: ApiObject): OwnerReference | undefined =>
  object.metadata.ownerReferences?.find(reference => reference.controller === true)

export function isControlledBy(object: ApiObject, owner: ApiObject): boolean {
  return owner.metadata.uid !== undefined && controllerOf(object)?.uid === owner.metadata.uid
}

/**
 * Returns the reference that a controller sets on the objects it creates (metav1.NewControllerRef). `owner` must have a
 * name and a UID.
 */
export function controllerReference(owner: ApiObject): OwnerReference {
  return {
    apiVersion: owner.apiVersion,
    kind: owner.kind,
    name: owner.metadata.name ?? '',
    uid: owner.metadata.uid ?? '',
    controller: true,
    blockOwnerDeletion: true
  }
}
