// Translates `StorageProtocol` requests into etcd's messages, and etcd's responses back. Keys are mapped to and from
// the configured prefix.

import { type Rejection, reject } from '../../runtime/actor/index.js'
import { decodePackedValue, isPacked, packValue } from '../../runtime/std/index.js'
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
  StoreWatch,
  StoreWatchBatch
} from '../storage/index.js'
import { type EtcdRange, everyKey, type KeyPrefix } from './key-prefix.js'
import type { EtcdKeyValue, EtcdRangeResponse, EtcdResponseOp, EtcdTxnResponse, EtcdWatchResponse } from './messages.js'

const compareResults = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const
const compareTargets = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const
const sortOrders = { none: 0, ascend: 1, descend: 2 } as const
const sortTargets = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const
const filters = { noPut: 0, noDelete: 1 } as const
const compareOperands = {
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
  value: 'value',
  lease: 'lease'
} as const

const rejectOutsidePrefix = (key: string): Rejection =>
  reject('invalid', `${JSON.stringify(key)} is not under the prefix of this storage`)
const emptyKeyValue: EtcdKeyValue = {
  key: '',
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: new Uint8Array(0),
  lease: 0
}

/**
 * This is an exception because the key may be nested deep in a transaction. The public methods convert it to a
 * rejection.
 */
class OutsidePrefixError extends Error {
  readonly key: string
  constructor(key: string) {
    super(key)
    this.key = key
  }
}

function buildOrReject(build: () => object): object | Rejection {
  try {
    return build()
  } catch (error) {
    if (error instanceof OutsidePrefixError) return rejectOutsidePrefix(error.key)
    throw error
  }
}

/**
 * Another etcd client may have written a value that happens to look packed. We pack such a value, so that the caller
 * gets the original bytes when it unpacks it.
 */
const escapeIfLooksPacked = (kv: StoreKeyValue): StoreKeyValue =>
  isPacked(kv.value) ? { ...kv, value: packValue(kv.value) } : kv

export class EtcdTranslator {
  readonly #prefix: KeyPrefix

  constructor(prefix: KeyPrefix) {
    this.#prefix = prefix
  }

