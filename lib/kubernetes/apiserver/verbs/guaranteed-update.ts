// Runs a read-modify-write loop that retries if another write came in between (upstream's GuaranteedUpdate).
//
// The first attempt uses the cached object, which may be stale. An error or a no-op result is therefore accepted only
// after the store confirms that the object is current.

import type { Flow } from '../../../runtime/actor/index.js'
import type { StoreKeyValue } from '../../../store/storage/index.js'
import { type ApiObject, deepEqual, errors, StatusError } from '../../object/index.js'
import type { TxnPart } from '../admission/plugin.js'
import { captureAspects, recordWrite } from '../history/write-recorder.js'
import { cacheConversion, convertEntries, objectInVersion, toStorageVersion } from '../request/conversion.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import type { DeletionDecision } from '../resources/deletion-rules.js'
import { formatStoreFailure } from '../storage/store-client.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { Registry } from './handler-dependencies.js'
import { notifyTxnRejected, shrinkIfTooLarge, writeObject } from './store-write.js'

const attemptsMax = 32

/** The action to take on the current object. `txnParts` are committed in the same transaction. */
export type UpdateDecision = DeletionDecision & { readonly txnParts?: readonly TxnPart[] }

/** The current state of the object, as passed to the `decide` callback. */
export interface CurrentObject {
  /**
   * The object in the request's API version. The callback may modify it. The update verb does not, because the new
   * object shares nested values with it.
   */
  readonly object: ApiObject
  readonly revision: number
  readonly dryRun: boolean
}

export interface UpdateResult {
  /** The state after the change, or the final state if the object was removed. */
  readonly entry: CacheEntry
  readonly removed: boolean
}

/**
 * Returns undefined if the object does not exist. `decide` may wait, because the write succeeds only if the revision
 * that it saw is still current. `latest` is an entry that the caller has just written and that the cache may not have
 * yet.
 */
export function* guaranteedUpdate(
  registry: Registry,
  call: ResourceCall,
  dryRun: boolean,
  decide: (found: CurrentObject) => Flow<UpdateDecision>,
  latest?: CacheEntry
): Flow<UpdateResult | undefined> {
  const { resource, cacher } = call
  const key = keyOf(resource, call.target.namespace, call.target.name)
  let entry = latest ?? cacher.get(key)
  let confirmed = false
  let dropsManagedFields = false // True once the object has proved too large to store with its `managedFields`.
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    if (entry === undefined && !confirmed) {
      entry = yield* readEntry(registry, call, key)
      confirmed = true
    }
    if (entry === undefined) return undefined
    yield* convertEntries(registry, resource, [entry])
    const current = currentOf(call, entry)
    const before = captureAspects(registry.ctx, call, current)
    let decision: UpdateDecision
    try {
      decision = yield* decide({ object: current, revision: entry.revision, dryRun })
    } catch (error) {
      if (confirmed || !(error instanceof StatusError)) throw error
      const fresh: CacheEntry | undefined = yield* readEntry(registry, call, key)
      if (fresh?.revision === entry.revision) throw error
      entry = fresh
      confirmed = true
      continue
    }
    const object =
      decision.kind === 'keep' ? undefined : decision.kind === 'store' ? decision.object : decision.responseObject
    if (dropsManagedFields) delete object?.metadata.managedFields
    const next = object && cacher.format.encode(yield* toStorageVersion(registry, resource, object))
    const entryAt = lazyEntry(call, entry, object, next)
    const isSame =
      next === undefined || (cacher.format.hasSameLength(entry, next) && hasSameContent(entry, entryAt(entry.revision)))
    if (decision.kind !== 'remove' && isSame && !(next !== undefined && needsRewrite(registry, entry))) {
      if (confirmed) return { entry, removed: false }
      const fresh: CacheEntry | undefined = yield* readEntry(registry, call, key)
      if (fresh?.revision === entry.revision) return { entry, removed: false }
      entry = fresh
      confirmed = true
      continue
    }
    const removed = decision.kind === 'remove'
    if (dryRun) return { entry: entryAt(entry.revision), removed }
    const { txnParts } = decision
    const value = removed ? undefined : next
    const written = yield* writeObject(registry, call, { key, expectedRevision: entry.revision, value, txnParts })
    if (written.ok) {
      const { revision } = written
      recordWrite(registry.ctx, call, {
        revision,
        previous: entry.revision,
        before,
        object: object ?? current,
        isRemoved: removed
      })
      return { entry: entryAt(revision), removed }
    }
    if (shrinkIfTooLarge(call, written, object)) {
      dropsManagedFields = true
      continue
    }
    if (txnParts !== undefined && written.current?.modRevision === entry.revision)
      notifyTxnRejected(txnParts, written.txnPartValues, attempt === attemptsMax)
    entry = entryOf(call, key, written.current)
    confirmed = true
  }
  throw errors.conflict(resource.groupResource, call.target.name)
}

