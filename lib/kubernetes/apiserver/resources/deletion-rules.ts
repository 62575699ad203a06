// DeletionRules: what a deletion makes of an object: preconditions, grace, finalizers, what becomes of dependents. Pure.
//
// The rules are upstream's (registry/rest BeforeDelete, generic/registry Store.Delete, core/namespace/storage): an object with grace or
// finalizers left is only marked; who removes the last finalizer, or deletes it with a grace of 0, makes it go. An object of a kind that
// knows grace is always marked before it goes, even if it gets none: controllers look for `deletionTimestamp` in what they watch.

import type { Ending } from '../../kinds/index.js'
import { type ApiObject, type DeleteOptions, errors, formatTime, parseTime } from '../../object/index.js'
import type { Resource } from './catalogue.js'

/** `shown`: its last state, as the client is to see it; undefined if the client is shown none. */
export type Outcome =
  | { readonly kind: 'store'; readonly object: ApiObject }
  | { readonly kind: 'remove'; readonly shown: ApiObject | undefined }
  | { readonly kind: 'keep' }

const orphan = 'orphan'
const foreground = 'foregroundDeletion'

/** `object`, stored at `revision`, is changed. */
export function decideDeletion(resource: Resource, options: DeleteOptions, object: ApiObject, revision: number, nowMs: number): Outcome {
  checkPreconditions(resource, options, object, revision)
  const meta = object.metadata
  const { ending } = resource.kind
  if (ending !== undefined) {
    if (meta.deletionTimestamp === undefined) return begun(ending, object, options, nowMs)
    if (ending.isHeld(object)) return { kind: 'keep' }
  }
  const grace = graceOf(resource, options.gracePeriodSeconds, object, nowMs)
  if (grace === 'pending') return { kind: 'keep' } // Nor can finalizers be changed by then.
  setFinalizers(resource, object, options)
  if ((meta.finalizers ?? []).length === 0 && grace === 'none') return { kind: 'remove', shown: resource.kind.answersDeleted && object }
  if (grace === 'none') mark(object, nowMs)
  return { kind: 'store', object }
}

/**
 * The options as admission is shown them: with the grace that is granted. Undefined: it is not asked, since the object has grace left that
 * this does not shorten. Throws if a precondition fails, which is looked at first.
 */
export function admittedOptions(
  resource: Resource,
  options: DeleteOptions,
  object: ApiObject,
  revision: number
): DeleteOptions | undefined {
  checkPreconditions(resource, options, object, revision)
  const { kind } = resource
  const { gracePeriodSeconds: asked } = options
  const { deletionTimestamp, deletionGracePeriodSeconds: left = 0 } = object.metadata
  if (kind.graceSeconds === undefined) return options
  if (deletionTimestamp === undefined) return { ...options, gracePeriodSeconds: kind.graceSeconds(object, asked) }
  return left > 0 && (asked === undefined || asked >= left) ? undefined : options
}

/** It is marked, and waits for nothing: the deletion that marked it goes on to remove it. */
export const isDue = ({ metadata }: ApiObject): boolean =>
  metadata.deletionGracePeriodSeconds === 0 && (metadata.finalizers ?? []).length === 0

function checkPreconditions({ groupResource, kind }: Resource, options: DeleteOptions, object: ApiObject, revision: number): void {
  const { uid, resourceVersion } = options.preconditions ?? {}
  const { uid: found = '', name = '' } = object.metadata
  const conflict = (why: string) => errors.conflict({ group: kind.group, resource: kind.kind }, name, why)
  if (uid !== undefined && uid !== found) {
    if (kind.ending !== undefined) {
      const word = kind.group !== '' && kind.gates?.has('CRDLowerCasePreconditions') ? 'precondition' : 'Precondition'
      throw errors.conflict(groupResource, name, `${word} failed: UID in precondition: ${uid}, UID in object meta: ${found}`)
    }
    const why = `the UID in the precondition (${uid}) does not match the UID in record (${found}). The object might have been deleted and then recreated`
    throw conflict(why)
  }
  if (resourceVersion !== undefined && resourceVersion !== String(revision)) {
    throw conflict(
      `the ResourceVersion in the precondition (${resourceVersion}) does not match the ResourceVersion in record (${revision}). The object might have been modified`
    )
  }
}

