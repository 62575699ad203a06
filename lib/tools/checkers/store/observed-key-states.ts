// Collects, by revision, what responses and events say about the keys that indeterminate writes may have changed. Every
// explanation of the history must agree with these facts, because the replay is compared with them.

import { binarySearch } from '../../../runtime/std/index.js'
import type { StoreCompare, StoreKeyValue, StoreRange } from '../../../store/storage/index.js'
import { executedOps, possibleOpsOf, type StoreOperation, type TxnOperation } from './history.js'
import { rangeContains } from './model.js'
import { isAcknowledgedWrite } from './real-time-order.js'

/** The known part of a key's state at one revision. */
export interface KeyFact {
  readonly revision: number
  /** The key's create revision, or 0 if the key did not exist. */
  readonly create?: number | undefined
  readonly mod?: number | undefined
  readonly version?: number | undefined
  /**
   * Whether the key's state is fully known, and any replay that gets past this revision agrees with it. Earlier changes
   * to the key then have no effect on later revisions.
   */
  readonly isComplete: boolean
}

const noChanges: ReadonlyMap<string, unknown> = new Map()

type Range = { readonly key: string; readonly end?: string | undefined }

export class KeyFacts {
  /** The revisions of the acknowledged puts, in ascending order. `deletes` is the same for deletions. */
  readonly puts: number[] = []
  readonly deletes: number[] = []
  readonly facts: KeyFact[] = [] // Sorted by ascending revision.
  /**
   * The first revision at which an indeterminate write may have changed the key. `isDeletable` is set if such a write
   * may have deleted it.
   */
  firstUncertainRevision = Number.POSITIVE_INFINITY
  isDeletable = false
  /**
   * Whether one transaction may both delete and put the key. If so, the key may have existed just before its create
   * revision.
   */
  isReplaceable = false

  sort(): void {
    this.puts.sort((a, b) => a - b)
    this.deletes.sort((a, b) => a - b)
    this.facts.sort((a, b) => a.revision - b.revision)
  }

  /** Returns the first fact at or after `revision` that satisfies the predicate. */
  findNext(revision: number, predicate: (fact: KeyFact) => boolean): KeyFact | undefined {
    const { facts } = this
    for (let index = firstFactIndex(facts, revision); index < facts.length; index++) {
      const fact = facts[index] as KeyFact
      if (predicate(fact)) return fact
    }
    return undefined
  }

  /** Returns whether the key existed at `revision`, or undefined if that depends on the indeterminate writes. */
  presence(revision: number): boolean | undefined {
    if (this.isReplaceable) return undefined
    const next = this.findNext(revision, ({ create }) => create !== undefined)
    if (next?.create === undefined) return undefined
    if (next.create > 0 && next.create <= revision) return true
    const last = this.facts[firstFactIndex(this.facts, revision + 1) - 1]
    // If the key was put between the two facts, it must also have been deleted between them.
    const mayBeDeleted = this.isDeletable || countBetween(this.deletes, last?.revision ?? 0, next.revision) > 0
    return last?.create === 0 && !mayBeDeleted && countBetween(this.puts, last.revision, revision) === 0
      ? false
      : undefined
  }

  /**
   * Returns the last revision before `revision` at which the key's state is fully known. That is at least 1, when the
   * store is empty.
   */
  lastCompleteRevision(revision: number): number {
    const { facts } = this
    for (let index = firstFactIndex(facts, revision) - 1; index >= 0; index--) {
      const fact = facts[index] as KeyFact
      if (fact.isComplete) return fact.revision
    }
    return 1
  }
}

/** Counts the revisions in (after, upTo]. `revisions` is ascending. */
export function countBetween(revisions: readonly number[], after: number, upTo: number): number {
  const indexAfter = (bound: number): number =>
    binarySearch(revisions.length, index => (revisions[index] as number) > bound)
  return indexAfter(upTo) - indexAfter(after)
}

/** The index of the first fact at or after the revision. This is a hot path, for which `binarySearch` is too slow. */
export function firstFactIndex(facts: readonly KeyFact[], revision: number): number {
  let low = 0
  let high = facts.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((facts[middle] as KeyFact).revision >= revision) high = middle
    else low = middle + 1
  }
  return low
}

