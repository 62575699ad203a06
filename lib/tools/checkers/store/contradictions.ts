// Finds direct contradictions between what individual responses and events say about a key.
//
// Dropping operations or watches never adds a contradiction. So a contradiction proves a violation even in a partial
// history, and the history can be shrunk freely. The absence of contradictions proves nothing, so `linearizability.ts`
// checks that every response can be explained.

import { binarySearch, equalBytes } from '../../../runtime/std/index.js'
import type { StoreEvent, StoreKeyValue, StoreRange } from '../../../store/storage/index.js'
import { describeOperation, describeWatch, formatTimeUs } from '../format-store-operations.js'
import { firstViolations, type Guarantee, guarantees, type Violation, violation } from '../store-guarantees.js'
import { classifyMissedRevision, collectWatchObservations } from './compare-watches-with-history.js'
import {
  executedOps,
  hasWritten,
  type RangeOperation,
  revisionOf,
  type StoreHistory,
  type StoreOperation,
  type WatchRecord
} from './history.js'
import { rangeContains } from './model.js'
import {
  checkRealTimeOrder,
  checkSerializable,
  isAcknowledgedWrite,
  RevisionFloors,
  seenRevisionsOf
} from './real-time-order.js'
import { checkWatchStream, firstWatchedRevision } from './watch-stream.js'

type DescribeSource = () => string

/** The fact that a revision put or deleted a key. Fields whose value is unknown are absent. */
interface Change {
  readonly revision: number
  readonly type: 'put' | 'delete'
  readonly value?: Uint8Array | undefined
  readonly createRevision?: number | undefined
  readonly version?: number | undefined
  readonly isWatched: boolean
  readonly describeSource: DescribeSource
}

/**
 * The fact that at `revision` a key had the value written at `modRevision`. A `modRevision` of 0 means that the key did
 * not exist.
 */
interface State {
  readonly revision: number
  readonly modRevision: number
  readonly guarantee: Guarantee
  readonly describeSource: DescribeSource
}

interface KeyFacts {
  readonly changes: Change[]
  readonly states: State[]
}

export function findContradictions(history: StoreHistory): Violation[] {
  const { operations, watches } = history
  const streamViolations = watches.map(checkWatchStream)
  const validWatches = watches.filter((_, index) => streamViolations[index] === undefined)
  const floors = new RevisionFloors([
    ...seenRevisionsOf(operations),
    ...collectWatchObservations(validWatches, () => false).seenRevisions
  ])
  const violations = [
    ...streamViolations.filter(found => found !== undefined),
    ...checkSerializable(operations),
    ...checkRealTimeOrder(operations, floors),
    ...checkUniqueRevisions(operations)
  ]
  const facts = new FactCollector()
  for (const operation of operations) facts.addOperation(operation)
  for (const watch of validWatches) facts.addWatch(watch)
  violations.push(...facts.contradictions(), ...validWatches.flatMap(watch => facts.findMissedEvents(watch)))
  return firstViolations(violations)
}

function checkUniqueRevisions(operations: readonly StoreOperation[]): Violation[] {
  const claims = new Map<number, StoreOperation>()
  const violations: Violation[] = []
  for (const operation of operations) {
    if (!isAcknowledgedWrite(operation)) continue
    const revision = revisionOf(operation) as number
    const other = claims.get(revision)
    if (other === undefined) claims.set(revision, operation)
    else
      violations.push(
        violation(guarantees.uniqueRevision, `${describeOperation(other)}\n${describeOperation(operation)}`)
      )
  }
  return violations
}

