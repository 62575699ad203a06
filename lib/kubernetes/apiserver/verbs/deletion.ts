// Handles DELETE requests for single objects and collections.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiObject, type DeleteOptions, errors } from '../../object/index.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { statusReply } from '../request/serializer.js'
import { decideDeletion, deleteOptionsForAdmission, isReadyForRemoval } from '../resources/deletion-rules.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { deleteOptionsOf, isUnsafeDelete } from './delete-options.js'
import { entryReply, listReply, listSerializer } from './get-and-list.js'
import { type CurrentObject, guaranteedUpdate, type UpdateDecision, type UpdateResult } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { parseListOptions } from './list-options.js'
import { readPage } from './list-pagination.js'
import { removeUnreadable } from './unsafe-deletion.js'
import { decideRemoval } from './update.js'

export function* remove(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource, target } = call
  const options = deleteOptionsOf(registry, call)
  if (isUnsafeDelete(registry, options)) return yield* removeUnreadable(registry, call, isDryRun(options))
  const changed = yield* removeOne(registry, call, options)
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  if (changed.removed && resource.kind.returnsDeletedObject !== true) {
    return statusReply(errors.success(resource.groupResource, target.name, changed.entry.field('metadata.uid')), 200)
  }
  const accepted = !changed.removed && options.orphanDependents === false
  return entryReply(registry, call, changed.entry, accepted ? 202 : 200)
}

/**
 * The batch size for in-process controllers that empty a namespace. Batching starts after this many objects have been
 * deleted one by one. A lone write costs the store five times as much as one in a batch.
 */
const deleteBatchSize = 64

/**
 * Deletes the objects that a list with the same query would return, and responds with that list and its continue token.
 * As upstream, it is not atomic and stops at the first error.
 */
export function* removeCollection(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource } = call
  const listOptions = parseListOptions(call.query)
  const options = deleteOptionsOf(registry, call)
  const serializer = listSerializer(call)
  const page = yield* readPage(registry, call, serializer, listOptions)
  function* removeEntry({ key, name }: CacheEntry): Flow<{ readonly error: unknown } | undefined> {
    const namespace = resource.kind.namespaced ? (key.slice(resource.prefix.length).split('/')[0] as string) : ''
    try {
      yield* removeOne(registry, { ...call, target: { ...call.target, name, namespace } }, options)
      return undefined
    } catch (error) {
      return { error }
    }
  }
  // Do not batch if a fault rule with `changes` matches the request, because such a rule counts commits one at a time.
  const canBatch = call.isInternal && call.commitHooks === undefined
  for (let at = 0; at < page.entries.length;) {
    const batch = page.entries.slice(at, at + (canBatch && at >= deleteBatchSize ? deleteBatchSize : 1))
    for (const failure of yield* registry.joins.all(batch.map(removeEntry)))
      if (failure !== undefined) throw failure.error
    at += batch.length
  }
  return listReply(registry, serializer, page)
}

/**
 * Deletes an object without running admission, for an eviction that has already been admitted. Returns undefined if the
 * object does not exist.
 */
export const removeAdmitted = (
  registry: Registry,
  call: ResourceCall,
  options: DeleteOptions
): Flow<UpdateResult | undefined> => removeOne(registry, call, options, true)

/**
 * Returns undefined if the object does not exist. As upstream, deleting a pod with no grace period takes two writes,
 * and admission runs before each.
 */
function* removeOne(
  registry: Registry,
  call: ResourceCall,
  deleteOptions: DeleteOptions,
  isAdmitted = false
): Flow<UpdateResult | undefined> {
  function* admit({ object: old, revision, dryRun }: CurrentObject, requestedOptions: DeleteOptions): Flow<void> {
    const options = isAdmitted ? undefined : deleteOptionsForAdmission(call.resource, requestedOptions, old, revision)
    if (options !== undefined)
      yield* registry.admission.admitAndValidate({ operation: 'DELETE', call, object: undefined, old, dryRun, options })
  }
  let removable: ApiObject | undefined
  let unmarkedMetadata: ApiObject['metadata'] | undefined
  const marked = yield* guaranteedUpdate(registry, call, isDryRun(deleteOptions), function* (found) {
    yield* admit(found, deleteOptions)
    unmarkedMetadata = { ...found.object.metadata } // The decision marks the object in place.
    const decision = decideDeletion(call.resource, deleteOptions, found.object, found.revision, registry.ctx.clusterMs)
    removable = decision.kind === 'store' && isReadyForRemoval(decision.object) ? decision.object : undefined
    return decision.kind === 'remove' ? yield* decideRemoval(registry, call, decision.responseObject, found) : decision
  })
  if (marked === undefined || removable === undefined) return marked
  const removedResult: UpdateResult = { entry: marked.entry, removed: true }
  if (isDryRun(deleteOptions)) return removedResult
  const { uid } = removable.metadata
  function* finish(found: CurrentObject): Flow<UpdateDecision> {
    // Another client removed the object and created a new one with the same name.
    if (found.object.metadata.uid !== uid) return { kind: 'keep' }
    // Marking the object changed its resource version, so update the precondition.
    const updatedPreconditions = deleteOptions.preconditions?.resourceVersion && {
      preconditions: { ...deleteOptions.preconditions, resourceVersion: `${found.revision}` }
    }
    yield* admit(found, { ...deleteOptions, ...updatedPreconditions, gracePeriodSeconds: 0 })
    // A quota releases nothing for a pod that was stuck terminating, which only the metadata from before the mark
    // shows.
    const old = { ...found.object, metadata: unmarkedMetadata ?? found.object.metadata }
    return yield* decideRemoval(registry, call, found.object, { ...found, object: old })
  }
  const finished = yield* guaranteedUpdate(registry, call, false, finish, marked.entry)
  return finished?.removed === true ? finished : removedResult
}

const isDryRun = ({ dryRun = [] }: DeleteOptions): boolean => dryRun.length > 0
