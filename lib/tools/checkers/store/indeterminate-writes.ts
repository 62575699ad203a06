// Finds which writes with a lost response may have taken a revision that no response claims.
//
// Guarantee: no possible candidate is omitted, except duplicates with exactly the same effect. The likeliest come
// first: the write that a response needs soonest, then the one that rules out the least, then the one that was sent
// last.

import { binarySearch, toBinaryString } from '../../../runtime/std/index.js'
import type {
  StoreCompare,
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StorePut,
  StoreTxn
} from '../../../store/storage/index.js'
import { comparesOf, possibleOpsOf, type StoreOperation, type TxnOperation } from './history.js'
import { rangeContains, type StoreModel } from './model.js'
import { countBetween, isSingleKey, type KeyFacts, KeyFactsTable } from './observed-key-states.js'
import type { RevisionFloors } from './real-time-order.js'

/** A write whose response was lost, so it may or may not have taken effect. */
export interface IndeterminateWrite {
  readonly index: number
  readonly operation: TxnOperation
  /**
   * The lowest revision that the write may have created. Any revision that was already known at its invocation belongs
   * to another write.
   */
  readonly revisionMin: number
  /** The keys that the write may change. */
  readonly keys: readonly string[]
  /** Whether the write only puts, regardless of the current state. */
  readonly isUnconditionalPut: boolean
}

/** A group of writes with the same effect, in the order of invocation. */
export interface EquivalentWrites {
  readonly writes: readonly IndeterminateWrite[]
}

/** What watches and responses reveal about a revision that no acknowledged write claims. */
export interface RevisionEvidence {
  readonly watchedEvents: readonly StoreEvent[] | undefined
  readonly knownPuts: readonly StoreKeyValue[] | undefined
}

export interface IndeterminateWritesInput {
  readonly lost: readonly TxnOperation[]
  readonly floors: RevisionFloors
  /** The key-values seen in responses and events, including those of deletions. */
  readonly observedKeyValues: Iterable<StoreKeyValue>
  readonly claims: Iterable<TxnOperation>
  readonly reads: Iterable<StoreOperation>
}

/** How well a write fits the later facts about its keys. */
interface Fit {
  /** The revision by which some response requires this write, or Infinity if none does. */
  readonly deadline: number
  /**
   * What must later remove the key that the write puts: 0 for nothing, 1 for a known acknowledged deletion, and 2 for
   * another indeterminate write.
   */
  readonly cleanupCost: number
  /** The net number of keys that the write adds. */
  readonly keyCountDelta: number
}

type KeyFit = Omit<Fit, 'keyCountDelta'>

const unconstrained: KeyFit = { deadline: Number.POSITIVE_INFINITY, cleanupCost: 0 }
const groupsPerStep = 50 // Examining this many groups of writes counts as one search step.

export class IndeterminateWrites {
  readonly all: readonly IndeterminateWrite[]
  readonly keyFacts: KeyFactsTable
  /** The writes grouped by effect, each group in the order of invocation. */
  readonly #byEffect = new Map<string, IndeterminateWrite[]>()
  readonly #byPut = new Map<string, IndeterminateWrite[]>()
  readonly #byKey = new Map<string, IndeterminateWrite[]>()

