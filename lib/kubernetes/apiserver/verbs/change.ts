// Change: read, decide, write, and again if somebody else wrote in between (upstream's GuaranteedUpdate).
//
// The first decision is made on the cache's state, which may be old: an error or a change of nothing is believed only of the state
// the store confirms.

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

/** What to make of the current state. `txnParts` go along in the transaction. */
export type Decision = Outcome & { readonly txnParts?: readonly TxnPart[] }

/** What there is, as a decision is given it. */
export interface Found {
  /** In the version of the request. Whoever decides may change it; an update does not, and shares its parts. */
  readonly object: ApiObject
  readonly revision: number
  readonly dryRun: boolean
}

export interface Changed {
  /** The state after the change; of a removal the last one. */
  readonly entry: Entry
  readonly removed: boolean
}

/**
 * Undefined: there is no such object. `decide` may wait: what it decided on is compared when it is written. `latest`: a state that the
 * caller has just written, and that the cache may not have yet.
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

/** The entry that an `object` in these bytes makes at a revision; without them, the `old` one. Each is a copy, so it is made only if needed. */
const showing =
  ({ resource, cacher }: Call, old: Entry, object: ApiObject | undefined, stored: Uint8Array | undefined) =>
  (revision: number): Entry => {
    if (object === undefined || stored === undefined) return old
    const entry = cacher.format.decode(old.key, stored, revision)
    if (entry === undefined) throw errors.internalError('the object to be written is none of its kind')
    learn(resource, entry, object)
    return entry
  }

/** The state of one key as the store has it now. */
export function* readEntry(registry: Registry, call: Call, key: string): Flow<Entry | undefined> {
  const read = yield* registry.store.range({ key }, call.deadlineMs)
  if (!read.ok) throw errors.timeout(`the store does not answer: ${failureText(read.error)}`)
  return entryOf(call, key, read.value.kvs[0])
}

const entryOf = ({ cacher }: Call, key: string, kv: StoreKeyValue | undefined): Entry | undefined =>
  kv === undefined ? undefined : cacher.format.decode(key, kv.value, kv.modRevision)

/** It is to be written anew, though nothing of it changes: in another version of its kind, or by another key. */
const isStale = ({ transformer }: Registry, { key, writtenAs }: Entry): boolean => writtenAs !== undefined || transformer.isStale(key)

/** The same but for the order of members, which clients choose. That moves bytes and changes none: where their sums differ, nobody needs to read them. */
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

/** Why an object is not the one that a client means, in the words of upstream's storage. Undefined: it is. */
export function preconditionFault({ object, revision }: Found, uid: string | undefined, version: string | undefined): string | undefined {
  const failed = (what: string, wanted: string, is: unknown) =>
    `Precondition failed: ${what} in precondition: ${wanted}, ${what} in object meta: ${is ?? ''}`
  if (uid !== undefined && uid !== object.metadata.uid) return failed('UID', uid, object.metadata.uid)
  return version === undefined || version === String(revision) ? undefined : failed('ResourceVersion', version, revision)
}
