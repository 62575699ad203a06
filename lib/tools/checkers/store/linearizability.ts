// Checks that transactions and ranges are linearizable. The revisions in the responses give the order
// (real-time-order.ts). This file replays the writes in that order, and compares every response and observation with
// the model.
//
// A search is needed only for revisions that no acknowledged write claims, which writes with lost responses must have
// taken. It tries the likeliest first (indeterminate-writes.ts) and backjumps on a contradiction (backjumping.ts). If
// it runs out of steps, the verdict is `unknown`, which is not a pass.

import { assert } from '../../../runtime/std/index.js'
import type { StoreEvent, StoreKeyValue, StoreRange, StoreTxnResponse } from '../../../store/storage/index.js'
import { describeEvents, describeOperation, formatBriefly } from '../format-store-operations.js'
import { firstViolations, guarantees, type Violation, violation } from '../store-guarantees.js'
import { type ChoicePoint, ChoiceStack, ConflictSet } from './backjumping.js'
import { classifyEventMismatch } from './compare-watches-with-history.js'
import {
  comparesOf,
  equalEvents,
  equalKeyValues,
  equalLists,
  executedOps,
  type RangeOperation,
  type StoreOperation,
  type TxnOperation
} from './history.js'
import { type EquivalentWrites, IndeterminateWrites, type RevisionEvidence } from './indeterminate-writes.js'
import { StoreModel } from './model.js'
import { ObservedPuts } from './observed-puts.js'
import {
  checkRealTimeOrder,
  isAcknowledgedWrite,
  RevisionFloors,
  type SeenRevision,
  seenRevisionsOf
} from './real-time-order.js'
import { equalRangeResponses, equalTxnResponses, type RangeContents, readsPastRevision } from './response-comparison.js'

/**
 * The limit on search steps. A step is a write considered for an unclaimed revision, or a revision replayed after a
 * failed attempt.
 */
export const searchStepsMax = 1_000_000
const rangeSteps = 10 // The cost in steps of a read of many keys.

export interface OperationsVerdict {
  readonly violations: readonly Violation[]
  /** Why the search gave up. */
  readonly unknown: string | undefined
  /** The replayed history, up to its last revision or to the first violation. */
  readonly model: StoreModel
  readonly revisionLast: number
  /** The number of operations that took effect although their response was lost. */
  readonly indeterminateResolved: number
}

/** All events of each revision that was seen by a watch on all keys. */
export type EventsByRevision = ReadonlyMap<number, readonly StoreEvent[]>

export function checkOperations(
  operations: readonly StoreOperation[],
  observed: EventsByRevision = new Map(),
  seenRevisions: readonly SeenRevision[] = [],
  stepsMax = searchStepsMax,
  hints: readonly StoreKeyValue[] = []
): OperationsVerdict {
  const floors = new RevisionFloors([...seenRevisionsOf(operations), ...seenRevisions])
  const violations = firstViolations(checkRealTimeOrder(operations, floors))
  const runReplay = (useObservedPuts: boolean): OperationsVerdict => {
    const replay = new Replay(operations, observed, floors, stepsMax, useObservedPuts ? hints : undefined)
    const found = [...violations, ...replay.initialViolations]
    if (found.length === 0) found.push(...replay.run())
    const { model, unknown, revisionLast, indeterminateResolved } = replay
    return { violations: found, unknown, model, revisionLast, indeterminateResolved }
  }
  if (operations.some(isLost)) return runReplay(true)
  // If no search is needed, the puts that responses reveal only locate a violation earlier, so they are collected only
  // after one is found.
  const verdict = runReplay(false)
  return verdict.violations.length === 0 ? verdict : runReplay(true)
}

/** Whether this is a transaction that may have taken effect without being acknowledged. */
const isLost = ({ kind, outcome }: StoreOperation): boolean =>
  kind === 'txn' && outcome?.ok !== true && outcome?.error.definite !== true

/**
 * The keys and the revision that the last contradiction concerns. Undefined means that it may depend on anything
 * earlier.
 */
type ConflictScope = { readonly keys: () => Iterable<string>; readonly revision: number } | undefined