class FactCollector {
  readonly #keys = new Map<string, KeyFacts>()
  readonly #ranges: {
    readonly query: StoreRange
    readonly revision: number
    readonly keys: ReadonlySet<string>
    readonly describeSource: DescribeSource
  }[] = []

  addOperation(operation: StoreOperation): void {
    const { outcome } = operation
    if (outcome?.ok !== true) return
    const describeSource = (): string => describeOperation(operation)
    if (operation.kind === 'range') this.#addRange(operation, describeSource)
    else if (operation.kind === 'txn') this.#addTxn(operation, describeSource)
  }

  addWatch(watch: WatchRecord): void {
    for (const { atUs, events } of watch.batches) {
      const describeSource = (): string => `${describeWatch(watch)}\n  at ${formatTimeUs(atUs)}`
      for (const event of events) this.#addEvent(event, watch.request.prevKv === true, describeSource)
    }
  }

  #factsOf(key: string): KeyFacts {
    return this.#keys.getOrInsert(key, { changes: [], states: [] })
  }

  #addEvent({ type, kv, prev }: StoreEvent, hasPrev: boolean, describeSource: DescribeSource): void {
    const { changes, states } = this.#factsOf(kv.key)
    const revision = kv.modRevision
    if (type === 'delete') changes.push({ revision, type, isWatched: true, describeSource })
    else this.#addKeyValue(kv, true, true, describeSource)
    const before = { revision: revision - 1, describeSource }
    if (hasPrev && prev !== undefined) {
      this.#addKeyValue(prev, true, true, describeSource)
      states.push({ ...before, modRevision: prev.modRevision, guarantee: guarantees.watchPrev })
    }
    if (type === 'put' && kv.version === 1)
      states.push({ ...before, modRevision: 0, guarantee: guarantees.watchCreated })
  }

  #addKeyValue(
    { key, value, modRevision, createRevision, version }: StoreKeyValue,
    hasValue: boolean,
    isWatched: boolean,
    describeSource: DescribeSource
  ): void {
    const { changes } = this.#factsOf(key)
    const shared = { createRevision, isWatched, describeSource }
    changes.push({ ...shared, revision: modRevision, type: 'put', version, value: hasValue ? value : undefined })
    if (createRevision < modRevision) changes.push({ ...shared, revision: createRevision, type: 'put', version: 1 })
  }

  #addRange({ query, outcome }: RangeOperation, describeSource: DescribeSource): void {
    if (outcome?.ok !== true) return
    const revision = query.revision || outcome.value.revision
    this.#addRead(query, outcome.value.kvs, outcome.value.more, revision, describeSource)
  }

  #addRead(
    query: StoreRange,
    kvs: readonly StoreKeyValue[],
    more: boolean,
    revision: number,
    describeSource: DescribeSource
  ): void {
    for (const kv of kvs) {
      this.#addKeyValue(kv, query.keysOnly !== true, false, describeSource)
      this.#factsOf(kv.key).states.push({
        revision,
        modRevision: kv.modRevision,
        guarantee: guarantees.values,
        describeSource
      })
    }
    if (!more && query.countOnly !== true)
      this.#ranges.push({ query, revision, keys: new Set(kvs.map(({ key }) => key)), describeSource })
  }

  #addTxn({ txn, outcome }: StoreOperation & { readonly kind: 'txn' }, describeSource: DescribeSource): void {
    if (outcome?.ok !== true) return
    const { revision } = outcome.value
    const executed = executedOps(txn, outcome.value)
    const written = new Map<string, Change>() // Only the last write to each key in the transaction counts.
    const isWriting = hasWritten(txn, outcome.value)
    for (const [op, result] of executed) {
      if (op.type === 'put')
        written.set(op.key, { revision, type: 'put', value: op.value, isWatched: false, describeSource })
      else if (op.type === 'delete' && result?.type === 'delete') {
        for (const kv of result.prevs) if (kv.modRevision < revision) this.#addKeyValue(kv, true, false, describeSource)
        const deletedKeys = op.end === undefined && result.deleted > 0 ? [op.key] : result.prevs.map(({ key }) => key)
        for (const key of deletedKeys) written.set(key, { revision, type: 'delete', isWatched: false, describeSource })
      } else if (op.type === 'range' && result?.type === 'range') {
        // In a transaction that writes, a read also sees the preceding operations, so it does not show the state at a
        // single revision.
        if (!isWriting) this.#addRead(op, result.kvs, result.more, op.revision || revision, describeSource)
        else
          for (const kv of result.kvs)
            if (kv.modRevision < revision) this.#addKeyValue(kv, op.keysOnly !== true, false, describeSource)
      }
    }
    for (const [key, change] of written) this.#factsOf(key).changes.push(change)
  }

  contradictions(): Violation[] {
    const violations: Violation[] = []
    this.#addAbsent()
    for (const [key, facts] of this.#keys) {
      facts.changes.sort((a, b) => a.revision - b.revision)
      const found = findContradiction(key, facts)
      if (found !== undefined) violations.push(found)
    }
    return violations
  }

  /** Records a key as absent if it is known from elsewhere, but a range that covers it did not return it. */
  #addAbsent(): void {
    for (const { query, revision, keys, describeSource } of this.#ranges) {
      const state = { revision, modRevision: 0, guarantee: guarantees.values, describeSource }
      if (query.end === undefined || query.end === '') {
        if (!keys.has(query.key)) this.#factsOf(query.key).states.push(state)
        continue
      }
      for (const [key, { states }] of this.#keys) if (!keys.has(key) && rangeContains(query, key)) states.push(state)
    }
  }

  /** Finds a change that a watch should have delivered, but skipped. */
  findMissedEvents(watch: WatchRecord): Violation[] {
    const first = firstWatchedRevision(watch)
    const reachedRevision = watch.batches.reduce((max, { revision }) => Math.max(max, revision), 0)
    if (first === undefined || reachedRevision < first) return []
    const sent = new Set(watch.batches.flatMap(({ events }) => events.map(({ kv }) => `${kv.modRevision} ${kv.key}`)))
    const revisions = new Set(watch.batches.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision)))
    for (const [key, { changes }] of this.#keys) {
      if (!rangeContains(watch.request, key)) continue
      for (const { revision, type, describeSource } of changes) {
        if ((type === 'put' ? watch.request.noPut : watch.request.noDelete) === true) continue
        if (revision < first || revision > reachedRevision || sent.has(`${revision} ${key}`)) continue
        const guarantee = revisions.has(revision) ? guarantees.watchAtomic : classifyMissedRevision(watch, revision)
        return [
          violation(
            guarantee,
            `${describeWatch(watch)}\nreached revision ${reachedRevision}, but missed ${key} at revision ${revision}:\n${describeSource()}`
          )
        ]
      }
    }
    return []
  }
}

