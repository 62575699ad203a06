// Compares the responses of store operations, and extracts their key-values.

import type { StoreKeyValue, StoreOpResult, StoreRangeAnswer, StoreTxnAnswer } from '../../store/storage/index.js'
import { equalKeyValues, equalLists, type Operation, opsOf, performed, type TxnOperation } from './history.js'

/** A range response without its revision. */
export type Found = Omit<StoreRangeAnswer, 'revision'>

/** Whether a transaction reads at an earlier revision, so that it depends on more than the current state. */
export const isPast = (txn: TxnOperation['txn']): boolean => opsOf(txn).some(op => op.type === 'range' && (op.revision ?? 0) > 0)

/** Returns the complete key-values in a response, which reveal what earlier revisions wrote. Keys-only results are skipped. */
export function keyValuesOf(operation: Operation): readonly StoreKeyValue[] {
  if (operation.outcome?.ok !== true) return []
  if (operation.kind === 'range') return operation.query.keysOnly === true ? [] : operation.outcome.value.kvs
  if (operation.kind !== 'txn') return []
  return performed(operation.txn, operation.outcome.value).flatMap(([op, result]) => {
    if (result?.type === 'delete') return result.prevs
    if (result?.type === 'put') return result.prev ?? []
    return result?.type === 'range' && !(op.type === 'range' && op.keysOnly === true) ? result.kvs : []
  })
}

export const equalRangeAnswers = (a: Found, b: Found): boolean =>
  a.count === b.count && a.more === b.more && equalLists(a.kvs, b.kvs, equalKeyValues)

export function equalTxnAnswers(a: StoreTxnAnswer, b: StoreTxnAnswer): boolean {
  return a.succeeded === b.succeeded && a.revision === b.revision && equalLists(a.results, b.results, equalResults)
}

function equalResults(one: StoreOpResult, other: StoreOpResult): boolean {
  if (one.type === 'range') return other.type === 'range' && equalRangeAnswers(one, other)
  if (one.type === 'txn')
    return other.type === 'txn' && one.succeeded === other.succeeded && equalLists(one.results, other.results, equalResults)
  if (one.type === 'delete')
    return other.type === 'delete' && one.deleted === other.deleted && equalLists(one.prevs, other.prevs, equalKeyValues)
  if (other.type !== 'put' || one.prev === undefined || other.prev === undefined) return other.type === 'put' && one.prev === other.prev
  return equalKeyValues(one.prev, other.prev)
}
