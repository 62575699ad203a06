// Limits the memory that large responses use, by bounding the number of concurrent large reads and the bytes that wait
// for clients.
//
// Apart from small responses, the encoded but undelivered data never exceeds `roomBytes` plus one response. Other calls
// are queued, and hold only their request or references into the keyspace. etcd has no such limit, but it has a whole
// process to itself. Here the member's thread would run out of memory.

import { valueBytesOf } from '../mvcc/index.js'
import type { StoreKeyValue } from '../storage/index.js'
import type { DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest } from './messages.js'

/** Responses up to this size are neither counted nor queued. It takes a thousand of them to equal `roomBytes`. */
export const smallBytesMax = 64 << 10
const roomBytes = 64 << 20
/** The limit on concurrent large reads. The store builds a list of all matching keys for each of them. */
const wideMax = 32
/**
 * A request that can return more keys than this counts as a large read, because each value may be as large as the
 * request size limit.
 */
const narrowReadsMax = 4

/** A client has 30 seconds plus one second per MiB to receive a response. */
export const deliveryMs = (bytes: number): number => 30_000 + Math.ceil(bytes / 1048.576)

export class Outgoing {
  /** Sends a response. It must call `delivered` once the client has received the response or disconnected. */
  readonly #deliver: (id: number, frame: Uint8Array) => void
  readonly #asking = new Set<number>() // The call IDs of the large reads in progress.
  readonly #requests = new Map<number, () => void>()
  readonly #answers = new Map<number, () => Uint8Array>()
  readonly #underWay = new Map<number, number>() // The size of each undelivered response, by call ID.
  #bytes = 0

  constructor(deliver: (id: number, frame: Uint8Array) => void) {
    this.#deliver = deliver
  }

  /** The total size of the responses that are encoded but not yet delivered. */
  get bytes(): number {
    return this.#bytes
  }
  get waiting(): number {
    return this.#requests.size + this.#answers.size
  }

  /** Starts a large read as soon as a slot is free. The caller must finish it with `answer` or `ended`. */
  admit(id: number, begin: () => void): void {
    if (this.#asking.size >= wideMax) return void this.#requests.set(id, begin)
    this.#asking.add(id)
    begin()
  }

  /** Sends a response as soon as there is capacity. It is not encoded until then. */
  answer(id: number, make: () => Uint8Array): void {
    if (this.#bytes >= roomBytes) return void this.#answers.set(id, make)
    this.#send(id, make)
  }

  /** Frees the slot of a large read. Call this directly if the read failed or its response was small. */
  ended(id: number): void {
    if (this.#asking.delete(id)) this.#admitNext()
  }

  /** Drops the queued work of a client that has disconnected. A request that was already sent to the store still completes. */
  gone(id: number): void {
    this.#requests.delete(id)
    if (this.#answers.delete(id)) this.ended(id)
  }

  /** Called when the client has received the response or has disconnected. */
  delivered(id: number): void {
    this.#bytes -= this.#underWay.get(id) ?? 0
    this.#underWay.delete(id)
    for (const [waiting, make] of this.#answers) {
      if (this.#bytes >= roomBytes) return
      this.#answers.delete(waiting)
      this.#send(waiting, make)
    }
  }

  #send(id: number, make: () => Uint8Array): void {
    const frame = make()
    this.#bytes += frame.length
    this.#underWay.set(id, frame.length)
    this.#deliver(id, frame)
    this.ended(id)
  }

  #admitNext(): void {
    for (const [id, begin] of this.#requests) {
      this.#requests.delete(id)
      this.#asking.add(id)
      return begin()
    }
  }
}

/** Whether the response to a request can contain more than a few keys. */
export function isWide(method: string, request: object): boolean {
  switch (method) {
    case 'Range':
      return readsOf({ requestRange: request as RangeRequest }) > narrowReadsMax
    case 'DeleteRange':
      return readsOf({ requestDeleteRange: request as DeleteRangeRequest }) > narrowReadsMax
    case 'Txn':
      return readsOf({ requestTxn: request as TxnRequest }) > narrowReadsMax
    default:
      return false
  }
}

/** Returns an upper bound on the number of keys that the operation returns. */
function readsOf({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): number {
  if (requestRange !== undefined) return requestRange.countOnly ? 0 : requestRange.rangeEnd === '' ? 1 : Number.POSITIVE_INFINITY
  if (requestPut !== undefined) return requestPut.prevKv ? 1 : 0
  if (requestDeleteRange !== undefined)
    return !requestDeleteRange.prevKv ? 0 : requestDeleteRange.rangeEnd === '' ? 1 : Number.POSITIVE_INFINITY
  return requestTxn === undefined ? 0 : Math.max(readsOfAll(requestTxn.success), readsOfAll(requestTxn.failure))
}

function readsOfAll(ops: readonly RequestOp[]): number {
  let reads = 0
  for (const op of ops) reads += readsOf(op)
  return reads
}

/** The fields of any KV response that can contain keys and values. */
interface KvAnswer {
  readonly kvs?: readonly StoreKeyValue[]
  readonly prevKvs?: readonly StoreKeyValue[]
  readonly prevKv?: StoreKeyValue | undefined
  readonly responses?: readonly Readonly<Record<string, KvAnswer>>[]
}

/** Estimates the encoded size of a response, assuming a fixed overhead per key. */
export function bytesOf({ kvs, prevKvs, prevKv, responses }: KvAnswer): number {
  let bytes = prevKv === undefined ? 0 : bytesOfPair(prevKv)
  if (kvs !== undefined) for (const pair of kvs) bytes += bytesOfPair(pair)
  if (prevKvs !== undefined) for (const pair of prevKvs) bytes += bytesOfPair(pair)
  if (responses !== undefined) for (const response of responses) for (const name in response) bytes += bytesOf(response[name] as KvAnswer)
  return bytes
}

const aroundBytes = 30 // This covers the revisions, the version, and protobuf's tags and lengths.
const bytesOfPair = (kv: StoreKeyValue): number => kv.key.length + valueBytesOf(kv) + aroundBytes