function findContradiction(key: string, { changes, states }: KeyFacts): Violation | undefined {
  const report = (guarantee: Guarantee, first: DescribeSource, second: DescribeSource): Violation =>
    violation(guarantee, `${key}: one of these is wrong\n${first()}\n${second()}`)
  let lastDeletion: Change | undefined
  for (const change of changes) {
    const { version = 1, createRevision = change.revision, revision, describeSource } = change
    if (version > revision - createRevision + 1)
      return report(guarantees.values, describeSource, () => `there are too few revisions for ${version} versions`)
    if (lastDeletion !== undefined && lastDeletion.revision > createRevision)
      return report(guarantees.values, describeSource, lastDeletion.describeSource)
    if (change.type === 'delete') lastDeletion = change
  }
  for (let index = 1; index < changes.length; index++) {
    const [first, second] = [changes[index - 1] as Change, changes[index] as Change]
    const guarantee = first.revision === second.revision ? disagreementOf(first, second) : undefined
    if (guarantee !== undefined) return report(guarantee, first.describeSource, second.describeSource)
  }
  for (const state of states) {
    const nextIndex = binarySearch(changes.length, index => (changes[index] as Change).revision > state.revision)
    const last = changes[nextIndex - 1]
    const next = changes[nextIndex]
    if (state.modRevision > 0) {
      if (last !== undefined && last.revision > state.modRevision)
        return report(state.guarantee, state.describeSource, last.describeSource)
    } else {
      // An unknown deletion may explain the key's absence, unless the key was put at this very revision, or a later
      // version shows that it existed throughout.
      if (last?.type === 'put' && last.revision === state.revision)
        return report(state.guarantee, state.describeSource, last.describeSource)
      if (next?.createRevision !== undefined && next.createRevision <= state.revision)
        return report(state.guarantee, state.describeSource, next.describeSource)
    }
  }
  return undefined
}

function disagreementOf(a: Change, b: Change): Guarantee | undefined {
  const differ = (first: number | undefined, second: number | undefined): boolean =>
    first !== undefined && second !== undefined && first !== second
  const guarantee = a.isWatched && b.isWatched ? guarantees.agreement : guarantees.noLostWrite
  if (a.type !== b.type || (a.value !== undefined && b.value !== undefined && !equalBytes(a.value, b.value)))
    return guarantee
  if (!differ(a.createRevision, b.createRevision) && !differ(a.version, b.version)) return undefined
  return a.isWatched || b.isWatched ? guarantees.watchCreated : guarantees.values
}
