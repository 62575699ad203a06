// Pure functions that decide what a delete request does to an object. They cover preconditions, grace periods,
// finalizers and propagation to dependents.
//
// The rules are upstream's (registry/rest BeforeDelete, generic/registry Store.Delete, core/namespace/storage). An
// object with a grace period or finalizers is only marked for deletion. It is removed once it has no finalizers and its
// grace period is 0. If a kind supports graceful deletion, its objects are always marked first, even with no grace
// period, because controllers watch for `deletionTimestamp`.

import type { TerminationStrategy } from '../../kinds/index.js'
import { type ApiObject, type DeleteOptions, errors, formatTime, parseTime } from '../../object/index.js'
import type { Resource } from './catalogue.js'

/**
 * `responseObject` is the final state to return to the client, or undefined if the response does not include the
 * object.
 */
export type DeletionDecision =
  | { readonly kind: 'store'; readonly object: ApiObject }
  | { readonly kind: 'remove'; readonly responseObject: ApiObject | undefined }
  | { readonly kind: 'keep' }

const orphanFinalizer = 'orphan'
const foregroundFinalizer = 'foregroundDeletion'

/** Modifies `object` in place. `revision` is the revision at which it is stored. */
export function decideDeletion(
  resource: Resource,
  options: DeleteOptions,
  object: ApiObject,
  revision: number,
  nowMs: number
): DeletionDecision {
  checkPreconditions(resource, options, object, revision)
  const meta = object.metadata
  const { termination } = resource.kind
  if (termination !== undefined) {
    if (meta.deletionTimestamp === undefined) return startTermination(termination, object, options, nowMs)
    if (termination.blocksDeletion(object)) return { kind: 'keep' }
  }
  const grace = applyGracePeriod(resource, options.gracePeriodSeconds, object, nowMs)
  // A delete that does not shorten the running grace period cannot change the finalizers either.
  if (grace === 'pending') return { kind: 'keep' }
  setFinalizers(resource, object, options)
  if ((meta.finalizers ?? []).length === 0 && grace === 'none')
    return { kind: 'remove', responseObject: resource.kind.returnsDeletedObject && object }
  if (grace === 'none') markAsDeleting(object, nowMs)
  return { kind: 'store', object }
}

/**
 * Returns the options that admission sees, which include the granted grace period. Returns undefined if admission is
 * skipped, because the object is in a grace period that this request does not shorten. Preconditions are checked first,
 * and throw if they fail.
 */
export function deleteOptionsForAdmission(
  resource: Resource,
  options: DeleteOptions,
  object: ApiObject,
  revision: number
): DeleteOptions | undefined {
  checkPreconditions(resource, options, object, revision)
  const { kind } = resource
  const { gracePeriodSeconds: requestedSeconds } = options
  const { deletionTimestamp, deletionGracePeriodSeconds: currentSeconds = 0 } = object.metadata
  if (kind.graceSeconds === undefined) return options
  if (deletionTimestamp === undefined)
    return { ...options, gracePeriodSeconds: kind.graceSeconds(object, requestedSeconds) }
  return currentSeconds > 0 && (requestedSeconds === undefined || requestedSeconds >= currentSeconds)
    ? undefined
    : options
}

/**
 * Returns whether a marked object has neither a grace period nor finalizers. The request that marked it then also
 * removes it.
 */
export const isReadyForRemoval = ({ metadata }: ApiObject): boolean =>
  metadata.deletionGracePeriodSeconds === 0 && (metadata.finalizers ?? []).length === 0

function checkPreconditions(
  { groupResource, kind }: Resource,
  options: DeleteOptions,
  object: ApiObject,
  revision: number
): void {
  const { uid, resourceVersion } = options.preconditions ?? {}
  const { uid: actualUid = '', name = '' } = object.metadata
  const conflict = (message: string) => errors.conflict({ group: kind.group, resource: kind.kind }, name, message)
  if (uid !== undefined && uid !== actualUid) {
    if (kind.termination !== undefined) {
      const word = kind.group !== '' && kind.gates?.has('CRDLowerCasePreconditions') ? 'precondition' : 'Precondition'
      throw errors.conflict(
        groupResource,
        name,
        `${word} failed: UID in precondition: ${uid}, UID in object meta: ${actualUid}`
      )
    }
    const message = `the UID in the precondition (${uid}) does not match the UID in record (${actualUid}). The object might have been deleted and then recreated`
    throw conflict(message)
  }
  if (resourceVersion !== undefined && resourceVersion !== String(revision)) {
    throw conflict(
      `the ResourceVersion in the precondition (${resourceVersion}) does not match the ResourceVersion in record (${revision}). The object might have been modified`
    )
  }
}

