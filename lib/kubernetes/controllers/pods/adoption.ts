// Decides which objects belong to a workload, like upstream's ControllerRefManager. The workload keeps the objects that
// it controls and selects, releases those that it no longer selects, and adopts orphans that it selects. `planAdoption`
// is pure, and `applyAdoptionPlan` makes the API calls.

import type { Flow } from '../../../runtime/actor/index.js'
import { lastChangeOf, nameInSentence, type Resource } from '../../client/index.js'
import {
  type ApiObject,
  controllerOf,
  isBeingDeleted,
  type LabelSelector,
  matchesLabels,
  selectorOf
} from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'
import type { Why } from '../reasons.js'

type SelectingOwner = ApiObject & { readonly spec: { readonly selector: LabelSelector } }

export interface AdoptionPlan<T> {
  readonly keep: readonly T[]
  readonly adopt: readonly T[]
  readonly release: readonly T[]
}

/**
 * All `objects` must be in the owner's namespace. `isMember` is an additional test that an object must pass besides the
 * selector.
 */
export function planAdoption<T extends ApiObject>(
  owner: SelectingOwner,
  objects: Iterable<T>,
  isMember: (object: T) => boolean = () => true
): AdoptionPlan<T> {
  const selector = selectorOf(owner.spec.selector)
  const plan = { keep: [] as T[], adopt: [] as T[], release: [] as T[] }
  for (const object of objects) {
    const controller = controllerOf(object)
    const matches = matchesLabels(selector, object.metadata.labels) && isMember(object)
    if (controller !== undefined) {
      if (controller.uid !== owner.metadata.uid) continue
      if (matches) plan.keep.push(object)
      else if (!isBeingDeleted(owner)) plan.release.push(object)
    } else if (matches && !isBeingDeleted(owner) && !isBeingDeleted(object)) plan.adopt.push(object)
  }
  return plan
}

/**
 * Adopts and releases objects according to the plan. Returns the objects that the owner controls afterwards, or
 * undefined if the caller should retry. `finalizers` are added to adopted objects and removed from released ones.
 */
export function* applyAdoptionPlan<T extends ApiObject>(
  scope: ControllerScope,
  owner: SelectingOwner,
  ownerResource: Resource,
  resource: Resource<T>,
  plan: AdoptionPlan<T>,
  finalizers: readonly string[] = []
): Flow<T[] | undefined> {
  const owned = [...plan.keep]
  if (plan.adopt.length > 0) {
    // Confirm the owner with a live read before adopting. The cached owner may have been deleted, or replaced by one
    // with the same name.
    const live = yield* scope.client.get(ownerResource, owner.metadata)
    if (!live.ok) return undefined
    if (live.value.metadata.uid !== owner.metadata.uid || isBeingDeleted(live.value)) return undefined
  }
  for (const object of plan.adopt) {
    const { name, uid } = owner.metadata
    const { apiVersion, kind } = owner
    const reference = { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }
    const added = finalizers.length === 0 ? {} : { finalizers }
    const patch = { metadata: { uid: object.metadata.uid, ownerReferences: [reference], ...added } }
    const reason = 'it had no controller and its labels matched'
    const result = yield* scope.because(
      { reason },
      scope.client.patch(resource, object.metadata, patch, { type: 'strategic' })
    )
    if (result.ok) owned.push(result.value)
    else if (result.error.reason !== 'NotFound') return undefined
  }
  for (const object of plan.release) {
    const ownerReferences = [{ $patch: 'delete', uid: owner.metadata.uid }]
    const removed = finalizers.length === 0 ? {} : { '$deleteFromPrimitiveList/finalizers': finalizers }
    const patch = { metadata: { uid: object.metadata.uid, ownerReferences, ...removed } }
    const why = explainRelease(owner, object)
    const result = yield* scope.because(
      why,
      scope.client.patch(resource, object.metadata, patch, { type: 'strategic' })
    )
    // There is nothing to release if the object is gone (NotFound) or was recreated with a different UID (422 Invalid).
    if (!result.ok && result.error.reason !== 'NotFound' && result.error.reason !== 'Invalid') return undefined
  }
  return owned
}

export function explainRelease(owner: SelectingOwner, object: ApiObject): Why {
  // Only a StatefulSet has a second test for its members.
  if (matchesLabels(selectorOf(owner.spec.selector), object.metadata.labels))
    return {
      reason: `its name was not that of a replica of ${nameInSentence(owner)}`,
      causes: [lastChangeOf(object, 'owner')]
    }
  const reason = `its labels did not match the selector of ${nameInSentence(owner)}`
  // Only a ReplicationController's selector can change. For other kinds, the object must have changed.
  return owner.kind === 'ReplicationController'
    ? { reason }
    : { reason, causes: [lastChangeOf(object, 'labels', 'owner')] }
}