  constructor({ lost, floors, observedKeyValues, claims, reads }: IndeterminateWritesInput) {
    this.keyFacts = new KeyFactsTable(lost, claims)
    const sorted = lost.toSorted((a, b) => a.invokedUs - b.invokedUs)
    this.all = sorted.map((operation, index) => {
      const revisionMin = floors.knownBy(operation.invokedUs) + 1
      return {
        index,
        operation,
        revisionMin,
        keys: this.#keysOf(operation, revisionMin),
        isUnconditionalPut: isUnconditionalPut(operation)
      }
    })
    if (lost.length === 0) return
    const seenValues = new Set<string>()
    for (const kv of observedKeyValues) {
      this.keyFacts.addKeyValue(kv)
      if (kv.version > 0 && this.keyFacts.get(kv.key) !== undefined) seenValues.add(putId(kv.key, kv.value))
    }
    for (const operation of claims) this.keyFacts.addOperation(operation)
    for (const operation of reads) this.keyFacts.addOperation(operation)
    this.keyFacts.sort()
    const compared = new Set<string>()
    const rangeCompares: StoreCompare[] = []
    for (const { txn } of [...claims, ...lost]) {
      for (const compare of comparesOf(txn)) {
        if (compare.target !== 'value') continue
        if (isSingleKey(compare)) compared.add(compare.key)
        else rangeCompares.push(compare)
      }
    }
    const isCompared = (key: string): boolean =>
      compared.has(key) || rangeCompares.some(range => rangeContains(range, key))
    for (const write of this.all)
      this.#add(write, ({ key, value }) => isCompared(key) || seenValues.has(putId(key, value)))
  }

