// Handles DELETE requests for single objects and collections.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiObject, type DeleteOptions, errors } from '../../object/index.js'
import type { Call, Reply } from '../request/call.js'
import { statusReply } from '../request/presentation.js'
import { admittedOptions, decideDeletion, isDue } from '../resources/deletion-rules.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import { type Changed, change, type Decision, type Found } from './change.js'
import { deleteOptionsOf, isUnsafe } from './delete-options.js'
import { listOptionsOf } from './list-options.js'
import { readPage } from './page.js'
import { entryReply, listPresentation, listReply } from './reading.js'
import type { Registry } from './registry.js'
import { removeUnreadable } from './unsafe-deletion.js'
import { removal } from './update.js'

export function* remove(registry: Registry, call: Call): Flow<Reply> {
  const { resource, target } = call
  const options = deleteOptionsOf(registry, call)
  if (isUnsafe(registry, options)) return yield* removeUnreadable(registry, call, isDryRun(options))
  const changed = yield* removeOne(registry, call, options)
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  if (changed.removed && resource.kind.answersDeleted !== true) {
    return statusReply(errors.success(resource.groupResource, target.name, changed.entry.field('metadata.uid')), 200)
  }
  const accepted = !changed.removed && options.orphanDependents === false
  return entryReply(registry, call, changed.entry, accepted ? 202 : 200)
}

/**
 * The batch size for in-process controllers that empty a namespace. Batching starts after this many objects have been
 * deleted one by one. A lone write costs the store five times as much as one in a batch.
 */
const togetherMax = 64

/**
 * Deletes the objects that a list with the same query would return, and responds with that list and its continue token.
 * As upstream, it is not atomic and stops at the first error.
 */
export function* removeCollection(registry: Registry, call: Call): Flow<Reply> {
  const { resource } = call
  const listOptions = listOptionsOf(call.query)
  const options = deleteOptionsOf(registry, call)
  const shown = listPresentation(call)
  const page = yield* readPage(registry, call, shown, listOptions)
  function* removeEntry({ key, name }: Entry): Flow<{ readonly error: unknown } | undefined> {
    const namespace = resource.kind.namespaced ? (key.slice(resource.prefix.length).split('/')[0] as string) : ''
    try {
      yield* removeOne(registry, { ...call, target: { ...call.target, name, namespace } }, options)
      return undefined
    } catch (error) {
      return { error }
    }
  }
  // Do not batch under a fault rule for changes, which counts commits one at a time.
  const mayGather = call.inside && call.commits === undefined
  for (let at = 0; at < page.entries.length; ) {
    const group = page.entries.slice(at, at + (mayGather && at >= togetherMax ? togetherMax : 1))
    for (const failure of yield* registry.joins.all(group.map(removeEntry))) if (failure !== undefined) throw failure.error
    at += group.length
  }
  return listReply(registry, shown, page)
}

/**
 * Deletes an object without running admission, for an eviction that has already been admitted. Returns undefined if the
 * object does not exist.
 */
export const removeAdmitted = (registry: Registry, call: Call, options: DeleteOptions): Flow<Changed | undefined> =>
  removeOne(registry, call, options, true)

/**
 * Returns undefined if the object does not exist. As upstream, deleting a pod with no grace period takes two writes,
 * and admission runs before each.
 */
function* removeOne(registry: Registry, call: Call, given: DeleteOptions, isAdmitted = false): Flow<Changed | undefined> {
  function* admit({ object: old, revision, dryRun }: Found, asked: DeleteOptions): Flow<void> {
    const options = isAdmitted ? undefined : admittedOptions(call.resource, asked, old, revision)
    if (options !== undefined) yield* registry.admission.admitWhole({ operation: 'DELETE', call, object: undefined, old, dryRun, options })
  }
  let due: ApiObject | undefined
  const marked = yield* change(registry, call, isDryRun(given), function* (found) {
    yield* admit(found, given)
    const decision = decideDeletion(call.resource, given, found.object, found.revision, registry.ctx.clusterMs)
    due = decision.kind === 'store' && isDue(decision.object) ? decision.object : undefined
    return decision.kind === 'remove' ? yield* removal(registry, call, decision.shown, found) : decision
  })
  if (marked === undefined || due === undefined) return marked
  const gone: Changed = { entry: marked.entry, removed: true }
  if (isDryRun(given)) return gone
  const { uid } = due.metadata
  function* finish(found: Found): Flow<Decision> {
    // Another client removed the object and created a new one with the same name.
    if (found.object.metadata.uid !== uid) return { kind: 'keep' }
    // Marking the object changed its resource version, so update the precondition.
    const moved = given.preconditions?.resourceVersion && {
      preconditions: { ...given.preconditions, resourceVersion: `${found.revision}` }
    }
    yield* admit(found, { ...given, ...moved, gracePeriodSeconds: 0 })
    return yield* removal(registry, call, found.object, found)
  }
  const finished = yield* change(registry, call, false, finish, marked.entry)
  return finished?.removed === true ? finished : gone
}

const isDryRun = ({ dryRun = [] }: DeleteOptions): boolean => dryRun.length > 0
