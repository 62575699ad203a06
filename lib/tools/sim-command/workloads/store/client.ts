// A client that sends the store random requests one at a time, and switches to another member when one fails.

import { ask, type Flow, type Outcome, sleep } from '../../../../runtime/actor/index.js'
import { integerBelow, pick, type Random } from '../../../../runtime/std/index.js'
import type {
  StoreCompare,
  StoreKeyValue,
  StoreOp,
  StoreRange,
  StoreTxn,
  StoreTxnResponse
} from '../../../../store/storage/index.js'
import type { StoreHistoryRecorder, StoreMemberRef } from '../store-history-recorder.js'
import type { StoreMix, StoreRunConfig } from './run-config.js'

export const keyPrefix = 'k/'
export const keyEnd = 'k0' // The first key that sorts after all keys with the prefix.
const backoffMs = 20 // The delay after a failed request.
const sameMemberShare = 0.95 // The fraction of requests that go to the same member as before.
const keysMax = 6 // The maximum number of keys in a nested transaction.
const depthMax = 2
const sortTargets = ['key', 'version', 'create', 'mod', 'value'] as const
const sortOrders = ['none', 'ascend', 'descend'] as const
const alarmMsMax = 3_000
const revisionsBackMax = 60 // How many revisions back a historical read or a compaction can go.

/** The mix for read-only clients. */
export const readerMix: StoreMix = {
  put: 0,
  compareAndSwap: 0,
  txn: 0,
  multi: 0,
  delete: 0,
  range: 4,
  oldRange: 0,
  serializable: 0,
  revision: 1,
  compact: 0,
  nested: 0,
  sortedRange: 0,
  alarm: 0
}

export interface RunControl {
  stopping: boolean
  /** The number of operations that all clients together may still send. */
  operationsLeft: number
}

export interface StoreRunControl extends RunControl {
  /** The number of alarms that clients have tried to raise so far. */
  alarms: number
}

/** The settings of the run that a client needs, plus the client's own. */
export type StoreClientConfig = Pick<StoreRunConfig, 'members' | 'keys' | 'valueBytesMax' | 'timeoutMs'> & {
  readonly mix: StoreMix
  /** The average delay between a response and the next request. */
  readonly thinkMs: number
}

const encoder = new TextEncoder()

export class StoreClient {
  readonly name: string
  readonly #config: StoreClientConfig
  readonly #random: Random
  readonly #recorder: StoreHistoryRecorder
  readonly #control: StoreRunControl
  readonly #kinds: readonly (readonly [keyof StoreMix, number])[]
  readonly #weightSum: number
  /** The last version that was read for each key. Compares take their operands from it. */
  readonly #lastRead = new Map<string, StoreKeyValue>()
  #member: StoreMemberRef
  #revision = 1
  #count = 0

  constructor(
    name: string,
    config: StoreClientConfig,
    random: Random,
    recorder: StoreHistoryRecorder,
    control: StoreRunControl
  ) {
    this.name = name
    this.#config = config
    this.#random = random
    this.#recorder = recorder
    this.#control = control
    this.#kinds = Object.entries(config.mix) as [keyof StoreMix, number][]
    this.#weightSum = this.#kinds.reduce((sum, [, weight]) => sum + weight, 0)
    this.#member = this.#randomMember()
  }