export class KeyFactsTable {
  readonly #keys = new Map<string, KeyFacts>()
  readonly #sortedKeys: readonly string[]
  /** The keys that each revision is known to have put, even if the values are unknown. */
  readonly keysPutByRevision = new Map<number, Set<string>>()

  constructor(lost: readonly TxnOperation[], claims: Iterable<TxnOperation>) {
    const deletes = lost.flatMap(({ txn }) => possibleOpsOf(txn).filter(op => op.type === 'delete' && !isSingleKey(op)))
    const writes = [...lost, ...(deletes.length === 0 ? [] : claims)].flatMap(({ txn }) =>
      possibleOpsOf(txn).filter(({ type }) => type !== 'range')
    )
    const lostKeys = new Set(
      lost.flatMap(({ txn }) => possibleOpsOf(txn).map(op => (op.type === 'range' ? '' : op.key)))
    )
    for (const { key } of writes)
      if (!this.#keys.has(key) && (lostKeys.has(key) || deletes.some(op => rangeContains(op, key))))
        this.#keys.set(key, new KeyFacts())
    this.#sortedKeys = [...this.#keys.keys()].sort()
    for (const { txn } of [...lost, ...claims]) {
      const ops = possibleOpsOf(txn)
      if (ops.length < 2) continue
      // This includes both branches, which is more than needed but harmless.
      for (const op of ops)
        if (op.type === 'delete')
          for (const put of ops)
            if (put.type === 'put' && rangeContains(op, put.key))
              this.#update(put.key, facts => (facts.isReplaceable = true))
    }
  }

  get(key: string): KeyFacts | undefined {
    return this.#keys.get(key)
  }

  all(): Iterable<[key: string, facts: KeyFacts]> {
    return this.#keys
  }

  /** Returns the keys of a range that indeterminate writes may change. */
  keysIn(range: Range): readonly string[] {
    if (isSingleKey(range)) return this.#keys.has(range.key) ? [range.key] : []
    const start = binarySearch(this.#sortedKeys.length, index => (this.#sortedKeys[index] as string) >= range.key)
    const length = binarySearch(
      this.#sortedKeys.length - start,
      index => !rangeContains(range, this.#sortedKeys[start + index] as string)
    )
    return this.#sortedKeys.slice(start, start + length)
  }

  sort(): void {
    for (const facts of this.#keys.values()) facts.sort()
  }

  #update(key: string, change: (facts: KeyFacts) => void): void {
    const facts = this.#keys.get(key)
    if (facts !== undefined) change(facts)
  }

  #addFact(key: string, fact: KeyFact): void {
    this.#keys.get(key)?.facts.push(fact)
  }

  #addAbsence(key: string, revision: number): void {
    this.#addFact(key, { revision, create: 0, mod: 0, version: 0, isComplete: true })
  }

  /** Records a key-value from a response or an event. A version of 0 means a deletion. */
  addKeyValue(kv: StoreKeyValue): void {
    const { key, modRevision, createRevision } = kv
    const facts = this.#keys.get(key)
    if (facts === undefined) return
    if (kv.version === 0) {
      this.#addAbsence(key, modRevision)
      return
    }
    this.#addFact(key, { ...revisionFieldsOf(kv), revision: modRevision, isComplete: true })
    this.#addPut(key, modRevision)
    if (createRevision < modRevision) {
      this.#addFact(key, {
        revision: createRevision,
        create: createRevision,
        mod: createRevision,
        version: 1,
        isComplete: false
      })
      this.#addPut(key, createRevision)
    }
    // The key was absent just before its creation. The fact is not marked complete, because the replay verifies it only
    // at the next revision.
    if (!facts.isReplaceable)
      this.#addFact(key, { revision: createRevision - 1, create: 0, mod: 0, version: 0, isComplete: false })
  }

  #addPut(key: string, revision: number): void {
    this.keysPutByRevision.getOrInsertComputed(revision, () => new Set()).add(key)
  }

  addOperation(operation: StoreOperation): void {
    if (operation.outcome?.ok !== true) return
    if (operation.kind === 'range') {
      const { kvs, revision, more } = operation.outcome.value
      this.#addRange(operation.query, kvs, more, Math.min(operation.query.revision || revision, revision))
    } else if (operation.kind === 'txn') this.#addTxn(operation)
  }

  #addTxn(operation: TxnOperation): void {
    if (operation.outcome?.ok !== true) return
    const { txn } = operation
    const { succeeded, revision } = operation.outcome.value
    const isWriting = isAcknowledgedWrite(operation)
    const before = isWriting ? revision - 1 : revision
    if (succeeded) for (const compare of txn.compares) this.#addCompare(compare, 'equal', before)
    else if (txn.compares.length === 1) this.#addCompare(txn.compares[0] as StoreCompare, 'notEqual', before)
    const after = new Map<string, 'put' | 'delete' | 'absent'>()
    for (const [op, result] of executedOps(txn, operation.outcome.value)) {
      if (op.type === 'put') after.set(op.key, 'put')
      else if (op.type === 'range' && result?.type === 'range') {
        // Keys that this transaction has already changed are skipped, because the read sees those changes.
        if (!op.revision) this.#addRange(op, result.kvs, result.more, before, after)
      } else if (op.type === 'delete' && result?.type === 'delete') {
        if (op.prevKv === true || result.deleted === 0) this.#addRange(op, result.prevs, false, before, after)
        for (const key of this.keysIn(op)) after.set(key, result.deleted > 0 ? 'delete' : 'absent')
      }
    }
    for (const [key, type] of after) {
      if (type === 'put') this.#update(key, ({ puts }) => puts.push(revision))
      else {
        if (type === 'delete') this.#update(key, ({ deletes }) => deletes.push(revision))
        this.#addAbsence(key, revision)
      }
    }
  }

  /**
   * Records the equality that a comparison proves, which is when an `equal` comparison succeeded or a `notEqual`
   * comparison failed.
   */
  #addCompare(compare: StoreCompare, equalityOperator: StoreCompare['result'], revision: number): void {
    const { key, target, result, operand } = compare
    if (target === 'value' || target === 'lease' || result !== equalityOperator || !isSingleKey(compare)) return
    if (operand === 0) this.#addAbsence(key, revision)
    else this.#addFact(key, { revision, [target]: operand, isComplete: false })
  }

  #addRange(
    query: StoreRange,
    kvs: readonly StoreKeyValue[],
    more: boolean,
    revision: number,
    changed: ReadonlyMap<string, unknown> = noChanges
  ): void {
    for (const kv of kvs)
      if (!changed.has(kv.key))
        this.#addFact(kv.key, {
          ...revisionFieldsOf(kv),
          revision,
          isComplete: query.keysOnly !== true && kv.modRevision <= revision
        })
    if (query.countOnly === true || !isPlainRange(query)) return
    const last = more ? (kvs.at(-1)?.key ?? '') : undefined
    const present = isSingleKey(query) ? undefined : new Set(kvs.map(({ key }) => key))
    for (const key of this.keysIn(query)) {
      const isPresent = present === undefined ? kvs.length > 0 : present.has(key)
      if (!isPresent && (last === undefined || key < last) && !changed.has(key)) this.#addAbsence(key, revision)
    }
  }
}

export const isSingleKey = ({ end }: Range): boolean => end === undefined || end === ''

/**
 * Whether the query is unfiltered and in key order, so that a key missing from the response either does not exist or
 * lies beyond the limit.
 */
const isPlainRange = (query: StoreRange): boolean =>
  (query.sortTarget ?? 'key') === 'key' &&
  query.sortOrder !== 'descend' &&
  !(query.minModRevision || query.maxModRevision || query.minCreateRevision || query.maxCreateRevision)

const revisionFieldsOf = ({
  createRevision,
  modRevision,
  version
}: StoreKeyValue): { create: number; mod: number; version: number } => ({
  create: createRevision,
  mod: modRevision,
  version
})
