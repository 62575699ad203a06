// Writing: one object written by a transaction that compares what it replaces, so that it may be sent again.
//
// Guarantee: what is acknowledged is in the store; a write happens once; a conflict is told with the state that caused it. If it cannot
// be known whether the write happened, the call times out, as upstream's does. A creation is sent once, since that there is no such
// object holds again after a deletion; when its answer is lost, what there is may show that it was made.

import type { Flow } from '../../../runtime/actor/index.js'
import { equalBytes } from '../../../runtime/std/index.js'
import type { StoreCompare, StoreKeyValue, StoreOp } from '../../../store/storage/index.js'
import { leaseKind, nodeKind } from '../../kinds/index.js'
import { type ApiObject, errors, type StatusError } from '../../object/index.js'
import type { TxnPart } from '../admission/plugin.js'
import type { StoredChange } from '../context/history-entry.js'
import type { Call } from '../request/call.js'
import { isApply } from '../request/negotiation.js'
import type { Storage } from '../storage/storage.js'
import { failureText } from '../storage/store-client.js'

const decoder = new TextDecoder()

export interface Write {
  readonly key: string
  /** The revision of the state to replace; 0: there must be none. */
  readonly expected: number
  /** Undefined: delete. */
  readonly value: Uint8Array | undefined
  /** What goes along in the same transaction. */
  readonly txnParts?: readonly TxnPart[] | undefined
}

export type Written =
  | { readonly ok: true; readonly revision: number }
  /** Something was not as expected: the state of the key, and those of the txnParts' keys, in their order. */
  | { readonly ok: false; readonly current: StoreKeyValue | undefined; readonly inspected: readonly (StoreKeyValue | undefined)[] }
  | TooLarge

interface TooLarge {
  readonly ok: false
  readonly tooLarge: StatusError
}

const none: readonly TxnPart[] = []
/**
 * A full store still takes small updates, since deletions, finalizers and statuses need them. It also takes new objects of these kinds,
 * since no cluster starts without them.
 */
const essentialKinds = new Set([leaseKind.schemaName, nodeKind.schemaName])
const makeRoom = 'Delete objects, or restart the cluster with a larger --store-quota-bytes'

export function* write(storage: Storage, call: Call, request: Write): Flow<Written> {
  const { record, commits } = call
  let written: Written | undefined
  try {
    if (commits?.before !== undefined && (yield* isAsExpected(storage, call, request))) yield* commits.before()
    if (record !== undefined) record.committing++
    written = yield* attempt(storage, call, request)
    if (record !== undefined) record.committing--
    if (written.ok) {
      record?.stored(changeOf(call, request, written.revision))
      commits?.after()
    }
    return written
  } finally {
    for (const part of request.txnParts ?? none) part.settled?.(written?.ok === true ? written.revision : undefined)
  }
}

/** A write that was decided on the cache's state may yet turn out to be a conflict, or to change nothing. */
function* isAsExpected({ store }: Storage, call: Call, { key, expected }: Write): Flow<boolean> {
  const read = yield* store.range({ key }, call.deadlineMs)
  return read.ok && (read.value.kvs[0]?.modRevision ?? 0) === expected
}

function changeOf({ resource: { kind }, target }: Call, { key, expected, value }: Write, revision: number): StoredChange {
  const type = value === undefined ? 'deleted' : expected === 0 ? 'created' : 'updated'
  const namespace = kind.namespaced ? target.namespace : ''
  return { type, resource: kind.plural, namespace, name: key.slice(key.lastIndexOf('/') + 1), revision }
}

function* attempt(storage: Storage, call: Call, request: Write): Flow<Written> {
  const { key, expected, value, txnParts = none } = request
  const compares: StoreCompare[] = [
    expected === 0 ? { key, target: 'create', result: 'equal', operand: 0 } : { key, target: 'mod', result: 'equal', operand: expected }
  ]
  const success: StoreOp[] = [value === undefined ? { type: 'delete', key } : { type: 'put', key, value }]
  const failure: StoreOp[] = [{ type: 'range', key }]
  for (const part of txnParts) {
    for (const compare of part.compares) compares.push(compare)
    for (const op of part.ops) success.push(op)
    for (const read of part.keys) failure.push({ type: 'range', key: read })
  }
  const startMs = storage.ctx.nowMs
  const mayUseReserve = expected !== 0 || essentialKinds.has(call.resource.kind.schemaName)
  const { outcome, uncertain } = yield* storage.store.txn({ compares, success, failure, mayUseReserve }, call.deadlineMs, expected !== 0)
  const operation = value === undefined ? 'delete' : expected === 0 ? 'create' : 'update'
  storage.metrics.stored(operation, call.resource, storage.ctx.nowMs - startMs)
  if (!outcome.ok) {
    if (expected === 0 && uncertain && value !== undefined) {
      const read = yield* storage.store.range({ key }, call.deadlineMs)
      const [found] = read.ok ? read.value.kvs : []
      // Created by us, and perhaps changed by others since.
      if (found !== undefined && uidOf(found.value) === uidOf(value)) return { ok: true, revision: found.createRevision }
    }
    if (outcome.error.code === 'request too large') return { ok: false, tooLarge: errors.requestEntityTooLarge(outcome.error.detail) }
    if (outcome.error.code === 'over quota' && !uncertain) throw errors.storageError(`${outcome.error.detail}. ${makeRoom}`)
    if (outcome.error.definite && !uncertain) throw errors.serviceUnavailable(`the store is not available: ${failureText(outcome.error)}`)
    if (outcome.error.code === 'no space') throw errors.internalError(outcome.error.detail)
    throw errors.timeout('request did not complete within the allotted timeout')
  }
  if (outcome.value.succeeded) return { ok: true, revision: outcome.value.revision }
  const found = outcome.value.results.map(result => (result.type === 'range' ? result.kvs[0] : undefined))
  const [current, ...inspected] = found
  if (uncertain) {
    // An earlier attempt of ours may be what the comparison met.
    if (value === undefined ? current === undefined : current !== undefined && equalBytes(current.value, value)) {
      return { ok: true, revision: current?.modRevision ?? outcome.value.revision }
    }
    throw errors.timeout('it is not known whether the write took effect')
  }
  return { ok: false, current, inspected }
}

/**
 * True: the store did not take it for its size, and `object` has lost its managedFields, so that it may be tried again, as upstream does.
 * Throws if that cannot help. An applier depends on them.
 */
export function isTooLarge(call: Call, written: Written, object: ApiObject | undefined): written is TooLarge {
  if (!('tooLarge' in written)) return false
  if (object?.metadata.managedFields === undefined || isApply(call)) throw written.tooLarge
  delete object.metadata.managedFields
  return true
}

/** Tells each TxnPart of its keys; throws what one of them throws. */
export function tellRefused(txnParts: readonly TxnPart[], inspected: readonly (StoreKeyValue | undefined)[], isLast: boolean): void {
  let at = 0
  for (const part of txnParts) {
    part.refused?.(inspected.slice(at, at + part.keys.length), isLast)
    at += part.keys.length
  }
}

const uidOf = (stored: Uint8Array): string | undefined => (JSON.parse(decoder.decode(stored)) as ApiObject).metadata.uid
