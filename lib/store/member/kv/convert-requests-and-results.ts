// Converts between the store's protocol (lib/store/storage) and the state machine's commands and results
// (lib/store/mvcc).

import { type Rejection, reject } from '../../../runtime/actor/index.js'
import { decodePackedValue, isPacked, packValue, unpackedLength } from '../../../runtime/std/index.js'
import {
  type CommandResult,
  type Compare,
  type Failure,
  type FailureCode,
  hasPackedValue,
  type KeyValue,
  type Mvcc,
  type Op,
  type OpResult,
  type Txn,
  txnOpsMaxDefault,
  unpackedValueBytesOf,
  validateTxnOps
} from '../../mvcc/index.js'
import type {
  StoreCompare,
  StoreOp,
  StoreOpResult,
  StoreRange,
  StoreRangeResponse,
  StoreRejectionCode,
  StoreTxn
} from '../../storage/index.js'
import type { CommandResponse } from '../protocol.js'

/**
 * Maps the state machine's failure codes to the protocol's. The detail of a rejection remains etcd's text, which etcd's
 * clients compare.
 */
const rejectionCodes: Readonly<Record<FailureCode, StoreRejectionCode>> = {
  compacted: 'compacted',
  future: 'future revision',
  emptyKey: 'empty key',
  keyNotFound: 'key not found',
  valueProvided: 'value provided',
  leaseProvided: 'lease provided',
  tooManyOps: 'too many ops',
  duplicateKey: 'duplicate key',
  leaseNotFound: 'lease not found',
  leaseExists: 'lease exists',
  leaseTtlTooLarge: 'lease ttl too large',
  noSpace: 'no space',
  corrupt: 'corrupt',
  rootUserNotFound: 'root user not found',
  rootRoleNotGranted: 'root role not granted',
  userExists: 'user exists',
  userEmpty: 'user empty',
  userNotFound: 'user not found',
  roleExists: 'role exists',
  roleEmpty: 'role empty',
  roleNotFound: 'role not found',
  roleNotGranted: 'role not granted',
  authFailed: 'auth failed',
  permissionNotGranted: 'permission not granted',
  permissionDenied: 'permission denied',
  authNotEnabled: 'auth not enabled',
  authRevisionOld: 'auth revision old',
  invalidAuthManagement: 'invalid auth management',
  tooManyOfAuth: 'too many of auth'
}

export const toRejection = ({ code, message }: Failure): Rejection => reject(rejectionCodes[code], message)

export function readRange(mvcc: Mvcc, query: StoreRange): StoreRangeResponse | Rejection {
  const result = mvcc.range(query)
  if ('type' in result) return toRejection(result)
  const page = query.bytesMax === undefined ? result.kvs : limitToBytes(result.kvs, query.bytesMax)
  const kvs = query.packed === true ? page : unpackValues(page)
  return { kvs, count: result.count, more: result.more || page.length < result.kvs.length, revision: mvcc.revision }
}

function limitToBytes(kvs: readonly KeyValue[], bytesMax: number): readonly KeyValue[] {
  let count = 0
  for (let bytes = 0; count < kvs.length && bytes < bytesMax; count++)
    bytes += unpackedValueBytesOf(kvs[count] as KeyValue)
  return kvs.slice(0, count)
}

/** Unpacks all packed values. Returns the same array if there are none. */
export const unpackValues = (kvs: readonly KeyValue[]): readonly KeyValue[] =>
  kvs.some(hasPackedValue) ? kvs.map(unpackValue) : kvs

export const unpackValue = (kv: KeyValue): KeyValue =>
  hasPackedValue(kv) ? { ...kv, value: decodePackedValue(kv.value) } : kv

export function toCommandResponse(result: CommandResult, revision: number): CommandResponse | Rejection {
  switch (result.type) {
    case 'failed':
      return toRejection(result)
    case 'txn':
      return { succeeded: result.succeeded, revision, results: result.results.map(toOpResponse) }
    case 'leaseGrant':
      return { id: result.id, ttlSeconds: result.ttlSeconds, revision }
    case 'alarm':
      return { alarms: result.alarms, revision }
    default:
      return { revision }
  }
}

export function toTxnCommand({ compares, success, failure, packed: arePacked = false }: StoreTxn): Txn {
  const toOp = (op: StoreOp): Op => {
    if (op.type === 'txn') return toTxnCommand({ ...op, packed: arePacked })
    // A plain value that happens to look packed is packed, so that unpacking returns the original bytes.
    if (op.type === 'put' && !arePacked && isPacked(op.value)) return { ...op, value: packValue(op.value) } as Op
    return op as Op
  }
  return { type: 'txn', compares: compares.map(toCompare), success: success.map(toOp), failure: failure.map(toOp) }
}

function toCompare(compare: StoreCompare): Compare {
  const { key, end, result } = compare
  if (compare.target === 'value') return { key, end, result, target: 'value', value: compare.operand }
  return { key, end, result, target: compare.target, number: compare.operand }
}

function toOpResponse(result: OpResult): StoreOpResult {
  switch (result.type) {
    case 'put':
      return result.prev === undefined ? { type: 'put' } : { type: 'put', prev: unpackValue(result.prev) }
    case 'delete':
      return { type: 'delete', deleted: result.deleted, prevs: unpackValues(result.prevs) }
    case 'range':
      return { type: 'range', kvs: unpackValues(result.kvs), count: result.count, more: result.more }
    case 'txn':
      return { type: 'txn', succeeded: result.succeeded, results: result.results.map(toOpResponse) }
  }
}

/** Validates a transaction before it is proposed, so that no malformed command enters the log. */
export function validateTxn(txn: Txn, bytesMax: number): Rejection | undefined {
  const failure = validateTxnOps(txn, txnOpsMaxDefault)
  if (failure !== undefined) return toRejection(failure)
  return bytesOfTxn(txn) > bytesMax ? reject('request too large', 'etcdserver: request is too large') : undefined
}

/** Returns the size of the transaction's keys and of the values that it puts, before packing. */
function bytesOfTxn({ compares, success, failure }: Txn): number {
  let bytes = 0
  for (const { key } of compares) bytes += key.length
  for (const ops of [success, failure]) for (const op of ops) bytes += bytesOfOp(op)
  return bytes
}

const bytesOfOp = (op: Op): number =>
  op.type === 'txn' ? bytesOfTxn(op) : op.key.length + (op.type === 'put' ? unpackedLength(op.value) : 0)