  #keysOf({ txn }: TxnOperation, from: number): readonly string[] {
    const keys = new Set<string>()
    for (const op of possibleOpsOf(txn)) {
      if (op.type === 'range') continue
      for (const key of this.keyFacts.keysIn(op.type === 'put' ? { key: op.key } : op)) {
        keys.add(key)
        const facts = this.keyFacts.get(key) as KeyFacts
        facts.firstUncertainRevision = Math.min(facts.firstUncertainRevision, from)
        facts.isDeletable ||= op.type === 'delete'
      }
    }
    return [...keys]
  }

  #add(write: IndeterminateWrite, isValueRelevant: (put: StorePut) => boolean): void {
    const { txn } = write.operation
    const puts = new Set<string>()
    for (const op of possibleOpsOf(txn))
      if (op.type === 'put') puts.add(op.ignoreValue === true ? anyValuePutId(op.key) : putId(op.key, op.value))
    for (const name of puts) this.#byPut.getOrInsert(name, []).push(write)
    for (const key of write.keys) this.#byKey.getOrInsert(key, []).push(write)
    this.#byEffect.getOrInsert(JSON.stringify(effectOf(txn, isValueRelevant)), []).push(write)
  }

  /** The cost in search steps of ranking the candidates for one revision. */
  get steps(): number {
    return 1 + Math.ceil(this.#byEffect.size / groupsPerStep)
  }

  /** Returns the writes that may change the key. */
  writesChanging(key: string): readonly IndeterminateWrite[] {
    return this.#byKey.get(key) ?? []
  }

  /**
   * Returns the writes that may have created a revision, based only on the evidence about that revision. Returns
   * undefined if there is no evidence.
   */
  candidatesFor(
    revision: number,
    { watchedEvents, knownPuts }: RevisionEvidence
  ): readonly IndeterminateWrite[] | undefined {
    const puts = knownPuts?.[0] ?? watchedEvents?.find(({ type }) => type === 'put')?.kv
    const key = this.keyFacts.keysPutByRevision.get(revision)?.values().next().value
    const deletion = watchedEvents?.find(({ type }) => type === 'delete')?.kv.key
    let candidates: readonly IndeterminateWrite[]
    if (puts !== undefined) candidates = this.#writesPutting(puts)
    else if (deletion !== undefined)
      candidates = this.keyFacts.get(deletion) === undefined ? [] : this.writesChanging(deletion)
    else if (key !== undefined) candidates = this.writesChanging(key)
    else return undefined
    return candidates.filter(
      ({ revisionMin, operation }) =>
        revisionMin <= revision && (watchedEvents ?? []).every(event => canProduceEvent(operation, event))
    )
  }

  #writesPutting({ key, value }: StoreKeyValue): readonly IndeterminateWrite[] {
    const candidates = this.#byPut.get(putId(key, value)) ?? []
    // A put with `ignoreValue` keeps the value of an earlier write, so it can match any value.
    const ignoringValue = this.#byPut.get(anyValuePutId(key))
    return ignoringValue === undefined ? candidates : [...new Set([...candidates, ...ignoringValue])]
  }

  /**
   * Returns the writes that may have created a revision, most likely first, grouped by their effect on the model's
   * current state.
   */
  rankedGroups(
    revision: number,
    candidates: readonly IndeterminateWrite[] | undefined,
    model: StoreModel
  ): readonly EquivalentWrites[] {
    return candidates === undefined
      ? this.#rankWithoutEvidence(revision, model)
      : groupByEffect(revision, candidates, model)
  }

  #rankWithoutEvidence(revision: number, model: StoreModel): readonly EquivalentWrites[] {
    const groups: (EquivalentWrites & Fit & { readonly latest: number })[] = []
    for (const equivalent of this.#byEffect.values()) {
      const count = binarySearch(
        equivalent.length,
        index => (equivalent[index] as IndeterminateWrite).revisionMin > revision
      )
      const latest = equivalent[count - 1]
      const fit = latest === undefined ? undefined : this.#fit(latest, revision, model)
      if (latest === undefined || fit === undefined) continue
      groups.push({
        writes: count === equivalent.length ? equivalent : equivalent.slice(0, count),
        ...fit,
        latest: latest.index
      })
    }
    groups.sort((a, b) => a.deadline - b.deadline || a.cleanupCost - b.cleanupCost || b.latest - a.latest)
    // Groups that no response needs mostly differ in how many keys they leave, so first try one that adds, one that
    // replaces and one that deletes.
    const ranks = new Map<number, number>()
    const ranked = groups.map(group => {
      const rank = ranks.get(group.keyCountDelta) ?? 0
      ranks.set(group.keyCountDelta, rank + 1)
      return { offer: group, place: group.deadline < Number.POSITIVE_INFINITY ? 0 : rank }
    })
    ranked.sort(
      (a, b) => a.offer.deadline - b.offer.deadline || a.offer.cleanupCost - b.offer.cleanupCost || a.place - b.place
    )
    return ranked.map(({ offer: group }) => group)
  }

  /** Returns undefined if the write contradicts the known facts about its keys, or would change nothing. */
  #fit({ operation: { txn } }: IndeterminateWrite, revision: number, model: StoreModel): Fit | undefined {
    let { deadline, cleanupCost } = unconstrained
    let keyCountDelta = 0
    let changes = false
    for (const op of model.opsToExecute(txn)) {
      if (op.type === 'range') continue
      for (const key of op.type === 'put' ? [op.key] : model.keysIn(op)) {
        const isPresent = model.at(key, revision) !== undefined
        if (op.type === 'delete' && !isPresent) continue
        changes = true
        if (op.type === 'delete') keyCountDelta--
        else if (!isPresent) keyCountDelta++
        const facts = this.keyFacts.get(key)
        if (facts === undefined || facts.isReplaceable) continue
        const keyFit =
          op.type === 'put' ? fitOfPut(key, facts, revision, model) : fitOfDelete(key, facts, revision, model)
        if (keyFit === undefined) return undefined
        deadline = Math.min(deadline, keyFit.deadline)
        cleanupCost = Math.max(cleanupCost, keyFit.cleanupCost)
      }
    }
    return changes ? { deadline, cleanupCost, keyCountDelta } : undefined
  }
}