  rangeRequest(query: StoreRange): object | Rejection {
    return buildOrReject(() => this.#range(query))
  }

  rangeResponse(response: EtcdRangeResponse, packed = false): StoreRangeResponse {
    const { kvs, count, more } = this.#rangeResult(response)
    return { kvs: packed ? kvs.map(escapeIfLooksPacked) : kvs, count, more, revision: response.header?.revision ?? 0 }
  }

  txnRequest(txn: StoreTxn): object | Rejection {
    return buildOrReject(() => this.#txn(txn))
  }

  /** The results are in the order of the operations of the branch that was executed. */
  txnResponse({ succeeded, responses, header }: EtcdTxnResponse): StoreTxnResponse {
    return { succeeded, revision: header?.revision ?? 0, results: responses.map(response => this.#result(response)) }
  }

  /**
   * If `watchAllKeys` is set, the watch covers all of etcd rather than only our prefix, so that it sees every revision.
   */
  watchRequest(
    { key, end, startRevision, prevKv = false, noPut, noDelete }: StoreWatch,
    watchAllKeys: boolean
  ): object | Rejection {
    return buildOrReject(() => {
      const eventFilters = [
        ...(noPut === true ? [filters.noPut] : []),
        ...(noDelete === true ? [filters.noDelete] : [])
      ]
      const range = watchAllKeys ? everyKey : this.#rangeOf(key, end)
      return {
        createRequest: {
          key: range.key,
          rangeEnd: range.end,
          startRevision,
          prevKv,
          filters: eventFilters,
          progressNotify: true
        }
      }
    })
  }

  /**
   * etcd never splits a revision, so a response with events is complete up to its last one. An empty response reports
   * progress.
   */
  watchBatch({ events, header }: EtcdWatchResponse, packed = false): StoreWatchBatch {
    const last = events.at(-1)?.kv?.modRevision
    const storeEvents = events.flatMap(event => this.#event(event))
    return {
      revision: last ?? header?.revision ?? 0,
      events: packed ? storeEvents.map(event => ({ ...event, kv: escapeIfLooksPacked(event.kv) })) : storeEvents
    }
  }

  #rangeOf(key: string, end: string | undefined): EtcdRange {
    const range = this.#prefix.rangeToEtcd(key, end)
    if (range === undefined) throw new OutsidePrefixError(key)
    return range
  }

  #range({ key, end, sortOrder = 'none', sortTarget = 'key', ...rest }: StoreRange): object {
    const range = this.#rangeOf(key, end)
    return {
      ...rest,
      key: range.key,
      rangeEnd: range.end,
      sortOrder: sortOrders[sortOrder],
      sortTarget: sortTargets[sortTarget]
    }
  }

  #compare(compare: StoreCompare): object {
    const { key, end, target, result, operand } = compare
    const range = this.#rangeOf(key, end)
    return {
      key: range.key,
      rangeEnd: range.end,
      result: compareResults[result],
      target: compareTargets[target],
      [compareOperands[target]]: operand
    }
  }

  /** Values are unpacked before they are written, because other clients may read an external etcd. */
  #txn({ compares, success, failure, packed = false }: StoreTxn): object {
    return {
      compare: compares.map(compare => this.#compare(compare)),
      success: success.map(op => this.#op(op, packed)),
      failure: failure.map(op => this.#op(op, packed))
    }
  }

  #op(op: StoreOp, isPacked: boolean): object {
    if (op.type === 'txn') return { requestTxn: this.#txn({ ...op, packed: isPacked }) }
    const { key, end } = this.#rangeOf(op.key, op.type === 'put' ? undefined : op.end)
    switch (op.type) {
      case 'put': {
        const { lease, prevKv, ignoreValue, ignoreLease } = op
        const value = isPacked ? decodePackedValue(op.value) : op.value
        return { requestPut: { key, value, lease, prevKv, ignoreValue, ignoreLease } }
      }
      case 'delete':
        return { requestDeleteRange: { key, rangeEnd: end, prevKv: op.prevKv } }
      case 'range': {
        const { type: _, ...range } = op
        return { requestRange: this.#range(range) }
      }
    }
  }

  #result({ responsePut, responseRange, responseDeleteRange, responseTxn }: EtcdResponseOp): StoreOpResult {
    if (responseRange !== undefined) return { type: 'range', ...this.#rangeResult(responseRange) }
    if (responseDeleteRange !== undefined) {
      const { deleted, prevKvs } = responseDeleteRange
      return { type: 'delete', deleted, prevs: prevKvs.flatMap(kv => this.#keyValue(kv)) }
    }
    if (responseTxn !== undefined) {
      const { succeeded, responses } = responseTxn
      return { type: 'txn', succeeded, results: responses.map(response => this.#result(response)) }
    }
    if (responsePut === undefined) throw new Error('etcd returned an unknown response type for an operation')
    const [prev] = responsePut.prevKv === undefined ? [] : this.#keyValue(responsePut.prevKv)
    return prev === undefined ? { type: 'put' } : { type: 'put', prev }
  }

  #rangeResult({ kvs, count, more }: EtcdRangeResponse): { kvs: StoreKeyValue[]; count: number; more: boolean } {
    return { kvs: kvs.flatMap(kv => this.#keyValue(kv)), count, more }
  }

  #event({ type, kv = emptyKeyValue, prevKv }: EtcdWatchResponse['events'][number]): StoreEvent[] {
    const [storeKv] = this.#keyValue(kv)
    if (storeKv === undefined) return []
    const [prev] = prevKv === undefined ? [] : this.#keyValue(prevKv)
    return [{ type: type === 0 ? 'put' : 'delete', kv: storeKv, ...(prev === undefined ? {} : { prev }) }]
  }

  #keyValue(kv: EtcdKeyValue): StoreKeyValue[] {
    const key = this.#prefix.fromEtcd(kv.key)
    return key === undefined ? [] : [{ ...kv, key }]
  }
}
