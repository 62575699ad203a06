// Compares the responses of store operations, and extracts their key-values.

import type {
  StoreKeyValue,
  StoreOpResult,
  StoreRangeResponse,
  StoreTxnResponse
} from '../../../store/storage/index.js'
import {
  equalKeyValues,
  equalLists,
  executedOps,
  possibleOpsOf,
  type StoreOperation,
  type TxnOperation
} from './history.js'

/** A range response without its revision. */
export type RangeContents = Omit<StoreRangeResponse, 'revision'>

/** Whether a transaction reads at an earlier revision, so that it depends on more than the current state. */
export const readsPastRevision = (txn: TxnOperation['txn']): boolean =>
  possibleOpsOf(txn).some(op => op.type === 'range' && (op.revision ?? 0) > 0)

/**
 * Returns the complete key-values in a response, which reveal what earlier revisions wrote. Keys-only results are
 * skipped.
 */
export function keyValuesOf(operation: StoreOperation): readonly StoreKeyValue[] {
  if (operation.outcome?.ok !== true) return []
  if (operation.kind === 'range') return operation.query.keysOnly === true ? [] : operation.outcome.value.kvs
  if (operation.kind !== 'txn') return []
  return executedOps(operation.txn, operation.outcome.value).flatMap(([op, result]) => {
    if (result?.type === 'delete') return result.prevs
    if (result?.type === 'put') return result.prev ?? []
    return result?.type === 'range' && !(op.type === 'range' && op.keysOnly === true) ? result.kvs : []
  })
}

export const equalRangeResponses = (a: RangeContents, b: RangeContents): boolean =>
  a.count === b.count && a.more === b.more && equalLists(a.kvs, b.kvs, equalKeyValues)

export function equalTxnResponses(a: StoreTxnResponse, b: StoreTxnResponse): boolean {
  return a.succeeded === b.succeeded && a.revision === b.revision && equalLists(a.results, b.results, equalResults)
}

function equalResults(a: StoreOpResult, b: StoreOpResult): boolean {
  if (a.type === 'range') return b.type === 'range' && equalRangeResponses(a, b)
  if (a.type === 'txn')
    return b.type === 'txn' && a.succeeded === b.succeeded && equalLists(a.results, b.results, equalResults)
  if (a.type === 'delete')
    return b.type === 'delete' && a.deleted === b.deleted && equalLists(a.prevs, b.prevs, equalKeyValues)
  if (b.type !== 'put' || a.prev === undefined || b.prev === undefined) return b.type === 'put' && a.prev === b.prev
  return equalKeyValues(a.prev, b.prev)
}
