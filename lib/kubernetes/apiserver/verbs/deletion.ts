// Deletion: DELETE of one object and of collections.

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
 * A write alone costs the store five times as much as one of many. So once that many objects have gone one by one, the cluster's own controllers, which
 * empty a namespace, delete that many at once.
 */
const togetherMax = 64

/**
 * Deletes what a list with the same query gives, and answers with that list: the objects as they were, and where to go on. Not atomic,
 * as upstream: it stops at the first error.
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
  // A rule about commits counts them one by one.
  const mayGather = call.inside && call.commits === undefined
  for (let at = 0; at < page.entries.length; ) {
    const group = page.entries.slice(at, at + (mayGather && at >= togetherMax ? togetherMax : 1))
    for (const failure of yield* registry.joins.all(group.map(removeEntry))) if (failure !== undefined) throw failure.error
    at += group.length
  }
  return listReply(registry, shown, page)
}

/** Without asking admission, which has seen what this is done for: an eviction. Undefined: there is no such object. */
export const removeAdmitted = (registry: Registry, call: Call, options: DeleteOptions): Flow<Changed | undefined> =>
  removeOne(registry, call, options, true)

/** Undefined: there is no such object. A pod without grace takes two writes, and admission is asked before each, as upstream. */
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
    if (found.object.metadata.uid !== uid) return { kind: 'keep' } // Somebody else removed it, and made another of its name.
    // Marking it has moved its version.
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
