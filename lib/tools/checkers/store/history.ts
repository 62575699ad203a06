// A store history records the clients' requests, their times and their outcomes. Times are microseconds on a single
// clock that no client can read.

import type { Failure, Outcome } from '../../../runtime/actor/index.js'
import { equalBytes } from '../../../runtime/std/index.js'
import type {
  StoreCompare,
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreOpResult,
  StoreRange,
  StoreRangeResponse,
  StoreTxn,
  StoreTxnResponse,
  StoreWatch
} from '../../../store/storage/index.js'

interface Invocation {
  readonly client: string
  readonly to: string
  readonly invokedUs: number
  /** This is Infinity if the operation has not returned, in which case it may take effect at any later time. */
  returnedUs: number
}

/** An operation without an outcome is indeterminate, because its client stopped before the response arrived. */
export type StoreOperation = Invocation &
  (
    | { readonly kind: 'txn'; readonly txn: StoreTxn; outcome: Outcome<StoreTxnResponse> | undefined }
    | { readonly kind: 'range'; readonly query: StoreRange; outcome: Outcome<StoreRangeResponse> | undefined }
    | { readonly kind: 'revision'; outcome: Outcome<{ readonly revision: number }> | undefined }
    | {
        readonly kind: 'compact'
        readonly revision: number
        outcome: Outcome<{ readonly revision: number }> | undefined
      }
  )
export type TxnOperation = StoreOperation & { readonly kind: 'txn' }
export type RangeOperation = StoreOperation & { readonly kind: 'range' }

export interface WatchedBatch {
  readonly atUs: number
  readonly revision: number
  readonly events: readonly StoreEvent[]
}

/** A single watch stream, from its opening to its end. A client that resumes on a new stream starts a new record. */
export interface WatchRecord {
  readonly client: string
  readonly to: string
  readonly request: StoreWatch
  readonly openedUs: number
  readonly batches: WatchedBatch[]
  /** How the watch ended, or undefined while it is open. */
  ended: Failure | 'closed' | undefined
}

export interface StoreHistory {
  readonly operations: readonly StoreOperation[]
  readonly watches: readonly WatchRecord[]
  /** Whether operations were omitted. If so, a revision that no write claims may have made any change. */
  readonly partial?: boolean
}

/**
 * Whether a transaction changed anything, according to its response. Only then did it create the revision in the
 * response.
 */
export function hasWritten(txn: StoreTxn, response: BranchResults): boolean {
  const { succeeded, results } = response
  return (succeeded ? txn.success : txn.failure).some((op, index) => {
    const result = results[index]
    if (op.type === 'txn') return result?.type === 'txn' && hasWritten(op, result)
    return op.type === 'put' || (result?.type === 'delete' && result.deleted > 0)
  })
}

type BranchResults = Pick<StoreTxnResponse, 'succeeded' | 'results'>

/** An operation of a transaction that is not itself a nested transaction. */
export type LeafOp = Exclude<StoreOp, { readonly type: 'txn' }>

/**
 * Returns the operations that a transaction executed according to its response, each with its result. Nested
 * transactions are flattened.
 */
export function executedOps(
  txn: StoreTxn,
  { succeeded, results }: BranchResults
): (readonly [LeafOp, StoreOpResult | undefined])[] {
  return (succeeded ? txn.success : txn.failure).flatMap((op, index) => {
    const result = results[index]
    if (op.type !== 'txn') return [[op, result] as const]
    return result?.type === 'txn' ? executedOps(op, result) : []
  })
}

/** Returns the operations in all branches of a transaction, including nested ones. */
export function possibleOpsOf({ success, failure }: StoreTxn): LeafOp[] {
  return [...success, ...failure].flatMap(op => (op.type === 'txn' ? possibleOpsOf(op) : [op]))
}

/** Returns the comparisons of a transaction and of its nested transactions. */
export function comparesOf({ compares, success, failure }: StoreTxn): StoreCompare[] {
  return [...compares, ...[...success, ...failure].flatMap(op => (op.type === 'txn' ? comparesOf(op) : []))]
}

/**
 * Returns the revision of a response. It is undefined for failures, and for compactions, whose responses have no
 * position in the order.
 */
export function revisionOf(operation: StoreOperation): number | undefined {
  if (operation.kind === 'compact' || operation.outcome?.ok !== true) return undefined
  return operation.outcome.value.revision
}

export const equalKeyValues = (a: StoreKeyValue, b: StoreKeyValue): boolean =>
  a === b ||
  (a.key === b.key &&
    a.modRevision === b.modRevision &&
    a.version === b.version &&
    a.createRevision === b.createRevision &&
    a.lease === b.lease &&
    equalBytes(a.value, b.value))

/** Ignores `prev`, because not every watch requests it. */
export const equalEvents = (a: StoreEvent, b: StoreEvent): boolean => a.type === b.type && equalKeyValues(a.kv, b.kv)

export function equalLists<V>(a: readonly V[], b: readonly V[], equal: (a: V, b: V) => boolean): boolean {
  if (a.length !== b.length) return false
  for (let index = 0; index < a.length; index++) if (!equal(a[index] as V, b[index] as V)) return false
  return true
}
