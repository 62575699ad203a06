// A model of the store as documented: one map and one revision number, simple enough to verify by reading. Every change
// can be undone, so that a search can try different orders. Nothing is ever compacted.

import { binarySearch, compareBytes } from '../../../runtime/std/index.js'
import type {
  StoreCompare,
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreOpResult,
  StoreRange,
  StoreTxn,
  StoreTxnResponse
} from '../../../store/storage/index.js'

import type { LeafOp } from './history.js'

type Range = { readonly key: string; readonly end?: string | undefined }

const noValue = new Uint8Array(0)
const unbounded = '\0' // In etcd, this value as the `end` of a range means that there is no upper bound.

export const rangeContains = ({ key, end }: Range, candidate: string): boolean =>
  end === undefined || end === '' ? candidate === key : candidate >= key && (end === unbounded || candidate < end)

export class StoreModel {
  revision = 1 // As in etcd, the first write creates revision 2.
  readonly #versions = new Map<string, StoreKeyValue[]>()
  readonly #keys: string[] = [] // Sorted in ascending order.
  readonly #events: StoreEvent[][] = [[], []] // Indexed by revision.
  #pendingEvents: StoreEvent[] = []

  /** Returns the changes that a revision made. */
  events(revision: number): readonly StoreEvent[] {
    return this.#events[revision] ?? []
  }

  at(key: string, revision: number): StoreKeyValue | undefined {
    const versions = this.#versions.get(key)
    let kv = versions?.at(-1)
    if (kv !== undefined && kv.modRevision > revision)
      kv =
        versions?.[
          binarySearch(versions.length, index => (versions[index] as StoreKeyValue).modRevision > revision) - 1
        ]
    return kv === undefined || kv.version === 0 ? undefined : kv
  }

