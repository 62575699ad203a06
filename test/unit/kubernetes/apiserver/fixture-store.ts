// An in-memory store for tests. Any number of member actors share one `Mvcc`, so the data survives when a member dies.

import { type Actor, reject, type Sink, sleep } from '../../../../lib/runtime/actor/index.js'
import { decodePackedValue } from '../../../../lib/runtime/std/index.js'
import { type Compare, type Failure, Mvcc, type Op, type OpResult, WatchHub } from '../../../../lib/store/mvcc/index.js'
import {
  type StorageProtocol,
  type StoreCompare,
  type StoreOp,
  type StoreOpResult,
  type StoreTxn,
  type StoreTxnResponse,
  type StoreWatchBatch,
  selectShard,
  type WatchShard
} from '../../../../lib/store/storage/index.js'

export class MemoryStore {
  readonly mvcc = new Mvcc()
  /** A hook that runs before each transaction. It can make the member hang after it applies the transaction. */
  onTxn: ((txn: StoreTxn) => 'hang after' | undefined) | undefined
  txns = 0
}

interface State {
  readonly store: MemoryStore
  readonly hub: WatchHub
  readonly sinks: Map<string, Sink<StoreWatchBatch>>
  readonly shards: Map<string, WatchShard | undefined>
  watchLast: number
}

const toRejection = ({ code, message }: Failure) => reject(code === 'future' ? 'future revision' : code, message)

export const memberActor: Actor<StorageProtocol, MemoryStore, State> = {
  name: 'member',
  init: (_ctx, store) => ({ store, hub: new WatchHub(store.mvcc), sinks: new Map(), shards: new Map(), watchLast: 0 }),
  on: {
    range(_ctx, { store }, query) {
      const result = store.mvcc.range(query)
      if ('code' in result) return toRejection(result)
      const kvs =
        query.packed === true ? result.kvs : result.kvs.map(kv => ({ ...kv, value: decodePackedValue(kv.value) }))
      return { ...result, kvs, revision: store.mvcc.revision }
    },
    revision: (_ctx, { store }) => ({ revision: store.mvcc.revision }),
    compact(_ctx, { store }, { revision }) {
      const result = store.mvcc.apply({ type: 'compact', revision })
      return result.type === 'failed' ? toRejection(result) : { revision }
    },
    *txn(_ctx, { store }, txn) {
      const directive = store.onTxn?.(txn)
      store.txns++
      const result = store.mvcc.apply({
        type: 'txn',
        compares: txn.compares.map(compareOf),
        success: txn.success as Op[],
        failure: txn.failure as Op[]
      })
      if (directive === 'hang after') yield* sleep('monotonic', 60_000)
      if (result.type === 'failed') return toRejection(result)
      if (result.type !== 'txn') throw new Error(result.type)
      const { succeeded, results } = result
      const response: StoreTxnResponse = { succeeded, revision: store.mvcc.revision, results: results.map(resultOf) }
      return response
    },
    watch(ctx, state, request) {
      if (request.startRevision > 0 && request.startRevision <= state.store.mvcc.compactRevision)
        return reject('compacted', 'compacted')
      const id = String(++state.watchLast)
      const sink = ctx.stream()
      state.sinks.set(id, sink)
      state.shards.set(id, request.shard)
      const { key, end, startRevision, prevKv = false } = request
      state.hub.add({ id, key, end, startRevision, prevKv })
      return sink
    }
  },
  sink(_ctx, state, sink, event) {
    for (const [id, candidate] of state.sinks) {
      if (candidate !== sink) continue
      if (event === 'credit') return state.hub.resume(id)
      state.hub.remove(id)
      state.sinks.delete(id)
    }
  },
  settled: (_ctx, state) => pump(state)
}

function pump(state: State): void {
  do {
    for (const delivery of state.hub.take()) {
      for (const id of delivery.ids) {
        const sink = state.sinks.get(id)
        if (delivery.type === 'compacted') sink?.end(reject('compacted', 'compacted'))
        else if (
          sink?.push(selectShard({ revision: delivery.revision, events: delivery.events }, state.shards.get(id))) ===
          false
        ) {
          state.hub.pause(id, delivery.events[0]?.kv.modRevision)
        }
      }
    }
  } while (state.hub.needsCatchUp)
}

function compareOf(compare: StoreCompare): Compare {
  const { key, result } = compare
  return compare.target === 'value'
    ? { key, result, target: 'value', value: compare.operand }
    : { key, result, target: compare.target, number: compare.operand }
}

function resultOf(result: OpResult): StoreOpResult {
  if (result.type === 'txn') return { ...result, results: result.results.map(resultOf) }
  return result.type === 'put' ? { type: 'put' } : result
}

export type { StoreOp }