/**
 * Sets the object's grace period and returns it in seconds. Returns 'none' if the kind has no graceful deletion or the
 * period is already 0, and 'pending' if the request does not shorten a running period.
 */
function applyGracePeriod(
  { kind }: Resource,
  requestedSeconds: number | undefined,
  object: ApiObject,
  nowMs: number
): number | 'none' | 'pending' {
  const meta = object.metadata
  if (kind.graceSeconds === undefined) return 'none'
  if (meta.deletionTimestamp === undefined) {
    const seconds = kind.graceSeconds(object, requestedSeconds)
    meta.deletionTimestamp = formatTime(nowMs + seconds * 1000)
    meta.deletionGracePeriodSeconds = seconds
    bumpGeneration(object)
    return seconds
  }
  const currentSeconds = meta.deletionGracePeriodSeconds ?? 0
  if (currentSeconds === 0) return 'none'
  if (requestedSeconds === undefined || requestedSeconds >= currentSeconds) return 'pending'
  // The grace period can only be shortened. The deletion timestamp moves with it, but never into the past.
  const dueMs = (parseTime(meta.deletionTimestamp) ?? nowMs) + (requestedSeconds - currentSeconds) * 1000
  meta.deletionTimestamp = formatTime(Math.max(dueMs, nowMs))
  meta.deletionGracePeriodSeconds = dueMs < nowMs && requestedSeconds > 0 ? 1 : requestedSeconds
  return requestedSeconds
}

/** Marks an object that waits only for its finalizers, like upstream's function of the same name. */
function markAsDeleting(object: ApiObject, nowMs: number): void {
  const meta = object.metadata
  if (meta.deletionTimestamp === undefined) bumpGeneration(object)
  if (meta.deletionTimestamp === undefined || (parseTime(meta.deletionTimestamp) ?? 0) > nowMs)
    meta.deletionTimestamp = formatTime(nowMs)
  meta.deletionGracePeriodSeconds = 0
}

function bumpGeneration({ metadata }: ApiObject): void {
  if ((metadata.generation ?? 0) > 0) metadata.generation = (metadata.generation ?? 0) + 1
}

function startTermination(
  ending: TerminationStrategy,
  object: ApiObject,
  options: DeleteOptions,
  nowMs: number
): DeletionDecision {
  object.metadata.deletionTimestamp = formatTime(nowMs)
  ending.markTerminating(object, nowMs)
  const existing = object.metadata.finalizers ?? []
  const { orphanDependents: orphans, propagationPolicy: policy } = options
  const wants = (name: string, byPolicy: string, byOrphans: boolean): boolean =>
    orphans !== undefined ? orphans === byOrphans : policy !== undefined ? policy === byPolicy : existing.includes(name)
  replaceFinalizers(object, wants(orphanFinalizer, 'Orphan', true), wants(foregroundFinalizer, 'Foreground', false))
  return { kind: 'store', object }
}

/** Records the propagation policy as a finalizer, which the garbage collector acts on. */
function setFinalizers(
  { kind }: Resource,
  object: ApiObject,
  { orphanDependents, propagationPolicy }: DeleteOptions
): void {
  if (kind.ownsNothing === true) return replaceFinalizers(object, false, false)
  if (orphanDependents !== undefined) return replaceFinalizers(object, orphanDependents, false)
  if (propagationPolicy !== undefined)
    return replaceFinalizers(object, propagationPolicy === 'Orphan', propagationPolicy === 'Foreground')
  const first =
    object.metadata.finalizers?.find(name => name === orphanFinalizer || name === foregroundFinalizer) ??
    (kind.orphansDependents ? orphanFinalizer : undefined)
  replaceFinalizers(object, first === orphanFinalizer, first === foregroundFinalizer)
}

function replaceFinalizers({ metadata }: ApiObject, orphans: boolean, isForeground: boolean): void {
  const existing = metadata.finalizers ?? []
  const finalizers = existing.filter(name => name !== orphanFinalizer && name !== foregroundFinalizer)
  if (orphans) finalizers.push(orphanFinalizer)
  if (isForeground) finalizers.push(foregroundFinalizer)
  // Leave the list untouched if only its order would change.
  if (
    finalizers.length === existing.length &&
    orphans === existing.includes(orphanFinalizer) &&
    isForeground === existing.includes(foregroundFinalizer)
  )
    return
  if (finalizers.length > 0) metadata.finalizers = finalizers
  else delete metadata.finalizers
}
