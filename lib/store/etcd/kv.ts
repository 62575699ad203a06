// Implements etcd's KV service: Range, Put, DeleteRange, Txn and Compact. Every change to a key is sent to the store as
// a transaction.

import type { GrpcCall } from '../../io/grpc/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import type {
  StoreCompare,
  StoreOp,
  StoreOpResult,
  StorePut,
  StoreRange,
  StoreTxn,
  StoreTxnResponse
} from '../storage/index.js'
import { etcdErrors } from './errors.js'
import type { Gateway } from './gateway.js'
import type { CompareMessage, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from './messages.js'
import { RpcError, toRpcError, type UnaryHandler } from './method-handler.js'

const opsMax = 128 // The default of etcd's --max-txn-ops. It applies separately to the compares and to each branch.
const depthMax = 16 // The maximum nesting depth of transactions. This limit is specific to kabuki.
// etcd returns the same error for an operation that contains no request.
const emptyOpError = new RpcError(etcdErrors.keyNotFound)

export const kvService: Readonly<Record<string, UnaryHandler>> = {
  *Range(gateway, request: RangeRequest, call) {
    const query = toStoreRange(request)
    if (query instanceof RpcError) return query
    const response = yield* gateway.ask(call, 'read', 'range', query)
    if (!response.ok) return toRpcError(response.error)
    const { kvs, more, count, revision } = response.value
    return { header: gateway.header(revision), kvs, more, count }
  },
  *Put(gateway, request: PutRequest, call) {
    const op = toStorePut(request)
    if (op instanceof RpcError) return op
    const response = yield* runSingleOp(gateway, call, op)
    if (response instanceof RpcError) return response
    const [result] = response.results
    return { header: gateway.header(response.revision), prevKv: result?.type === 'put' ? result.prev : undefined }
  },
  *DeleteRange(gateway, request: DeleteRangeRequest, call) {
    const op = toStoreDelete(request)
    if (op instanceof RpcError) return op
    const response = yield* runSingleOp(gateway, call, op)
    if (response instanceof RpcError) return response
    const [result] = response.results
    const { deleted, prevs } = result?.type === 'delete' ? result : { deleted: 0, prevs: [] }
    return { header: gateway.header(response.revision), deleted, prevKvs: prevs }
  },
  *Txn(gateway, request: TxnRequest, call) {
    const txn = toStoreTxn(request, 0)
    if (txn instanceof RpcError) return txn
    const kind = isReadOnly(txn) ? 'read' : 'write'
    const response = yield* gateway.ask(call, kind, 'txn', txn)
    if (!response.ok) return toRpcError(response.error)
    const { succeeded, revision, results } = response.value
    return {
      header: gateway.header(revision),
      succeeded,
      responses: results.map(result => responseOf(result, revision))
    }
  },
  *Compact(gateway, { revision }: { revision: number }, call) {
    const response = yield* gateway.ask(call, 'write', 'compact', { revision })
    return response.ok ? { header: gateway.header(response.value.revision) } : toRpcError(response.error)
  }
}

function* runSingleOp(gateway: Gateway, call: GrpcCall, op: StoreOp): Flow<StoreTxnResponse | RpcError> {
  const response = yield* gateway.ask(call, 'write', 'txn', { compares: [], success: [op], failure: [] })
  return response.ok ? response.value : toRpcError(response.error)
}

const orders = ['none', 'ascend', 'descend'] as const
const targets = ['key', 'version', 'create', 'mod', 'value'] as const

/** An empty range end means a single key. A NUL means no upper bound, both in etcd and in the store. */
const endOf = (rangeEnd: string): string | undefined => (rangeEnd === '' ? undefined : rangeEnd)

export function toStoreRange(request: RangeRequest): StoreRange | RpcError {
  const { key, rangeEnd, limit, revision, serializable, keysOnly, countOnly } = request
  if (key === '') return new RpcError(etcdErrors.emptyKey)
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  // Most requests specify only a key, so default values are omitted to keep the message small.
  const query = {
    key,
    ...(rangeEnd === '' ? {} : { end: rangeEnd }),
    ...(revision > 0 ? { revision } : {}),
    ...(limit > 0 ? { limit } : {}),
    ...(serializable ? { serializable } : {}),
    ...(keysOnly ? { keysOnly } : {}),
    ...(countOnly ? { countOnly } : {})
  }
  if (
    sortOrder === 0 &&
    sortTarget === 0 &&
    (minModRevision || maxModRevision || minCreateRevision || maxCreateRevision) === 0
  )
    return query
  const target = targets[sortTarget]
  const order = orders[sortOrder]
  if (target === undefined || order === undefined) return new RpcError(etcdErrors.invalidSort)
  return {
    ...query,
    // As in etcd, the order defaults to ascending if the sort target is not the key.
    sortOrder: order === 'none' && target !== 'key' ? 'ascend' : order,
    sortTarget: target,
    // Revisions are never negative, so a negative lower bound has no effect and a negative upper bound excludes every
    // key.
    minModRevision: maxModRevision < 0 || maxCreateRevision < 0 ? Number.MAX_SAFE_INTEGER : Math.max(0, minModRevision),
    maxModRevision: Math.max(0, maxModRevision),
    minCreateRevision: Math.max(0, minCreateRevision),
    maxCreateRevision: Math.max(0, maxCreateRevision)
  }
}

function toStorePut({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): StorePut | RpcError {
  if (key === '') return new RpcError(etcdErrors.emptyKey)
  if (ignoreValue && value.length > 0) return new RpcError(etcdErrors.valueProvided)
  if (ignoreLease && lease !== 0) return new RpcError(etcdErrors.leaseProvided)
  if (lease !== 0 && !(lease > 0 && Number.isSafeInteger(lease))) return new RpcError(etcdErrors.leaseNotFound)
  return {
    type: 'put',
    key,
    value,
    ...(lease === 0 ? {} : { lease }),
    ...(prevKv ? { prevKv } : {}),
    ...(ignoreValue ? { ignoreValue } : {}),
    ...(ignoreLease ? { ignoreLease } : {})
  }
}

function toStoreDelete({ key, rangeEnd, prevKv }: DeleteRangeRequest): StoreOp | RpcError {
  return key === '' ? new RpcError(etcdErrors.emptyKey) : { type: 'delete', key, end: endOf(rangeEnd), prevKv }
}

export function toStoreTxn({ compare, success, failure }: TxnRequest, depth: number): StoreTxn | RpcError {
  if (compare.length > opsMax || success.length > opsMax || failure.length > opsMax || depth > depthMax)
    return new RpcError(etcdErrors.tooManyOps)
  if (compare.some(comparison => comparison.key === '')) return new RpcError(etcdErrors.emptyKey)
  const whenTrue = toStoreOps(success, depth)
  if (whenTrue instanceof RpcError) return whenTrue
  const whenFalse = toStoreOps(failure, depth)
  if (whenFalse instanceof RpcError) return whenFalse
  const compares = compare.map(toStoreCompare)
  return compares.includes(undefined)
    ? emptyOpError
    : { compares: compares as readonly StoreCompare[], success: whenTrue, failure: whenFalse }
}

function toStoreOps(requests: readonly RequestOp[], depth: number): readonly StoreOp[] | RpcError {
  const ops: StoreOp[] = []
  for (const request of requests) {
    const op = toStoreOp(request, depth)
    if (op instanceof RpcError) return op
    ops.push(op)
  }
  return ops
}

function toStoreOp(
  { requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp,
  depth: number
): StoreOp | RpcError {
  if (requestPut !== undefined) return toStorePut(requestPut)
  if (requestDeleteRange !== undefined) return toStoreDelete(requestDeleteRange)
  if (requestRange !== undefined) {
    const range = toStoreRange(requestRange)
    if (range instanceof RpcError) return range
    // `serializable` does not apply, because the read happens at the transaction's revision.
    const { serializable: _, ...query } = range
    return { type: 'range', ...query }
  }
  if (requestTxn === undefined) return emptyOpError
  const txn = toStoreTxn(requestTxn, depth + 1)
  return txn instanceof RpcError ? txn : { type: 'txn', ...txn }
}

const compareResults = ['equal', 'greater', 'less', 'notEqual'] as const

function toStoreCompare(message: CompareMessage): StoreCompare | undefined {
  const { key, rangeEnd } = message
  const result = compareResults[message.result]
  if (result === undefined) return undefined
  const common = { key, result, ...(rangeEnd === '' ? {} : { end: rangeEnd }) }
  switch (message.target) {
    case 0:
      return { ...common, target: 'version', operand: message.version }
    case 1:
      return { ...common, target: 'create', operand: message.createRevision }
    case 2:
      return { ...common, target: 'mod', operand: message.modRevision }
    case 3:
      return { ...common, target: 'value', operand: message.value }
    case 4:
      return { ...common, target: 'lease', operand: message.lease }
    default:
      return undefined
  }
}

const isReadOnly = ({ success, failure }: StoreTxn): boolean =>
  [...success, ...failure].every(op => op.type === 'range' || (op.type === 'txn' && isReadOnly(op)))

/** As in etcd, the header of a response inside a transaction contains only the revision. */
function responseOf(result: StoreOpResult, revision: number): object {
  const header = { revision }
  switch (result.type) {
    case 'put':
      return { responsePut: { header, prevKv: result.prev } }
    case 'delete':
      return { responseDeleteRange: { header, deleted: result.deleted, prevKvs: result.prevs } }
    case 'range':
      return { responseRange: { header, kvs: result.kvs, more: result.more, count: result.count } }
    default:
      return {
        responseTxn: {
          header,
          succeeded: result.succeeded,
          responses: result.results.map(inner => responseOf(inner, revision))
        }
      }
  }
}