function fitOfPut(key: string, facts: KeyFacts, revision: number, model: StoreModel): KeyFit | undefined {
  if (isUntouched(facts, revision)) return undefined
  const current = model.at(key, revision)
  const next = facts.findNext(revision, ({ create }) => create !== undefined)
  if (next?.create === undefined) return unconstrained
  if (next.create === 0 || next.create > revision) {
    // The key is known to be absent or recreated later, so something must delete it after this put.
    const until = next.create === 0 ? next.revision : next.create - 1
    if (until <= revision) return undefined
    if (countBetween(facts.deletes, revision, until) > 0) return { deadline: Number.POSITIVE_INFINITY, cleanupCost: 1 }
    return facts.isDeletable ? { deadline: Number.POSITIVE_INFINITY, cleanupCost: 2 } : undefined
  }
  if (next.create !== (current?.createRevision ?? revision)) return undefined
  if (next.mod === undefined || next.version === undefined)
    return next.create === revision ? { deadline: revision, cleanupCost: 0 } : unconstrained
  const others = countBetween(facts.puts, revision, next.mod)
  const isLastIndeterminate = next.mod > revision && countBetween(facts.puts, next.mod - 1, next.mod) === 0
  const missingPuts = next.version - (current?.version ?? 0) - others - (isLastIndeterminate ? 1 : 0)
  return missingPuts > 0 ? { deadline: next.mod, cleanupCost: 0 } : undefined
}

function fitOfDelete(key: string, facts: KeyFacts, revision: number, model: StoreModel): KeyFit | undefined {
  if (isUntouched(facts, revision)) return undefined
  const next = facts.findNext(revision, ({ create }) => create !== undefined)
  if (next?.create === undefined || model.at(key, revision) === undefined) return unconstrained
  if (next.create > 0 && next.create <= revision) return undefined
  const until = next.create === 0 ? next.revision : next.create - 1
  const others = countBetween(facts.deletes, revision - 1, until) + countBetween(facts.puts, revision, until)
  return others === 0 ? { deadline: until, cleanupCost: 0 } : unconstrained
}

/** Whether a known fact shows that the key did not change at this revision. */
function isUntouched(facts: KeyFacts, revision: number): boolean {
  const next = facts.findNext(revision, ({ mod }) => mod !== undefined)
  return next?.mod !== undefined && next.mod > 0 && next.mod < revision
}

// This cannot collide with a result of `putId`, which always contains a NUL.
const anyValuePutId = (key: string): string => key
const putId = (key: string, value: Uint8Array): string => `${key}\0${toBinaryString(value)}`

const isUnconditionalPut = ({ txn: { compares, success } }: TxnOperation): boolean =>
  compares.length === 0 &&
  success.every(op => op.type === 'range' || (op.type === 'put' && !op.ignoreValue && !op.ignoreLease))

/**
 * Returns a transaction's effect as plain data. Reads and `prevKv` flags are ignored, because they do not change the
 * state.
 */
function effectOf(txn: StoreTxn, isValueRelevant: (put: StorePut) => boolean): unknown {
  const effects = (ops: readonly StoreOp[]): unknown[] =>
    ops
      .filter(({ type }) => type !== 'range')
      .map(op => {
        if (op.type === 'txn') return effectOf(op, isValueRelevant)
        return op.type === 'put'
          ? { ...op, prevKv: false, value: isValueRelevant(op) ? toBinaryString(op.value) : undefined }
          : { ...op, prevKv: false }
      })
  const compares = txn.compares.map(compare =>
    compare.target === 'value' ? { ...compare, operand: toBinaryString(compare.operand) } : compare
  )
  return [compares, effects(txn.success), effects(txn.failure)]
}

const canProduceEvent = ({ txn }: TxnOperation, { type, kv }: StoreEvent): boolean =>
  possibleOpsOf(txn).some(op => op.type === type && (op.type === 'put' ? op.key === kv.key : rangeContains(op, kv.key)))

function groupByEffect(
  revision: number,
  candidates: readonly IndeterminateWrite[],
  model: StoreModel
): EquivalentWrites[] {
  const groups = new Map<string, IndeterminateWrite[]>()
  for (const write of candidates) {
    model.apply(write.operation.txn)
    const effect = model.events(revision).map(({ type, kv }) => [type, kv.key, kv.lease, toBinaryString(kv.value)])
    model.undoTo(revision - 1)
    if (effect.length > 0) groups.getOrInsert(JSON.stringify(effect), []).push(write)
  }
  return [...groups.values()].map(writes => ({ writes })).reverse()
}