class Replay {
  readonly model = new StoreModel()
  /** The violations that are found without replaying. */
  readonly initialViolations: Violation[] = []
  readonly revisionLast: number
  unknown: string | undefined
  readonly #observed: EventsByRevision
  readonly #claims = new Map<number, TxnOperation>()
  readonly #observedPuts = new ObservedPuts()
  readonly #reads = new Map<number, StoreOperation[]>()
  /** The transactions that got no response or failed indefinitely, and so may have taken effect. */
  readonly #lost: TxnOperation[] = []
  readonly #rejected: TxnOperation[] = []
  readonly #choices: ChoiceStack
  #conflictScope: ConflictScope
  /** Whether the last failure was that a choice ran out of alternatives. */
  #isExhausted = false
  #stepsLeft: number
  #deepest: { revision: number; violation: Violation } | undefined

  /** If `hints` is undefined, the puts that individual responses reveal are not collected. */
  constructor(
    operations: readonly StoreOperation[],
    observed: EventsByRevision,
    floors: RevisionFloors,
    stepsMax: number,
    hints: readonly StoreKeyValue[] | undefined
  ) {
    this.#observed = observed
    this.#stepsLeft = stepsMax
    let last = 1
    for (const revision of observed.keys()) last = Math.max(last, revision)
    for (const operation of operations) {
      if (hints !== undefined) this.#observedPuts.add(operation)
      this.#classify(operation)
      if (operation.outcome?.ok === true && operation.kind !== 'compact')
        last = Math.max(last, operation.outcome.value.revision)
    }
    this.revisionLast = last
    const observedKeyValues = [...this.#observedPuts.all(), ...(hints ?? [])]
    const hinted = new Map(hints?.map(kv => [kv.modRevision, [kv]]))
    if (hints !== undefined)
      for (const events of observed.values()) for (const { kv } of events) observedKeyValues.push(kv)
    const claims = [...this.#claims.values()]
    const indeterminate = new IndeterminateWrites({
      lost: this.#lost,
      floors,
      observedKeyValues,
      claims,
      reads: [...this.#reads.values()].flat()
    })
    const unclaimed: number[] = []
    if (claims.length < last - 1)
      for (let revision = 2; revision <= last; revision++) if (!this.#claims.has(revision)) unclaimed.push(revision)
    const evidenceOf = (revision: number): RevisionEvidence => ({
      watchedEvents: observed.get(revision),
      knownPuts: this.#observedPuts.putsOf(revision) ?? hinted.get(revision)
    })
    this.#choices = new ChoiceStack(indeterminate, this.model, evidenceOf, unclaimed)
  }

  get indeterminateResolved(): number {
    return this.#choices.count
  }

  #classify(operation: StoreOperation): void {
    const { outcome } = operation
    if (operation.kind === 'txn' && outcome?.ok !== true) {
      if (outcome?.error.definite === true) this.#rejected.push(operation)
      else this.#lost.push(operation)
      return
    }
    if (outcome?.ok !== true || operation.kind === 'compact' || operation.kind === 'revision') return
    const { revision } = outcome.value
    const isClaim = operation.kind === 'txn' && isAcknowledgedWrite(operation)
    if (revision < (isClaim ? 2 : 1)) {
      this.initialViolations.push(
        violation(guarantees.values, `${describeOperation(operation)}\nbut the first write has revision 2`)
      )
      return
    }
    if (isClaim) {
      const other = this.#claims.get(revision)
      if (other === undefined) this.#claims.set(revision, operation)
      else
        this.initialViolations.push(
          violation(guarantees.uniqueRevision, `${describeOperation(other)}\n${describeOperation(operation)}`)
        )
      return
    }
    // A read at an earlier revision is checked against the state at that revision.
    const requestedRevision = operation.kind === 'range' ? operation.query.revision || revision : revision
    const readRevision = Math.min(requestedRevision, revision)
    this.#reads.getOrInsert(readRevision, []).push(operation)
  }

  /** Replays the history. If every attempt fails, it returns the violation from the attempt that got furthest. */
  run(): Violation[] {
    let found = this.#checkReads(1)
    while (found === undefined && this.model.revision < this.revisionLast) {
      found = this.#advance(this.model.revision + 1)
      while (found !== undefined && this.#hasStepsLeft) {
        if (this.#deepest === undefined || this.model.revision >= this.#deepest.revision)
          this.#deepest = { revision: this.model.revision, violation: found }
        const retried = this.#backtrack()
        if (retried === 'no more') return [this.#deepest.violation]
        found = retried
      }
      if (found !== undefined) {
        this.unknown = `the search gave up at revision ${this.#deepest?.revision}, after: ${(this.#deepest?.violation ?? found).excerpt}`
        return []
      }
    }
    return found === undefined ? [] : [found]
  }

  /** Steps are counted only after the first failed attempt. */
  get #hasStepsLeft(): boolean {
    if (this.#deepest === undefined) this.#choices.steps = 0
    return this.#stepsLeft > this.#choices.steps
  }

  #advance(revision: number): Violation | undefined {
    if (this.#deepest !== undefined) this.#stepsLeft--
    const claim = this.#claims.get(revision)
    if (claim !== undefined) return this.#replayAcknowledged(claim, revision)
    return this.#tryNext(this.#choices.open(revision))
  }

  /**
   * Retries from the latest choice that the contradiction depends on and that has an alternative left. Returns
   * undefined if the alternative fits.
   */
  #backtrack(): Violation | undefined | 'no more' {
    let conflict = this.#lastConflict()
    for (
      let choice = this.#choices.backjump(conflict);
      choice !== undefined;
      choice = this.#choices.backjump(conflict)
    ) {
      this.model.undoTo(choice.revision - 1)
      const found = this.#tryNext(choice)
      if (found === undefined || !this.#hasStepsLeft) return found
      conflict = this.#choices.popExhausted()
    }
    return 'no more'
  }

  /**
   * Returns the causes of the last failure. If a choice ran out of alternatives, these are the causes that it
   * accumulated.
   */
  #lastConflict(): ConflictSet {
    if (this.#isExhausted) return this.#choices.popExhausted()
    const conflict = new ConflictSet()
    if (this.#conflictScope === undefined) conflict.includesAll = true
    else this.#choices.blame(conflict, this.#conflictScope.keys(), this.#conflictScope.revision)
    return conflict
  }

  #tryNext(choice: ChoicePoint): Violation | undefined {
    const { revision } = choice
    this.#isExhausted = false
    for (let group = this.#choices.chooseNext(choice); group !== undefined; group = this.#choices.chooseNext(choice)) {
      const [first] = group.writes
      assert(first !== undefined, 'an offer is of some write')
      this.#stepsLeft--
      this.model.apply(first.operation.txn)
      const isChange = this.model.revision === revision
      this.#conflictScope = { keys: () => this.#choices.dependenciesOf(first), revision }
      const found = isChange
        ? (this.#checkObservations(revision) ??
          this.#checkRemainingRevisions(choice, group) ??
          this.#checkReads(revision))
        : this.#reportUnexplained(revision)
      if (found === undefined) return undefined
      this.#choices.recordFailure(choice, this.#lastConflict())
      this.model.undoTo(revision - 1)
      if (!this.#hasStepsLeft) return found
    }
    this.#isExhausted = true
    return this.#reportUnexplained(revision)
  }

  /** Returns a violation if the choice leaves too few revisions for the writes that later responses require. */
  #checkRemainingRevisions(choice: ChoicePoint, group: EquivalentWrites): Violation | undefined {
    const { revision } = choice
    const keys = this.#choices.findUnsatisfiableKeys(choice, group)
    if (keys === undefined) return undefined
    this.#conflictScope = { keys: () => keys, revision }
    return this.#buildViolation(
      revision,
      guarantees.noInvention,
      () => `after revision ${revision} too few writes remain to explain the responses for ${formatBriefly(keys)}`
    )
  }

  /** Replays an acknowledged write at its revision. */
  #replayAcknowledged(operation: TxnOperation, revision: number): Violation | undefined {
    const modelResponse = this.model.apply(operation.txn)
    const actual = operation.outcome?.ok === true ? operation.outcome.value : undefined
    if (actual === undefined || this.model.revision !== revision || !equalTxnResponses(modelResponse, actual)) {
      this.model.undoTo(revision - 1)
      this.#conflictScope = readsPastRevision(operation.txn)
        ? undefined
        : { keys: () => this.#differingKeys(operation, modelResponse), revision: revision - 1 }
      return this.#buildViolation(
        revision,
        guarantees.values,
        () => `${describeOperation(operation)}\nbut the writes before it give ${formatBriefly(modelResponse)}`
      )
    }
    const mismatch = this.#checkObservations(revision)
    if (mismatch !== undefined) {
      this.model.undoTo(revision - 1)
      const guarantee = mismatch.guarantee === guarantees.values ? guarantees.noLostWrite : mismatch.guarantee
      return this.#buildViolation(revision, guarantee, () => `${describeOperation(operation)}\n${mismatch.excerpt}`)
    }
    return this.#checkReads(revision)
  }

  /** Returns a violation if what clients observed of this revision differs from the model. */
  #checkObservations(revision: number): Violation | undefined {
    const seen = this.#observed.get(revision)
    const events = this.model.events(revision)
    const missing = this.#observedPuts
      .putsOf(revision)
      ?.find(kv => !events.some(event => event.type === 'put' && equalKeyValues(event.kv, kv)))
    const describeExpected = (): string => `but the history has: ${describeEvents(events)}`
    if (missing !== undefined) {
      const source = this.#observedPuts.sourceOf(missing)
      this.#conflictScope = { keys: () => [missing.key], revision }
      return this.#buildViolation(
        revision,
        guarantees.values,
        () => `${describeOperation(source)}\nhas ${formatBriefly(missing)}\n${describeExpected()}`
      )
    }
    for (const key of this.#observedPuts.keysCreatedAt(revision)) {
      if (events.some(({ kv }) => kv.key === key && kv.version === 1)) continue
      this.#conflictScope = { keys: () => [key], revision }
      return this.#buildViolation(
        revision,
        guarantees.values,
        () => `responses show ${key} created at ${revision}\n${describeExpected()}`
      )
    }
    const difference = seen === undefined ? undefined : classifyEventMismatch(seen, events)
    if (seen === undefined || difference === undefined) return undefined
    this.#conflictScope = { keys: () => [...seen, ...events].map(({ kv }) => kv.key), revision }
    // If the events differ entirely, we cannot tell whether the watch or the write is wrong.
    const guarantee = difference === guarantees.watchTrue ? guarantees.values : difference
    return this.#buildViolation(
      revision,
      guarantee,
      () => `at revision ${revision} was seen: ${describeEvents(seen)}\n${describeExpected()}`
    )
  }

