// Records the clients' operations as they happen, using the simulator's clock, which no client sees.

import { ask, type Flow, type Outcome, type Ref } from '../../../runtime/actor/index.js'
import type { World } from '../../../runtime/sim/index.js'
import type {
  StoreCaller,
  StoreProtocol,
  StoreRange,
  StoreRangeResponse,
  StoreTxn,
  StoreTxnResponse,
  StoreWatch
} from '../../../store/storage/index.js'
import type { StoreHistory, StoreOperation, WatchRecord } from '../../checkers/index.js'

export type StoreMemberRef = Ref<StoreProtocol>

const never = Number.POSITIVE_INFINITY

export class StoreHistoryRecorder implements StoreHistory {
  readonly operations: StoreOperation[] = []
  readonly watches: WatchRecord[] = []
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  get nowUs(): number {
    return this.#world.timeline.nowUs
  }

  *txn(
    client: string,
    to: StoreMemberRef,
    timeoutMs: number,
    txn: StoreTxn,
    caller?: StoreCaller
  ): Flow<Outcome<StoreTxnResponse>> {
    const operation = this.#recordInvocation({
      client,
      to,
      invokedUs: this.nowUs,
      returnedUs: never,
      kind: 'txn' as const,
      txn,
      outcome: undefined
    })
    return this.#recordOutcome(operation, yield* ask(to, timeoutMs, 'txn', withCaller(txn, caller)))
  }

  *range(
    client: string,
    to: StoreMemberRef,
    timeoutMs: number,
    query: StoreRange,
    caller?: StoreCaller
  ): Flow<Outcome<StoreRangeResponse>> {
    const operation = this.#recordInvocation({
      client,
      to,
      invokedUs: this.nowUs,
      returnedUs: never,
      kind: 'range' as const,
      query,
      outcome: undefined
    })
    return this.#recordOutcome(operation, yield* ask(to, timeoutMs, 'range', withCaller(query, caller)))
  }

  *revision(client: string, to: StoreMemberRef, timeoutMs: number): Flow<Outcome<{ readonly revision: number }>> {
    const operation = this.#recordInvocation({
      client,
      to,
      invokedUs: this.nowUs,
      returnedUs: never,
      kind: 'revision' as const,
      outcome: undefined
    })
    return this.#recordOutcome(operation, yield* ask(to, timeoutMs, 'revision'))
  }

  *compact(
    client: string,
    to: StoreMemberRef,
    timeoutMs: number,
    revision: number
  ): Flow<Outcome<{ readonly revision: number }>> {
    const operation = this.#recordInvocation({
      client,
      to,
      invokedUs: this.nowUs,
      returnedUs: never,
      kind: 'compact' as const,
      revision,
      outcome: undefined
    })
    return this.#recordOutcome(operation, yield* ask(to, timeoutMs, 'compact', { revision }))
  }

  watch(client: string, to: StoreMemberRef, request: StoreWatch): WatchRecord {
    const record: WatchRecord = { client, to, request, openedUs: this.nowUs, batches: [], ended: undefined }
    this.watches.push(record)
    return record
  }

  #recordInvocation<O extends StoreOperation>(operation: O): O {
    this.operations.push(operation)
    return operation
  }

  /** An indeterminate operation gets no return time, because it may still take effect at any later time. */
  #recordOutcome<V>(
    operation: { outcome: Outcome<V> | undefined; returnedUs: number },
    outcome: Outcome<V>
  ): Outcome<V> {
    operation.outcome = outcome
    if (outcome.ok || outcome.error.definite) operation.returnedUs = this.nowUs
    return outcome
  }
}

/**
 * Adds the caller to the request that is sent. The history omits the caller, which is irrelevant to the key-value
 * checks.
 */
const withCaller = <Q extends object>(query: Q, caller: StoreCaller | undefined): Q =>
  caller === undefined ? query : { ...query, caller }