  *run(): Flow<void> {
    const { thinkMs } = this.#config
    while (!this.#control.stopping) {
      yield* sleep('monotonic', -Math.log(1 - this.#random()) * thinkMs)
      if (--this.#control.operationsLeft < 0) return
      if (this.#random() > sameMemberShare) this.#member = this.#randomMember()
      const outcome = yield* this.#perform(this.#pickOperation())
      if (outcome.ok) {
        this.#revision = Math.max(this.#revision, outcome.value.revision)
        continue
      }
      this.#member = this.#randomMember()
      yield* sleep('monotonic', backoffMs)
    }
  }

  #randomMember(): StoreMemberRef {
    const { members } = this.#config
    return pick(this.#random, members) as StoreMemberRef
  }

  #pickOperation(): keyof StoreMix {
    let remainingWeight = this.#random() * this.#weightSum
    for (const [kind, weight] of this.#kinds) {
      remainingWeight -= weight
      if (remainingWeight < 0) return kind
    }
    return 'put'
  }

  *#perform(kind: keyof StoreMix): Flow<Outcome<{ readonly revision: number }>> {
    switch (kind) {
      case 'range':
        return yield* this.#range({})
      case 'oldRange':
        return yield* this.#range({ revision: this.#pastRevision() })
      case 'serializable':
        return yield* this.#range({ serializable: true })
      case 'revision':
        return yield* this.#recorder.revision(this.name, this.#member, this.#config.timeoutMs)
      case 'compact': {
        const revision = this.#pastRevision()
        const outcome = yield* this.#recorder.compact(this.name, this.#member, this.#config.timeoutMs, revision)
        return outcome
      }
      case 'compareAndSwap':
        return yield* this.#compareAndSwap()
      case 'alarm':
        return yield* this.#alarm()
      case 'multi':
        return yield* this.#multi()
      case 'nested':
        return yield* this.#nested()
      case 'sortedRange':
        return yield* this.#sortedRange()
      default:
        return yield* this.#txn({ compares: [], success: this.#ops(kind), failure: [] })
    }
  }

  /**
   * Raises an alarm and clears it later. Alarms are replicated state, so a member that lost one would apply writes that
   * the others reject.
   */
  *#alarm(): Flow<Outcome<{ readonly revision: number }>> {
    const { timeoutMs, members } = this.#config
    const alarm = pick(this.#random, ['noSpace', 'noSpace', 'corrupt'] as const)
    this.#control.alarms++
    const raised = yield* ask(this.#member, timeoutMs, 'alarms', {
      action: 'activate',
      member: pick(this.#random, members),
      alarm
    })
    if (!raised.ok && raised.error.definite) return raised
    yield* sleep('monotonic', this.#random() * alarmMsMax)
    return yield* ask(this.#randomMember(), timeoutMs, 'alarms', { action: 'deactivate' })
  }

  *#txn(txn: StoreTxn): Flow<Outcome<StoreTxnResponse>> {
    return yield* this.#recorder.txn(this.name, this.#member, this.#config.timeoutMs, txn)
  }

  *#compareAndSwap(): Flow<Outcome<{ readonly revision: number }>> {
    const key = this.#randomKey()
    const outcome = yield* this.#recorder.txn(this.name, this.#member, this.#config.timeoutMs, {
      compares: [{ key, target: 'mod', result: 'equal', operand: this.#lastRead.get(key)?.modRevision ?? 0 }],
      success: [this.#put(key), { type: 'range', key }],
      failure: [{ type: 'range', key }]
    })
    if (!outcome.ok) return outcome
    const range = outcome.value.results.at(-1)
    if (range?.type === 'range') this.#rememberRead(key, range.kvs)
    return outcome
  }

  /**
   * Sends a transaction on several keys. The keys are distinct, because etcd rejects a transaction that changes a key
   * twice.
   */
  *#multi(): Flow<Outcome<{ readonly revision: number }>> {
    const keys = this.#randomKeys(4)
    const compares = this.#compares(keys)
    const branch = (): StoreOp[] => keys.flatMap(key => this.#change(key))
    const txn = { compares, success: branch(), failure: branch() }
    const outcome = yield* this.#txn(txn)
    if (!outcome.ok) return outcome
    const { succeeded, results } = outcome.value
    const ops = succeeded ? txn.success : txn.failure
    results.forEach((result, index) => {
      const op = ops[index]
      if (result.type === 'range' && op?.type === 'range') this.#rememberRead(op.key, result.kvs)
    })
    return outcome
  }

  *#nested(): Flow<Outcome<{ readonly revision: number }>> {
    const keys = this.#randomKeys(keysMax)
    return yield* this.#txn(this.#buildNestedTxn(keys, keys, 1 + integerBelow(this.#random, depthMax)))
  }

  /**
   * Builds a transaction in which each branch changes some of the keys and nests a transaction on the rest. etcd
   * rejects two changes to one key at any depth.
   *
   * A nested compare may refer to a key that an outer transaction has just changed, and must not see that change. A
   * later range must see all changes.
   */
  #buildNestedTxn(keys: readonly string[], compared: readonly string[], depth: number): StoreTxn {
    const branch = (): StoreOp[] => {
      const outerKeyCount = depth === 0 ? keys.length : integerBelow(this.#random, keys.length + 1)
      const ops = keys.slice(0, outerKeyCount).flatMap(key => this.#change(key))
      if (depth > 0 && outerKeyCount < keys.length)
        ops.push({ type: 'txn', ...this.#buildNestedTxn(keys.slice(outerKeyCount), compared, depth - 1) })
      if (this.#random() < 0.3) ops.push({ type: 'range', key: keyPrefix, end: keyEnd, ...this.#randomSortOptions() })
      return ops
    }
    return { compares: this.#compares(compared), success: branch(), failure: branch() }
  }

  #compares(keys: readonly string[]): StoreCompare[] {
    return Array.from({ length: integerBelow(this.#random, 3) }, () => this.#compare(pick(this.#random, keys)))
  }

  /** Returns between one and `countMax` distinct random keys. */
  #randomKeys(countMax: number): string[] {
    return [...new Set(Array.from({ length: 1 + integerBelow(this.#random, countMax) }, () => this.#randomKey()))]
  }

  /**
   * Returns a random compare. Most of them succeed if no other client has written the key since this client read it.
   */
  #compare(key: string): StoreCompare {
    const lastRead = this.#lastRead.get(key)
    const roll = this.#random()
    if (roll < 0.4) return { key, target: 'mod', result: 'equal', operand: lastRead?.modRevision ?? 0 }
    if (roll < 0.55) return { key, target: 'version', result: 'greater', operand: (lastRead?.version ?? 1) - 1 }
    if (roll < 0.7)
      return {
        key,
        target: 'create',
        result: pick(this.#random, ['equal', 'notEqual']),
        operand: lastRead?.createRevision ?? 0
      }
    if (roll < 0.85)
      return { key, target: 'mod', result: 'less', operand: (lastRead?.modRevision ?? this.#revision) + 1 }
    return {
      key,
      target: 'value',
      result: pick(this.#random, ['equal', 'notEqual', 'less']),
      operand: lastRead?.value ?? encoder.encode('c')
    }
  }

  #change(key: string): StoreOp[] {
    const roll = this.#random()
    const read: StoreOp = { type: 'range', key }
    if (roll < 0.5) return [this.#put(key), read]
    if (roll < 0.7) return [{ type: 'delete', key, prevKv: true }]
    return [read]
  }

  *#range(options: { revision?: number; serializable?: boolean }): Flow<Outcome<{ readonly revision: number }>> {
    const roll = this.#random()
    const key = this.#randomKey()
    const keyRange = roll < 0.5 ? { key } : roll < 0.8 ? { key, end: keyEnd } : { key: keyPrefix, end: keyEnd }
    const optionRoll = this.#random()
    const rangeOptions =
      optionRoll < 0.1
        ? { countOnly: true }
        : optionRoll < 0.2
          ? { keysOnly: true }
          : optionRoll < 0.4
            ? { limit: 1 + integerBelow(this.#random, 4) }
            : {}
    const outcome = yield* this.#recorder.range(
      this.name,
      this.#member,
      this.#config.timeoutMs,
      Object.assign({}, keyRange, rangeOptions, options)
    )
    if (outcome.ok && roll < 0.5 && optionRoll >= 0.2 && options.revision === undefined)
      this.#rememberRead(key, outcome.value.kvs)
    return outcome
  }

  *#sortedRange(): Flow<Outcome<{ readonly revision: number }>> {
    const key = this.#random() < 0.7 ? keyPrefix : this.#randomKey()
    const roll = this.#random()
    const rangeOptions =
      roll < 0.1
        ? { keysOnly: true }
        : roll < 0.2
          ? { serializable: true }
          : roll < 0.3
            ? { revision: this.#pastRevision() }
            : {}
    return yield* this.#recorder.range(
      this.name,
      this.#member,
      this.#config.timeoutMs,
      Object.assign({ key, end: keyEnd }, this.#randomSortOptions(), rangeOptions)
    )
  }

  /**
   * Returns a random subset of the sort and filter options, because they interact. Without a sort order, the limit
   * applies before sorting. With revision bounds, it applies afterwards.
   */
  #randomSortOptions(): Omit<StoreRange, 'key'> {
    const shouldInclude = (share: number): boolean => this.#random() < share
    return Object.assign(
      {},
      shouldInclude(0.8) && { sortTarget: pick(this.#random, sortTargets) },
      shouldInclude(0.7) && { sortOrder: pick(this.#random, sortOrders) },
      shouldInclude(0.5) && { limit: 1 + integerBelow(this.#random, 4) },
      shouldInclude(0.3) && { minModRevision: this.#pastRevision() },
      shouldInclude(0.2) && { maxModRevision: this.#pastRevision() },
      shouldInclude(0.2) && { minCreateRevision: this.#pastRevision() },
      shouldInclude(0.2) && { maxCreateRevision: this.#pastRevision() }
    )
  }

  #pastRevision(): number {
    return Math.max(1, this.#revision - integerBelow(this.#random, revisionsBackMax))
  }

  #rememberRead(key: string, kvs: readonly StoreKeyValue[]): void {
    const kv = kvs[0]
    if (kv === undefined) this.#lastRead.delete(key)
    else this.#lastRead.set(key, kv)
  }

  #ops(kind: keyof StoreMix): StoreOp[] {
    const key = this.#randomKey()
    if (kind === 'put') return [this.#put(key)]
    if (kind === 'delete')
      return [{ type: 'delete', key, prevKv: true, ...(this.#random() < 0.2 ? { end: this.#randomKey() } : {}) }]
    const other = this.#randomKey()
    const ops: StoreOp[] = [{ type: 'range', key: keyPrefix, end: keyEnd }, this.#put(key)]
    if (other !== key) ops.push(this.#random() < 0.3 ? { type: 'delete', key: other, prevKv: true } : this.#put(other))
    if (this.#random() < 0.5) ops.push({ type: 'range', key })
    return ops
  }

  #put(key: string): StoreOp {
    const name = `${this.name}.${++this.#count};`
    const length = Math.max(name.length, integerBelow(this.#random, this.#config.valueBytesMax + 1))
    return { type: 'put', key, value: encoder.encode(name.padEnd(length, '.')) }
  }

  #randomKey(): string {
    return `${keyPrefix}${integerBelow(this.#random, this.#config.keys).toString(36).padStart(2, '0')}`
  }
}
