// Limits the memory that large responses use, by bounding the number of concurrent large reads and the bytes that wait
// for clients.
//
// Apart from small responses, the encoded but undelivered data never exceeds `inFlightBytesMax` plus one response.
// Other calls are queued, and hold only their request or references into the keyspace. etcd has no such limit, but it
// has a whole process to itself. Here the member's thread would run out of memory.

import { valueBytesOf } from '../mvcc/index.js'
import type { StoreKeyValue } from '../storage/index.js'
import type { DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest } from './messages.js'

/**
 * Responses up to this size are neither counted nor queued. It takes a thousand of them to equal `inFlightBytesMax`.
 */
export const smallResponseBytesMax = 64 << 10
const inFlightBytesMax = 64 << 20
/** The limit on concurrent large reads. The store builds a list of all matching keys for each of them. */
const largeReadsMax = 32
/**
 * A request that can return more keys than this counts as a large read, because each value may be as large as the
 * request size limit.
 */
const smallReadKeysMax = 4

/** A client has 30 seconds plus one second per MiB to receive a response. */
export const deliveryTimeoutMs = (bytes: number): number => 30_000 + Math.ceil(bytes / 1048.576)

export class ResponseLimiter {
  /** Sends a response. It must call `delivered` once the client has received the response or disconnected. */
  readonly #deliver: (id: number, frame: Uint8Array) => void
  readonly #activeReads = new Set<number>() // The call IDs of the large reads in progress.
  readonly #queuedReads = new Map<number, () => void>()
  readonly #queuedResponses = new Map<number, () => Uint8Array>()
  readonly #inFlight = new Map<number, number>() // The size of each undelivered response, by call ID.
  #bytes = 0

  constructor(deliver: (id: number, frame: Uint8Array) => void) {
    this.#deliver = deliver
  }

  /** The total size of the responses that are encoded but not yet delivered. */
  get bytes(): number {
    return this.#bytes
  }
  get waiting(): number {
    return this.#queuedReads.size + this.#queuedResponses.size
  }

  /** Starts a large read as soon as a slot is free. The caller must finish it with `respond` or `release`. */
  admit(id: number, start: () => void): void {
    if (this.#activeReads.size >= largeReadsMax) return void this.#queuedReads.set(id, start)
    this.#activeReads.add(id)
    start()
  }

  /** Sends a response as soon as there is capacity. It is not encoded until then. */
  respond(id: number, encode: () => Uint8Array): void {
    if (this.#bytes >= inFlightBytesMax) return void this.#queuedResponses.set(id, encode)
    this.#send(id, encode)
  }

  /** Frees the slot of a large read. Call this directly if the read failed or its response was small. */
  release(id: number): void {
    if (this.#activeReads.delete(id)) this.#admitNext()
  }

  /**
   * Drops the queued work of a client that has disconnected. A request that was already sent to the store still
   * completes.
   */
  cancel(id: number): void {
    this.#queuedReads.delete(id)
    if (this.#queuedResponses.delete(id)) this.release(id)
  }

  /** Called when the client has received the response or has disconnected. */
  delivered(id: number): void {
    this.#bytes -= this.#inFlight.get(id) ?? 0
    this.#inFlight.delete(id)
    for (const [queuedId, encode] of this.#queuedResponses) {
      if (this.#bytes >= inFlightBytesMax) return
      this.#queuedResponses.delete(queuedId)
      this.#send(queuedId, encode)
    }
  }

  #send(id: number, encode: () => Uint8Array): void {
    const frame = encode()
    this.#bytes += frame.length
    this.#inFlight.set(id, frame.length)
    this.#deliver(id, frame)
    this.release(id)
  }

  #admitNext(): void {
    for (const [id, start] of this.#queuedReads) {
      this.#queuedReads.delete(id)
      this.#activeReads.add(id)
      return start()
    }
  }
}

/** Whether the response to a request can contain more than a few keys. */
export function isLargeRead(method: string, request: object): boolean {
  switch (method) {
    case 'Range':
      return maxKeysRead({ requestRange: request as RangeRequest }) > smallReadKeysMax
    case 'DeleteRange':
      return maxKeysRead({ requestDeleteRange: request as DeleteRangeRequest }) > smallReadKeysMax
    case 'Txn':
      return maxKeysRead({ requestTxn: request as TxnRequest }) > smallReadKeysMax
    default:
      return false
  }
}

/** Returns an upper bound on the number of keys that the operation returns. */
function maxKeysRead({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): number {
  if (requestRange !== undefined)
    return requestRange.countOnly ? 0 : requestRange.rangeEnd === '' ? 1 : Number.POSITIVE_INFINITY
  if (requestPut !== undefined) return requestPut.prevKv ? 1 : 0
  if (requestDeleteRange !== undefined)
    return !requestDeleteRange.prevKv ? 0 : requestDeleteRange.rangeEnd === '' ? 1 : Number.POSITIVE_INFINITY
  return requestTxn === undefined
    ? 0
    : Math.max(maxKeysReadByAll(requestTxn.success), maxKeysReadByAll(requestTxn.failure))
}

function maxKeysReadByAll(ops: readonly RequestOp[]): number {
  let reads = 0
  for (const op of ops) reads += maxKeysRead(op)
  return reads
}

/** The fields of any KV response that can contain keys and values. */
interface KvResponse {
  readonly kvs?: readonly StoreKeyValue[]
  readonly prevKvs?: readonly StoreKeyValue[]
  readonly prevKv?: StoreKeyValue | undefined
  readonly responses?: readonly Readonly<Record<string, KvResponse>>[]
}

/** Estimates the encoded size of a response, assuming a fixed overhead per key. */
export function estimateResponseBytes({ kvs, prevKvs, prevKv, responses }: KvResponse): number {
  let bytes = prevKv === undefined ? 0 : bytesOfPair(prevKv)
  if (kvs !== undefined) for (const pair of kvs) bytes += bytesOfPair(pair)
  if (prevKvs !== undefined) for (const pair of prevKvs) bytes += bytesOfPair(pair)
  if (responses !== undefined)
    for (const response of responses)
      for (const name in response) bytes += estimateResponseBytes(response[name] as KvResponse)
  return bytes
}

const pairOverheadBytes = 30 // This covers the revisions, the version, and protobuf's tags and lengths.
const bytesOfPair = (kv: StoreKeyValue): number => kv.key.length + valueBytesOf(kv) + pairOverheadBytes
