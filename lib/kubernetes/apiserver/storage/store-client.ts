// A client for the store that sends actor messages and fails over between the store's members.
//
// - A definite failure is retried on the next member until the deadline, unless its code is in `nonRetryableCodes`. A
//   read is also retried after an indefinite failure.
// - A transaction with an unknown outcome is resent only if the caller marks it as repeatable.
// - Objects are encrypted and decrypted here (see encryption/), and large ones are compressed before they are sent
//   (lib/runtime/std/compressed-value.ts).
// - If membership can change, the client rediscovers the members after all of them have failed.
// - Requests take turns among the members (see round-robin.ts).

import { type Failure, type Flow, type Keepalive, type Outcome, sleep } from '../../../runtime/actor/index.js'
import { packValue } from '../../../runtime/std/index.js'
import type {
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreOpResult,
  StoreRange,
  StoreRangeResponse,
  StoreRef,
  StoreTxn,
  StoreTxnResponse,
  StoreWatchBatch
} from '../../../store/storage/index.js'
import { electionTimeoutMsDefault, requestTimeoutMsOf } from '../../../store/storage/index.js'
import { errors } from '../../object/index.js'
import type { EncryptionTransformer } from './encryption/encryption-transformer.js'
import { RoundRobin, type SendToStore, type StoreClientContext, type StoreConnection } from './round-robin.js'

/** These failures depend on the request or on the state of the whole store, so trying another member would not help. */
const nonRetryableCodes = new Set([
  ...['compacted', 'future revision', 'no space', 'over quota', 'corrupt', 'invalid', 'unknown message', 'denied'],
  ...['request too large', 'too many ops', 'duplicate key', 'empty key', 'key not found', 'lease not found']
])

const retryDelayMs = 10
const retryDelayMsMax = 200

// A range is read in pages, so that no message is too large.
const pageKeys = 2000
const pageBytes = 8 << 20

interface KeyRange {
  readonly key: string
  readonly end: string
}

/** Discovers the store's current members. Returns an empty list if they are unknown. */
export type FindStores = () => Flow<readonly StoreRef[]>

export interface StoreClientTiming extends Keepalive {
  /** The store's election timeout, from which etcd derives how long a request may wait at a member. */
  readonly electionTimeoutMs: number
  readonly requestTimeoutBaseMs?: number
  /** The shortest time between two requests for the progress of one resource's watch. */
  readonly progressPeriodMs: number
}

/** These are the values of storagebackend/factory/etcd3.go and storage/cacher/progress. */
const timingDefaults: StoreClientTiming = {
  keepaliveMs: 30_000,
  keepaliveTimeoutMs: 10_000,
  connectTimeoutMs: 20_000,
  electionTimeoutMs: electionTimeoutMsDefault,
  progressPeriodMs: 100
}

interface StoreClientOptions {
  readonly find?: FindStores | undefined
  readonly transformer?: EncryptionTransformer | undefined
  readonly timing?: Partial<StoreClientTiming> | undefined
}

export interface TxnOutcome {
  readonly outcome: Outcome<StoreTxnResponse>
  /** True if an earlier attempt may have been applied. A failed comparison may then be caused by our own write. */
  readonly uncertain: boolean
}

export class StoreClient {
  readonly #ctx: StoreClientContext
  readonly #find: FindStores | undefined
  readonly #transformer: EncryptionTransformer | undefined
  #stores: readonly StoreRef[]
  /** The cost of the reads that the cache has spared the store, and that upstream would have sent to etcd. */
  sparedReadsMs = 0
  readonly timing: StoreClientTiming
  #isDiscovering = false
  readonly #roundRobin: RoundRobin

  constructor(stores: readonly StoreRef[], ctx: StoreClientContext, options: StoreClientOptions = {}) {
    const { find, transformer, timing } = options
    this.#transformer = transformer
    this.#stores = stores
    this.#ctx = ctx
    this.#find = find
    this.timing = { ...timingDefaults, ...timing }
    this.#roundRobin = new RoundRobin(ctx, this.timing)
  }

  /**
   * True if there is no member to fail over to, so the client can only wait. An external etcd is behind a single
   * storage actor, which does its own failover.
   */
  get hasSingleEndpoint(): boolean {
    return this.#stores.length === 1 && this.#find === undefined
  }

  get memberCount(): number {
    return this.#stores.length
  }

  get hasSeveralMembers(): boolean {
    return this.#stores.length > 1
  }

  memberAt(index: number): StoreRef {
    return this.#stores[index % this.#stores.length] as StoreRef
  }

  connectionTo(store: StoreRef): StoreConnection {
    return this.#roundRobin.connectionTo(store)
  }