  #reportUnexplained(revision: number): Violation {
    const seen = this.#observed.get(revision)
    const detail =
      seen === undefined ? 'was returned, but no possible write explains it' : `was seen: ${describeEvents(seen)}`
    const excerpt = `revision ${revision} ${detail}`
    // Searching for the responsible write is expensive, so do it only when the search has got further than before.
    if (seen === undefined || revision <= (this.#deepest?.revision ?? 0))
      return violation(guarantees.noInvention, excerpt)
    for (const [guarantee, operations] of this.#possibleCulprits()) {
      const culprit = operations.find(operation => this.#wouldProduceEvents(operation, revision))
      if (culprit !== undefined) return violation(guarantee, `${describeOperation(culprit)}\n${excerpt}`)
    }
    return violation(guarantees.noInvention, excerpt)
  }

  // The writes that could have created an unexplained revision, each with the guarantee that this would violate.
  #possibleCulprits(): [Violation['guarantee'], Iterable<TxnOperation> & { find: TxnOperation[]['find'] }][] {
    return [
      [guarantees.refusedIsNothing, this.#rejected],
      [guarantees.atMostOnce, this.#choices.assignedWrites],
      [guarantees.atMostOnce, [...this.#claims.values()]],
      [guarantees.realTime, this.#lost]
    ]
  }

  #wouldProduceEvents({ txn }: TxnOperation, revision: number): boolean {
    const seen = this.#observed.get(revision)
    if (seen === undefined) return false
    this.model.apply(txn)
    // Compare with the replayed events, because a write that is applied a second time has a different version.
    const fits = this.model.revision === revision && equalLists(seen, this.model.events(revision), equalEvents)
    this.model.undoTo(revision - 1)
    return fits
  }

  /** Formatting an excerpt is expensive, so it is done only for an attempt that got further than all earlier ones. */
  #buildViolation(revision: number, guarantee: Violation['guarantee'], excerpt: () => string): Violation {
    const deepest = this.#deepest
    return deepest !== undefined && revision <= deepest.revision ? deepest.violation : violation(guarantee, excerpt())
  }

  #checkReads(revision: number): Violation | undefined {
    for (const operation of this.#reads.get(revision) ?? []) {
      const found = this.#checkRead(operation, revision)
      if (found !== undefined) return found
    }
    return undefined
  }

  #checkRead(operation: StoreOperation, revision: number): Violation | undefined {
    if (operation.outcome?.ok !== true) return undefined
    let expected: unknown
    if (operation.kind === 'txn') {
      const modelResponse = this.model.apply(operation.txn)
      if (this.model.revision === revision && equalTxnResponses(modelResponse, operation.outcome.value))
        return undefined
      this.model.undoTo(revision)
      expected = modelResponse
      this.#conflictScope = readsPastRevision(operation.txn)
        ? undefined
        : { keys: () => this.#differingKeys(operation, modelResponse), revision }
    } else if (operation.kind === 'range') {
      const modelResponse = this.#range(operation, revision)
      if (equalRangeResponses(modelResponse, operation.outcome.value)) return undefined
      expected = modelResponse
      const actual = operation.outcome.value
      this.#conflictScope = { keys: () => this.#differingKeysInRange(operation.query, actual, modelResponse), revision }
    } else return undefined
    const excerpt = (): string =>
      `${describeOperation(operation)}\nbut the writes up to revision ${revision} give ${formatBriefly(expected)}`
    return this.#buildViolation(revision, guarantees.values, excerpt)
  }

  /** Returns the keys on which the recorded response differs from the model's response. */
  #differingKeys({ txn, outcome }: TxnOperation, modelResponse: StoreTxnResponse): Iterable<string> {
    if (outcome?.ok !== true) return []
    const ops = executedOps(txn, modelResponse)
    const actual = executedOps(txn, outcome.value)
    // If a different branch was taken anywhere, the compared keys are the ones that matter.
    const isSameBranch = ops.length === actual.length && ops.every(([op], index) => op === actual[index]?.[0])
    if (!isSameBranch || modelResponse.succeeded !== outcome.value.succeeded)
      return comparesOf(txn).flatMap(compare => this.#choices.keysIn(compare))
    return ops.flatMap(([op, expected], index): readonly string[] => {
      const other = actual[index]?.[1]
      if (op.type === 'put') return [op.key]
      if (other?.type === 'range' && expected?.type === 'range') return this.#differingKeysInRange(op, other, expected)
      return this.#choices.keysIn(op)
    })
  }

  #differingKeysInRange(query: StoreRange, actual: RangeContents, expected: RangeContents): readonly string[] {
    const keys = actual.kvs.filter(kv => !expected.kvs.some(other => equalKeyValues(kv, other))).map(({ key }) => key)
    for (const kv of expected.kvs) if (!actual.kvs.some(other => equalKeyValues(kv, other))) keys.push(kv.key)
    if (keys.length > 0 || actual.count === expected.count) return keys
    // Only the counts differ. If the model has too many keys, one of its present keys must be absent. If it has too
    // few, one of its absent keys must be present.
    return this.#choices.uncertainKeysIn(query, expected.count > actual.count, this.model.revision)
  }

  #range({ query }: RangeOperation, revision: number): RangeContents {
    if (this.#deepest !== undefined) this.#stepsLeft -= query.end === undefined ? 1 : rangeSteps
    return this.model.range(query, revision)
  }
}
