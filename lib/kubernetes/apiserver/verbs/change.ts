// Runs a read-modify-write loop that retries if another write came in between (upstream's GuaranteedUpdate).
//
// The first attempt uses the cached object, which may be stale. An error or a no-op result is therefore accepted only
// after the store confirms that the object is current.

import type { Flow } from '../../../runtime/actor/index.js'
import type { StoreKeyValue } from '../../../store/storage/index.js'
import { type ApiObject, deepEqual, errors, StatusError } from '../../object/index.js'
import type { TxnPart } from '../admission/plugin.js'
import type { Call } from '../request/call.js'
import { entryAs, learn, prepare, storedAs } from '../request/conversion.js'
import { keyOf } from '../resources/catalogue.js'
import type { Outcome } from '../resources/deletion-rules.js'
import { failureText } from '../storage/store-client.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { Registry } from './registry.js'
import { isTooLarge, tellRefused, write } from './writing.js'

const roundsMax = 32

/** The action to take on the current object. `txnParts` are committed in the same transaction. */
export type Decision = Outcome & { readonly txnParts?: readonly TxnPart[] }

/** The current state of the object, as passed to the `decide` callback. */
export interface Found {
  /**
   * The object in the request's API version. The callback may modify it. An update leaves it unmodified, and shares
   * nested values with it.
   */
  readonly object: ApiObject
  readonly revision: number
  readonly dryRun: boolean
}

export interface Changed {
  /** The state after the change, or the final state if the object was removed. */
  readonly entry: Entry
  readonly removed: boolean
}

/**
 * Returns undefined if the object does not exist. `decide` may wait, because the write succeeds only if the revision
 * that it saw is still current. `latest` is an entry that the caller has just written and that the cache may not have
 * yet.
 */
export function* change(
  registry: Registry,
  call: Call,
  dryRun: boolean,
  decide: (found: Found) => Flow<Decision>,
  latest?: Entry
): Flow<Changed | undefined> {
  const { resource, cacher } = call
  const key = keyOf(resource, call.target.namespace, call.target.name)
  let entry = latest ?? cacher.get(key)
  let confirmed = false
  let isTight = false // The object fits the store only without its managedFields.
  for (let round = 1; round <= roundsMax; round++) {
    if (entry === undefined && !confirmed) {
      entry = yield* readEntry(registry, call, key)
      confirmed = true
    }
    if (entry === undefined) return undefined
    yield* prepare(registry, resource, [entry])
    let decision: Decision
    try {
      decision = yield* decide({ object: currentOf(call, entry), revision: entry.revision, dryRun })
    } catch (error) {
      if (confirmed || !(error instanceof StatusError)) throw error
      const now: Entry | undefined = yield* readEntry(registry, call, key)
      if (now?.revision === entry.revision) throw error
      entry = now
      confirmed = true
      continue
    }
    const object = decision.kind === 'keep' ? undefined : decision.kind === 'store' ? decision.object : decision.shown
    if (isTight) delete object?.metadata.managedFields
    const next = object && cacher.format.encode(yield* storedAs(registry, resource, object))
    const shownAt = showing(call, entry, object, next)
    const isSame = next === undefined || (cacher.format.isAsLong(entry, next) && same(entry, shownAt(entry.revision)))
    if (decision.kind !== 'remove' && isSame && !(next !== undefined && isStale(registry, entry))) {
      if (confirmed) return { entry, removed: false }
      const now: Entry | undefined = yield* readEntry(registry, call, key)
      if (now?.revision === entry.revision) return { entry, removed: false }
      entry = now
      confirmed = true
      continue
    }
    const removed = decision.kind === 'remove'
    if (dryRun) return { entry: shownAt(entry.revision), removed }
    const { txnParts } = decision
    const written = yield* write(registry, call, { key, expected: entry.revision, value: removed ? undefined : next, txnParts })
    if (written.ok) return { entry: shownAt(written.revision), removed }
    if (isTooLarge(call, written, object)) {
      isTight = true
      continue
    }
    if (txnParts !== undefined && written.current?.modRevision === entry.revision)
      tellRefused(txnParts, written.inspected, round === roundsMax)
    entry = entryOf(call, key, written.current)
    confirmed = true
  }
  throw errors.conflict(resource.groupResource, call.target.name)
}

function currentOf({ resource }: Call, entry: Entry): ApiObject {
  const object = entryAs(resource, entry)
  resource.kind.storedDefaults?.(object)
  return object
}

/**
 * Returns a function that builds the new entry at a given revision, or returns `old` if there is no new object. It is
 * lazy because building an entry copies its bytes.
 */
const showing =
  ({ resource, cacher }: Call, old: Entry, object: ApiObject | undefined, stored: Uint8Array | undefined) =>
  (revision: number): Entry => {
    if (object === undefined || stored === undefined) return old
    const entry = cacher.format.decode(old.key, stored, revision)
    if (entry === undefined) throw errors.internalError('the object to be written is none of its kind')
    learn(resource, entry, object)
    return entry
  }

/** Reads the current state of a key from the store, bypassing the cache. */
export function* readEntry(registry: Registry, call: Call, key: string): Flow<Entry | undefined> {
  const read = yield* registry.store.range({ key }, call.deadlineMs)
  if (!read.ok) throw errors.timeout(`the store does not answer: ${failureText(read.error)}`)
  return entryOf(call, key, read.value.kvs[0])
}

const entryOf = ({ cacher }: Call, key: string, kv: StoreKeyValue | undefined): Entry | undefined =>
  kv === undefined ? undefined : cacher.format.decode(key, kv.value, kv.modRevision)

/** Returns whether an unchanged object must still be rewritten, because its storage version or encryption key is outdated. */
const isStale = ({ transformer }: Registry, { key, writtenAs }: Entry): boolean => writtenAs !== undefined || transformer.isStale(key)

/**
 * Returns whether two entries are equal apart from the order of their fields, which clients choose. Reordering only
 * permutes the bytes, so entries whose byte sums differ need not be parsed.
 */
function same(a: Entry, b: Entry): boolean {
  const { bytes } = a // A large object is unpacked on every access.
  const { bytes: others } = b
  if (bytes.length !== others.length) return false
  let isSame = true
  let sum = 0
  let squares = 0
  for (let index = 0; index < bytes.length; index++) {
    const one = bytes[index] as number
    const other = others[index] as number
    if (one === other) continue
    isSame = false
    sum += one - other
    squares += one * one - other * other
  }
  return isSame || (sum === 0 && squares === 0 && deepEqual(a.object(), b.object()))
}

/** Returns upstream's storage error message if a UID or resource version precondition fails, and otherwise undefined. */
export function preconditionFault({ object, revision }: Found, uid: string | undefined, version: string | undefined): string | undefined {
  const failed = (what: string, wanted: string, is: unknown) =>
    `Precondition failed: ${what} in precondition: ${wanted}, ${what} in object meta: ${is ?? ''}`
  if (uid !== undefined && uid !== object.metadata.uid) return failed('UID', uid, object.metadata.uid)
  return version === undefined || version === String(revision) ? undefined : failed('ResourceVersion', version, revision)
}
