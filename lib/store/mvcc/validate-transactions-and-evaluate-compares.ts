// Validates transactions and evaluates their compares.

import { compareBytes, decodePackedValue, unreachable } from '../../runtime/std/index.js'
import type { Compare, Op, Txn } from './command.js'
import { type KeyRange, rangeContains } from './key.js'
import { type Failure, failed, type KeyValue } from './key-value.js'
import type { Keyspace } from './keyspace.js'

/** The default of etcd's --max-txn-ops. */
export const txnOpsMaxDefault = 128

/**
 * Runs the checks that do not depend on the store's state. Callers should also run them before they propose a
 * transaction.
 */
export function validateTxnOps(txn: Txn, opsMax: number): Failure | undefined {
  return checkTxnRequest(txn, opsMax) ?? checkDuplicateKeys(txn)
}

/**
 * As in etcd's checkTxnRequest, the operations of a transaction count against the limit for its nested transactions.
 */
function checkTxnRequest({ compares, success, failure }: Txn, opsMax: number): Failure | undefined {
  const used = Math.max(compares.length, success.length, failure.length)
  if (used > opsMax) return failed('tooManyOps')
  for (const { key } of compares) if (key === '') return failed('emptyKey')
  return checkOps(success, opsMax - used) ?? checkOps(failure, opsMax - used)
}

function checkOps(ops: readonly Op[], opsLeft: number): Failure | undefined {
  for (const op of ops) {
    const error = checkOp(op, opsLeft)
    if (error !== undefined) return error
  }
  return undefined
}

function checkOp(op: Op, opsLeft: number): Failure | undefined {
  switch (op.type) {
    case 'txn':
      return checkTxnRequest(op, opsLeft)
    case 'put':
      if (op.key === '') return failed('emptyKey')
      if (op.ignoreValue === true && op.value.length > 0) return failed('valueProvided')
      return op.ignoreLease === true && (op.lease ?? 0) !== 0 ? failed('leaseProvided') : undefined
    case 'delete':
    case 'range':
      return op.key === '' ? failed('emptyKey') : undefined
    default:
      return failed('keyNotFound') // etcd returns this error for an unknown operation.
  }
}

/** The keys that a list of operations may put, and the ranges that it may delete. */
interface WriteSet {
  readonly puts: Set<string>
  readonly deletes: KeyRange[]
}

/**
 * Most branches have a single operation that is not a nested transaction. They cannot have duplicate keys and are
 * skipped.
 */
function checkDuplicateKeys({ success, failure }: Txn): Failure | undefined {
  for (const ops of [success, failure]) {
    if (ops.length > 1 || ops[0]?.type === 'txn') if (writeSetOf(ops) === undefined) return failed('duplicateKey')
  }
  return undefined
}

/**
 * Returns the keys that the operations may change, or undefined if a key is put twice or is both put and deleted. A
 * revision can change a key only once (etcd's checkIntervals). The two branches of a nested transaction are mutually
 * exclusive, so they may change the same key.
 *
 * Unlike etcd, we also reject a put in a nested transaction if a later sibling deletes its key.
 */
function writeSetOf(ops: readonly Op[]): WriteSet | undefined {
  const writes: WriteSet = { puts: new Set(), deletes: [] }
  for (const op of ops) if (op.type === 'delete') writes.deletes.push(op)
  for (const op of ops) {
    if (op.type !== 'txn') continue
    const branches = [writeSetOf(op.success), writeSetOf(op.failure)]
    for (const branch of branches) if (branch === undefined || hasConflict(writes, branch)) return undefined
    for (const branch of branches) {
      for (const key of branch?.puts ?? []) writes.puts.add(key)
      writes.deletes.push(...(branch?.deletes ?? []))
    }
  }
  for (const op of ops) {
    if (op.type !== 'put') continue
    if (writes.puts.has(op.key) || writes.deletes.some(range => rangeContains(range, op.key))) return undefined
    writes.puts.add(op.key)
  }
  return writes
}

function hasConflict(writes: WriteSet, { puts, deletes }: WriteSet): boolean {
  for (const key of puts)
    if (writes.puts.has(key) || writes.deletes.some(range => rangeContains(range, key))) return true
  if (deletes.length > 0)
    for (const key of writes.puts) if (deletes.some(range => rangeContains(range, key))) return true
  return false
}

export function evaluateCompare(keyspace: Keyspace, compare: Compare): boolean {
  let found = 0
  let holds = true
  keyspace.visit(compare, history => {
    const kv = history.at(Number.POSITIVE_INFINITY)
    if (kv === undefined) return
    found++
    if (holds) holds = matchesResult(compare, orderOf(compare, kv))
  })
  if (found > 0) return holds
  // As in etcd, every value comparison fails for a missing key, and its version, revisions and lease count as 0.
  return compare.target === 'value' ? false : matchesResult(compare, Math.sign(0 - compare.number))
}

function orderOf(compare: Compare, kv: KeyValue): number {
  switch (compare.target) {
    case 'value':
      return compareBytes(decodePackedValue(kv.value), compare.value)
    case 'version':
      return Math.sign(kv.version - compare.number)
    case 'create':
      return Math.sign(kv.createRevision - compare.number)
    case 'mod':
      return Math.sign(kv.modRevision - compare.number)
    case 'lease':
      return Math.sign(kv.lease - compare.number)
    default:
      return unreachable(compare)
  }
}

function matchesResult({ result }: Compare, order: number): boolean {
  switch (result) {
    case 'equal':
      return order === 0
    case 'notEqual':
      return order !== 0
    case 'greater':
      return order > 0
    case 'less':
      return order < 0
    default:
      return unreachable(result)
  }
}