  /** Returns all keys in the range that ever existed, in ascending order. */
  keysIn(range: Range): readonly string[] {
    if (range.end === undefined || range.end === '') return this.#versions.has(range.key) ? [range.key] : []
    const first = binarySearch(this.#keys.length, index => (this.#keys[index] as string) >= range.key)
    let last = first
    while (last < this.#keys.length && rangeContains(range, this.#keys[last] as string)) last++
    return this.#keys.slice(first, last)
  }

  range(query: StoreRange, revision: number): { kvs: StoreKeyValue[]; count: number; more: boolean } {
    const all: StoreKeyValue[] = []
    for (const key of this.keysIn(query)) {
      const kv = this.at(key, revision)
      if (kv !== undefined) all.push(kv)
    }
    const count = all.length
    if (query.countOnly === true) return { kvs: [], count, more: false }
    const limit = query.limit || Number.POSITIVE_INFINITY
    // As in etcd, a sort target without a sort order sorts only the first `limit + 1` keys.
    const matching = needsFullScan(query)
      ? all.filter(kv => matchesRevisionFilters(query, kv))
      : all.slice(0, limit + 1)
    if ((query.sortTarget ?? 'key') !== 'key' || query.sortOrder === 'descend')
      matching.sort((a, b) => compareForSort(query, a, b))
    const limited = matching.slice(0, limit)
    const kvs = query.keysOnly === true ? limited.map(kv => ({ ...kv, value: noValue })) : limited
    return { kvs, count, more: matching.length > limited.length }
  }

  /** Executes a transaction and returns its response. The revision increases if anything changed. */
  apply(txn: StoreTxn): StoreTxnResponse {
    this.#pendingEvents = []
    const { succeeded, results } = this.#executeTxn(txn)
    if (this.#pendingEvents.length > 0) this.#events[++this.revision] = this.#pendingEvents
    return { succeeded, revision: this.revision, results }
  }

  /** Undoes the changes of all revisions after `revision`. */
  undoTo(revision: number): void {
    for (; this.revision > revision; this.revision--) {
      for (const { kv } of this.#events.pop() ?? []) this.#versions.get(kv.key)?.pop()
    }
  }

  /**
   * Returns the operations that a transaction would execute in the current state, with nested transactions flattened.
   */
  opsToExecute(txn: StoreTxn): readonly LeafOp[] {
    const ops = txn.compares.every(compare => this.#evaluateCompare(compare)) ? txn.success : txn.failure
    return ops.flatMap(op => (op.type === 'txn' ? this.opsToExecute(op) : [op]))
  }

  /**
   * A nested transaction compares against the state before the outermost transaction, because the revision has not
   * advanced yet.
   */
  #executeTxn(txn: StoreTxn): { readonly succeeded: boolean; readonly results: StoreOpResult[] } {
    const succeeded = txn.compares.every(compare => this.#evaluateCompare(compare))
    return { succeeded, results: (succeeded ? txn.success : txn.failure).map(op => this.#executeOp(op)) }
  }

  /** A comparison over a range must hold for every key in it. An empty range is treated like a missing key. */
  #evaluateCompare(compare: StoreCompare): boolean {
    const existing = this.keysIn(compare)
      .map(key => this.at(key, this.revision))
      .filter(kv => kv !== undefined)
    return existing.length === 0
      ? this.#evaluateCompareOnKey(compare, undefined)
      : existing.every(kv => this.#evaluateCompareOnKey(compare, kv))
  }

  #evaluateCompareOnKey(compare: StoreCompare, kv: StoreKeyValue | undefined): boolean {
    let order: number
    if (compare.target === 'value') {
      if (kv === undefined) return false // As in etcd, a value comparison on a missing key always fails.
      order = compareBytes(kv.value, compare.operand)
    } else {
      const actual =
        { version: kv?.version, create: kv?.createRevision, mod: kv?.modRevision, lease: kv?.lease }[compare.target] ??
        0
      order = actual - compare.operand
    }
    return { equal: order === 0, notEqual: order !== 0, greater: order > 0, less: order < 0 }[compare.result]
  }

  #executeOp(op: StoreOp): StoreOpResult {
    const next = this.revision + 1
    // Later operations in a transaction see the changes of the earlier ones.
    if (op.type === 'range') return { type: 'range', ...this.range(op, op.revision || next) }
    if (op.type === 'txn') return { type: 'txn', ...this.#executeTxn(op) }
    if (op.type === 'put') {
      const before = this.at(op.key, next)
      const { key } = op
      const value = op.ignoreValue === true ? (before?.value ?? noValue) : op.value
      const lease = op.ignoreLease === true ? (before?.lease ?? 0) : (op.lease ?? 0)
      this.#add({
        key,
        value,
        createRevision: before?.createRevision ?? next,
        modRevision: next,
        version: (before?.version ?? 0) + 1,
        lease
      })
      return op.prevKv === true && before !== undefined ? { type: 'put', prev: before } : { type: 'put' }
    }
    const { kvs } = this.range({ key: op.key, end: op.end }, next)
    for (const { key } of kvs)
      this.#add({ key, value: noValue, createRevision: 0, modRevision: next, version: 0, lease: 0 })
    return { type: 'delete', deleted: kvs.length, prevs: op.prevKv === true ? kvs : [] }
  }

  #add(kv: StoreKeyValue): void {
    const { key } = kv
    let versions = this.#versions.get(key)
    if (versions === undefined) {
      versions = []
      this.#versions.set(key, versions)
      this.#keys.splice(
        binarySearch(this.#keys.length, index => (this.#keys[index] as string) > key),
        0,
        key
      )
    }
    const prev = this.at(key, this.revision)
    versions.push(kv)
    const type = kv.version === 0 ? 'delete' : 'put'
    this.#pendingEvents.push(prev === undefined ? { type, kv } : { type, kv, prev })
  }
}

/** Whether the whole range is read before the limit is applied. */
const needsFullScan = ({
  sortOrder = 'none',
  minModRevision,
  maxModRevision,
  minCreateRevision,
  maxCreateRevision
}: StoreRange): boolean =>
  sortOrder !== 'none' ||
  [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(bound => (bound ?? 0) > 0)

function matchesRevisionFilters(query: StoreRange, { modRevision, createRevision }: StoreKeyValue): boolean {
  if (modRevision < (query.minModRevision ?? 0) || createRevision < (query.minCreateRevision ?? 0)) return false
  return modRevision <= (query.maxModRevision || Infinity) && createRevision <= (query.maxCreateRevision || Infinity)
}

/** Compares two key-values by the query's sort target. Ties stay in key order. */
function compareForSort({ sortTarget = 'key', sortOrder }: StoreRange, a: StoreKeyValue, b: StoreKeyValue): number {
  const order = {
    key: () => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0),
    version: () => a.version - b.version,
    create: () => a.createRevision - b.createRevision,
    mod: () => a.modRevision - b.modRevision,
    value: () => compareBytes(a.value, b.value)
  }[sortTarget]()
  return sortOrder === 'descend' ? -order : order
}