/** Seconds that it is granted; `none`: its kind knows no grace, or it is over; `pending`: it has some left, and is not asked for less. */
function graceOf({ kind }: Resource, asked: number | undefined, object: ApiObject, nowMs: number): number | 'none' | 'pending' {
  const meta = object.metadata
  if (kind.graceSeconds === undefined) return 'none'
  if (meta.deletionTimestamp === undefined) {
    const seconds = kind.graceSeconds(object, asked)
    meta.deletionTimestamp = formatTime(nowMs + seconds * 1000)
    meta.deletionGracePeriodSeconds = seconds
    bumpGeneration(object)
    return seconds
  }
  const left = meta.deletionGracePeriodSeconds ?? 0
  if (left === 0) return 'none'
  if (asked === undefined || asked >= left) return 'pending'
  // Only a shorter grace is granted. The time of the deletion moves with it, but not into the past.
  const dueMs = (parseTime(meta.deletionTimestamp) ?? nowMs) + (asked - left) * 1000
  meta.deletionTimestamp = formatTime(Math.max(dueMs, nowMs))
  meta.deletionGracePeriodSeconds = dueMs < nowMs && asked > 0 ? 1 : asked
  return asked
}

/** As upstream's markAsDeleting: it waits only for its finalizers. */
function mark(object: ApiObject, nowMs: number): void {
  const meta = object.metadata
  if (meta.deletionTimestamp === undefined) bumpGeneration(object)
  if (meta.deletionTimestamp === undefined || (parseTime(meta.deletionTimestamp) ?? 0) > nowMs) meta.deletionTimestamp = formatTime(nowMs)
  meta.deletionGracePeriodSeconds = 0
}

function bumpGeneration({ metadata }: ApiObject): void {
  if ((metadata.generation ?? 0) > 0) metadata.generation = (metadata.generation ?? 0) + 1
}

function begun(ending: Ending, object: ApiObject, options: DeleteOptions, nowMs: number): Outcome {
  object.metadata.deletionTimestamp = formatTime(nowMs)
  ending.begin(object, nowMs)
  const had = object.metadata.finalizers ?? []
  const { orphanDependents: orphans, propagationPolicy: policy } = options
  const wants = (name: string, byPolicy: string, byOrphans: boolean): boolean =>
    orphans !== undefined ? orphans === byOrphans : policy !== undefined ? policy === byPolicy : had.includes(name)
  replaceFinalizers(object, wants(orphan, 'Orphan', true), wants(foreground, 'Foreground', false))
  return { kind: 'store', object }
}

/** What is to become of dependents stands in the finalizers, where the garbage collector reads it. */
function setFinalizers({ kind }: Resource, object: ApiObject, { orphanDependents, propagationPolicy }: DeleteOptions): void {
  if (kind.ownsNothing === true) return replaceFinalizers(object, false, false)
  if (orphanDependents !== undefined) return replaceFinalizers(object, orphanDependents, false)
  if (propagationPolicy !== undefined) return replaceFinalizers(object, propagationPolicy === 'Orphan', propagationPolicy === 'Foreground')
  const first =
    object.metadata.finalizers?.find(name => name === orphan || name === foreground) ?? (kind.orphansDependents ? orphan : undefined)
  replaceFinalizers(object, first === orphan, first === foreground)
}

function replaceFinalizers({ metadata }: ApiObject, orphans: boolean, waits: boolean): void {
  const had = metadata.finalizers ?? []
  const finalizers = had.filter(name => name !== orphan && name !== foreground)
  if (orphans) finalizers.push(orphan)
  if (waits) finalizers.push(foreground)
  // Their order is no change.
  if (finalizers.length === had.length && orphans === had.includes(orphan) && waits === had.includes(foreground)) return
  if (finalizers.length > 0) metadata.finalizers = finalizers
  else delete metadata.finalizers
}
