// Writes one object to the store, in a compare-and-swap transaction that is safe to retry.
//
// An acknowledged write is in the store, no write is applied twice, and a conflict is returned with the state that
// caused it. If the outcome of a write cannot be determined, the request times out, as it does upstream.
//
// A create is never resent after an unknown outcome, because its precondition (the key does not exist) becomes true
// again after a delete. Instead, we read the key to find out whether the object was created.

import type { Flow } from '../../../runtime/actor/index.js'
import type { StoreCompare, StoreKeyValue, StoreOp } from '../../../store/storage/index.js'
import { leaseKind, nodeKind } from '../../kinds/index.js'
import { type ApiObject, errors, type StatusError } from '../../object/index.js'
import type { TxnPart } from '../admission/plugin.js'
import type { StoredChange } from '../context/request-history-entry.js'
import { isApply } from '../request/content-negotiation.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { formatStoreFailure } from '../storage/store-client.js'

const decoder = new TextDecoder()

export interface ObjectWrite {
  readonly key: string
  /** The revision that the stored object must have, or 0 if the object must not exist. */
  readonly expectedRevision: number
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined
  /** Additional comparisons and operations to commit in the same transaction. */
  readonly txnParts?: readonly TxnPart[] | undefined
}

export type WriteResult =
  | { readonly ok: true; readonly revision: number }
  /**
   * A comparison failed. The result holds the current value of the key, and the values of the keys of `txnParts`, in
   * order.
   */
  | {
      readonly ok: false
      readonly current: StoreKeyValue | undefined
      readonly txnPartValues: readonly (StoreKeyValue | undefined)[]
    }
  | TooLargeResult

interface TooLargeResult {
  readonly ok: false
  readonly tooLarge: StatusError
}

const noTxnParts: readonly TxnPart[] = []
/**
 * A full store still takes small updates, since deletions, finalizers and statuses need them. It also takes new objects
 * of these kinds, since no cluster starts without them.
 */
const essentialKinds = new Set([leaseKind.schemaName, nodeKind.schemaName])
const quotaAdvice = 'Delete objects, or restart the cluster with a larger --store-quota-bytes'

export function* writeObject(storage: Storage, call: ResourceCall, request: ObjectWrite): Flow<WriteResult> {
  const { historyRecord, commitHooks, work } = call
  let result: WriteResult | undefined
  try {
    if (work !== undefined) yield* work.write(request.value?.length)
    if (commitHooks?.before !== undefined && (yield* hasExpectedRevision(storage, call, request)))
      yield* commitHooks.before()
    if (historyRecord !== undefined) historyRecord.pendingWrites++
    result = yield* commitTxn(storage, call, request)
    if (historyRecord !== undefined) historyRecord.pendingWrites--
    if (result.ok) {
      historyRecord?.recordChange(changeOf(call, request, result.revision))
      commitHooks?.after()
    }
    return result
  } finally {
    for (const part of request.txnParts ?? noTxnParts)
      part.onSettled?.(result?.ok === true ? result.revision : undefined)
  }
}

/**
 * Checks the expected revision against the store. A write that is based on cached state can still turn out to be a
 * conflict or a no-op.
 */
function* hasExpectedRevision(
  { store }: Storage,
  call: ResourceCall,
  { key, expectedRevision }: ObjectWrite
): Flow<boolean> {
  const read = yield* store.range({ key }, call.deadlineMs)
  return read.ok && (read.value.kvs[0]?.modRevision ?? 0) === expectedRevision
}

function changeOf(
  { resource: { kind }, target }: ResourceCall,
  { key, expectedRevision, value }: ObjectWrite,
  revision: number
): StoredChange {
  const type = value === undefined ? 'deleted' : expectedRevision === 0 ? 'created' : 'updated'
  const namespace = kind.namespaced ? target.namespace : ''
  return { type, resource: kind.plural, namespace, name: key.slice(key.lastIndexOf('/') + 1), revision }
}