function currentOf({ resource }: ResourceCall, entry: CacheEntry): ApiObject {
  const object = objectInVersion(resource, entry)
  resource.kind.storedDefaults?.(object)
  return object
}

/**
 * Returns a function that builds the new entry at a given revision, or returns `old` if there is no new object. It is
 * lazy because building an entry copies its bytes.
 */
const lazyEntry =
  (
    { resource, cacher }: ResourceCall,
    old: CacheEntry,
    object: ApiObject | undefined,
    stored: Uint8Array | undefined
  ) =>
  (revision: number): CacheEntry => {
    if (object === undefined || stored === undefined) return old
    const entry = cacher.format.decode(old.key, stored, revision)
    if (entry === undefined) throw errors.internalError('the object to be written is none of its kind')
    cacheConversion(resource, entry, object)
    return entry
  }

/** Reads the current state of a key from the store, bypassing the cache. */
export function* readEntry(registry: Registry, call: ResourceCall, key: string): Flow<CacheEntry | undefined> {
  const read = yield* registry.store.range({ key }, call.deadlineMs)
  if (!read.ok) throw errors.timeout(`the store does not respond: ${formatStoreFailure(read.error)}`)
  return entryOf(call, key, read.value.kvs[0])
}

const entryOf = ({ cacher }: ResourceCall, key: string, kv: StoreKeyValue | undefined): CacheEntry | undefined =>
  kv === undefined ? undefined : cacher.format.decode(key, kv.value, kv.modRevision)

/**
 * Returns whether an unchanged object must still be rewritten, because its storage version or encryption key is
 * outdated.
 */
const needsRewrite = ({ transformer }: Registry, { key, writtenAs }: CacheEntry): boolean =>
  writtenAs !== undefined || transformer.isStale(key)

/**
 * Returns whether two entries are equal apart from the order of their fields, which clients choose. Reordering only
 * permutes the bytes, so entries whose byte sums differ need not be parsed.
 */
function hasSameContent(a: CacheEntry, b: CacheEntry): boolean {
  const { bytes } = a // A large object is unpacked on every access.
  const { bytes: otherBytes } = b
  if (bytes.length !== otherBytes.length) return false
  let isSame = true
  let sum = 0
  let squares = 0
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index] as number
    const otherByte = otherBytes[index] as number
    if (byte === otherByte) continue
    isSame = false
    sum += byte - otherByte
    squares += byte * byte - otherByte * otherByte
  }
  return isSame || (sum === 0 && squares === 0 && deepEqual(a.object(), b.object()))
}

/**
 * Returns upstream's storage error message if a UID or resource version precondition fails, and otherwise undefined.
 */
export function preconditionFailure(
  { object, revision }: CurrentObject,
  uid: string | undefined,
  version: string | undefined
): string | undefined {
  const formatFailure = (fieldName: string, expected: string, actual: unknown) =>
    `Precondition failed: ${fieldName} in precondition: ${expected}, ${fieldName} in object meta: ${actual ?? ''}`
  if (uid !== undefined && uid !== object.metadata.uid) return formatFailure('UID', uid, object.metadata.uid)
  return version === undefined || version === String(revision)
    ? undefined
    : formatFailure('ResourceVersion', version, revision)
}