  /** Returns the member to which a watch moves from one that has failed. */
  memberAfter(failed: StoreRef): StoreRef {
    const index = this.#stores.indexOf(failed) + 1
    if (index === this.#stores.length) this.#startDiscovery()
    return this.memberAt(index)
  }

  #startDiscovery(): void {
    if (this.#find === undefined || this.#isDiscovering) return
    this.#isDiscovering = true
    this.#ctx.run(this.#rediscoverMembers(this.#find))
  }

  /** If there is no other member to switch to afterwards, the attempt gets all the remaining time. */
  #attempt<T>(store: StoreRef, key: string, deadlineMs: number, send: SendToStore<T>): Flow<Outcome<T>> {
    const timeoutMs = this.hasSeveralMembers ? requestTimeoutMsOf(this.timing) : Number.POSITIVE_INFINITY
    return this.#roundRobin.send(store, key, timeoutMs, deadlineMs, send)
  }

  *#rediscoverMembers(find: FindStores): Flow<void> {
    const found = yield* find()
    this.#isDiscovering = false
    if (found.length > 0) this.#stores = found
  }

  /**
   * Returns one page, which may have fewer keys than the limit. Throws a StatusError if an object cannot be decrypted.
   */
  *range(query: StoreRange, deadlineMs: number): Flow<Outcome<StoreRangeResponse>> {
    const read = yield* this.rawRange(query, deadlineMs)
    return read.ok
      ? {
          ok: true,
          value: { ...read.value, kvs: yield* this.#decryptOrThrow(read.value.kvs, query.end !== undefined) }
        }
      : read
  }

  /** Like `range`, but does not decrypt the values. */
  *rawRange(query: StoreRange, deadlineMs: number): Flow<Outcome<StoreRangeResponse>> {
    const page = query.end === undefined ? query : { ...query, bytesMax: pageBytes }
    return yield* this.#read(query.key, deadlineMs, (store, timeoutMs) => store.ask(timeoutMs, 'range', page))
  }

  *#decryptOrThrow(kvs: readonly StoreKeyValue[], isList: boolean): Flow<readonly StoreKeyValue[]> {
    const transformer = this.#transformer
    const decrypted = transformer === undefined ? kvs : yield* transformer.decryptValues(kvs)
    if (transformer === undefined || decrypted.length === kvs.length) return decrypted
    const keys = kvs.flatMap(({ key }) => (transformer.decryptErrorOf(key) === undefined ? [] : key))
    throw isList ? transformer.listError(keys) : transformer.readError(keys[0] ?? '')
  }

  /** Reads a whole range into one array. See `readPages`. */
  *readAll(range: KeyRange, revision: number, deadlineMs: number): Flow<StoreKeyValue[] | 'compacted' | 'failed'> {
    const kvs: StoreKeyValue[] = []
    const end = yield* this.readPages(range, revision, deadlineMs - this.#ctx.nowMs, page => kvs.push(...page))
    return end === 'done' ? kvs : end
  }

  /**
   * Reads a range at a revision, and skips values that cannot be decrypted. `timeoutMs` applies to each page
   * separately.
   */
  *readPages(
    range: KeyRange,
    revision: number,
    timeoutMs: number,
    onPage: (page: readonly StoreKeyValue[]) => void
  ): Flow<'done' | 'compacted' | 'failed'> {
    for (let { key } = range; ;) {
      const page = yield* this.rawRange(
        { key, end: range.end, revision, limit: pageKeys, packed: true },
        this.#ctx.nowMs + timeoutMs
      )
      if (!page.ok) return page.error.code === 'compacted' ? 'compacted' : 'failed'
      onPage(this.#transformer === undefined ? page.value.kvs : yield* this.#transformer.decryptValues(page.value.kvs))
      const last = page.value.kvs.at(-1)
      if (!page.value.more || last === undefined) return 'done'
      key = `${last.key}\0`
    }
  }

  /** `prefix` names the resource for which the revision is needed, if there is one. */
  *revision(deadlineMs: number, prefix = ''): Flow<Outcome<{ readonly revision: number }>> {
    const request = this.#takeSparedReads()
    return yield* this.#read(prefix, deadlineMs, (store, timeoutMs) => store.ask(timeoutMs, 'revision', request))
  }

  #takeSparedReads(): { readonly sparedReadsMs: number } | undefined {
    const { sparedReadsMs } = this
    this.sparedReadsMs = 0
    return sparedReadsMs === 0 ? undefined : { sparedReadsMs }
  }

  /** Decrypts the events of a watch, and drops those that cannot be decrypted. */
  *decryptBatches(received: readonly StoreWatchBatch[]): Flow<readonly StoreWatchBatch[]> {
    const transformer = this.#transformer
    if (transformer === undefined) return received
    const kvs = received.flatMap(({ events }) => events.flatMap(({ type, kv }) => (type === 'put' ? [kv] : [])))
    const decrypted = yield* transformer.decryptValues(kvs)
    for (const { events } of received)
      for (const { type, kv } of events) if (type === 'delete') transformer.forget(kv.key)
    if (decrypted === kvs) return received
    const byKv = new Map(decrypted.map(kv => [`${kv.modRevision} ${kv.key}`, kv]))
    const decryptedEvent = (event: StoreEvent): readonly StoreEvent[] => {
      const kv = event.type === 'delete' ? event.kv : byKv.get(`${event.kv.modRevision} ${event.kv.key}`)
      return kv === undefined ? [] : [{ ...event, kv }]
    }
    return received.map(batch => ({ ...batch, events: batch.events.flatMap(decryptedEvent) }))
  }

  /**
   * Runs a transaction. Throws a `StatusError` if an object cannot be encrypted or a result cannot be decrypted.
   *
   * `repeatable` means that it is safe to resend the transaction after an unknown outcome, usually because its
   * comparisons can never succeed again once it is applied. A create is not repeatable, because the object may have
   * been deleted in the meantime.
   */
  *txn(txn: StoreTxn, deadlineMs: number, repeatable: boolean): Flow<TxnOutcome> {
    let uncertain = false
    const success = this.#transformer === undefined ? txn.success : yield* this.#transformer.encryptOps(txn.success)
    if (typeof success === 'string') throw errors.internalError(success)
    const { compares, failure, mayUseReserve = false } = txn
    const encrypted: StoreTxn = {
      compares,
      success: success.map(packedOp),
      failure,
      packed: true,
      mayUseReserve,
      ...this.#takeSparedReads()
    }
    const key = keyOf(success[0])
    const send: SendToStore<StoreTxnResponse> = (store, timeoutMs) => store.ask(timeoutMs, 'txn', encrypted)
    let store: StoreRef | undefined
    for (let tries = 1; ; tries++) {
      store = this.#roundRobin.pick(this.#stores, key, store)
      const outcome = yield* this.#attempt(store, key, deadlineMs, send)
      if (outcome.ok) {
        const { succeeded, revision } = outcome.value
        return {
          outcome: { ok: true, value: { succeeded, revision, results: yield* this.#decryptResults(outcome.value) } },
          uncertain
        }
      }
      uncertain ||= !outcome.error.definite
      if (nonRetryableCodes.has(outcome.error.code)) return { outcome, uncertain }
      if (uncertain && !repeatable) return { outcome, uncertain }
      if (!(yield* this.#backOff(tries, deadlineMs))) return { outcome, uncertain }
    }
  }

  *#decryptResults({ results }: StoreTxnResponse): Flow<readonly StoreOpResult[]> {
    if (!results.some(result => result.type === 'range' && result.kvs.length > 0)) return results
    const decryptedResults: StoreOpResult[] = []
    for (const result of results)
      decryptedResults.push(
        result.type === 'range' ? { ...result, kvs: yield* this.#decryptOrThrow(result.kvs, false) } : result
      )
    return decryptedResults
  }

  *#read<T>(key: string, deadlineMs: number, send: SendToStore<T>): Flow<Outcome<T>> {
    let store: StoreRef | undefined
    for (let tries = 1; ; tries++) {
      store = this.#roundRobin.pick(this.#stores, key, store)
      const outcome: Outcome<T> = yield* this.#attempt(store, key, deadlineMs, send)
      if (outcome.ok || nonRetryableCodes.has(outcome.error.code)) return outcome
      if (!(yield* this.#backOff(tries, deadlineMs))) return outcome
    }
  }

  /** Sleeps only after every member has been tried. Returns false if the deadline has passed. */
  *#backOff(tries: number, deadlineMs: number): Flow<boolean> {
    if (this.#ctx.nowMs >= deadlineMs) return false
    if (tries % this.#stores.length !== 0) return true
    this.#startDiscovery()
    const rounds = tries / this.#stores.length
    yield* sleep('monotonic', Math.min(retryDelayMsMax, retryDelayMs * 2 ** Math.min(rounds, 10)))
    return this.#ctx.nowMs < deadlineMs
  }
}

/**
 * Compresses a large value before it is sent, because it is copied to every member and comes back through the watch.
 */
function packedOp(op: StoreOp): StoreOp {
  if (op.type !== 'put') return op
  const value = packValue(op.value)
  return value === op.value ? op : { ...op, value }
}

const keyOf = (op: StoreOp | undefined): string => (op !== undefined && 'key' in op ? op.key : '')

export const formatStoreFailure = ({ code, detail }: Failure): string => (detail === '' ? code : `${code}: ${detail}`)