function* commitTxn(storage: Storage, call: ResourceCall, request: ObjectWrite): Flow<WriteResult> {
  const { key, expectedRevision, value, txnParts = noTxnParts } = request
  const compares: StoreCompare[] = [
    expectedRevision === 0
      ? { key, target: 'create', result: 'equal', operand: 0 }
      : { key, target: 'mod', result: 'equal', operand: expectedRevision }
  ]
  const success: StoreOp[] = [value === undefined ? { type: 'delete', key } : { type: 'put', key, value }]
  const failure: StoreOp[] = [{ type: 'range', key }]
  for (const part of txnParts) {
    for (const compare of part.compares) compares.push(compare)
    for (const op of part.ops) success.push(op)
    for (const read of part.keys) failure.push({ type: 'range', key: read })
  }
  const startMs = storage.ctx.nowMs
  const mayUseReserve = expectedRevision !== 0 || essentialKinds.has(call.resource.kind.schemaName)
  const { outcome, uncertain } = yield* storage.store.txn(
    { compares, success, failure, mayUseReserve },
    call.deadlineMs,
    false
  )
  const operation = value === undefined ? 'delete' : expectedRevision === 0 ? 'create' : 'update'
  storage.metrics.recordStoreRequest(operation, call.resource, storage.ctx.nowMs - startMs)
  if (!outcome.ok) {
    if (expectedRevision === 0 && uncertain && value !== undefined) {
      const read = yield* storage.store.range({ key }, call.deadlineMs)
      const [found] = read.ok ? read.value.kvs : []
      // The UID shows that this request created the object. Other clients may have changed it since.
      if (found !== undefined && uidOf(found.value) === uidOf(value))
        return { ok: true, revision: found.createRevision }
    }
    if (outcome.error.code === 'request too large')
      return { ok: false, tooLarge: errors.requestEntityTooLarge(outcome.error.detail) }
    if (outcome.error.code === 'over quota' && !uncertain)
      throw errors.storageError(`${outcome.error.detail}. ${quotaAdvice}`)
    // A store without a leader rejects every attempt. Upstream's client waits instead, so the request times out.
    if (outcome.error.definite && !uncertain && storage.ctx.nowMs < call.deadlineMs)
      throw errors.serviceUnavailable(`the store is not available: ${formatStoreFailure(outcome.error)}`)
    if (outcome.error.code === 'no space') throw errors.internalError(outcome.error.detail)
    throw errors.timeout('request did not complete within the allotted timeout')
  }
  if (outcome.value.succeeded) return { ok: true, revision: outcome.value.revision }
  const found = outcome.value.results.map(result => (result.type === 'range' ? result.kvs[0] : undefined))
  const [current, ...txnPartValues] = found
  return { ok: false, current, txnPartValues }
}

/**
 * If the store rejected the write as too large, removes `managedFields` from `object` and returns true, so that the
 * caller can retry, as upstream does. Throws instead if there are no managed fields to remove, or if the request is a
 * server-side apply, which needs them.
 */
export function shrinkIfTooLarge(
  call: ResourceCall,
  result: WriteResult,
  object: ApiObject | undefined
): result is TooLargeResult {
  if (!('tooLarge' in result)) return false
  if (object?.metadata.managedFields === undefined || isApply(call)) throw result.tooLarge
  delete object.metadata.managedFields
  return true
}

/**
 * Passes each `TxnPart` the current values of its keys after a failed transaction. An error thrown by a callback
 * propagates to the caller.
 */
export function notifyTxnRejected(
  txnParts: readonly TxnPart[],
  inspected: readonly (StoreKeyValue | undefined)[],
  isLast: boolean
): void {
  let offset = 0
  for (const part of txnParts) {
    part.onConflict?.(inspected.slice(offset, offset + part.keys.length), isLast)
    offset += part.keys.length
  }
}

const uidOf = (stored: Uint8Array): string | undefined => (JSON.parse(decoder.decode(stored)) as ApiObject).metadata.uid
