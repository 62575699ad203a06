// Counts how many more indeterminate writes the known facts require, and by which revisions, and checks that enough
// unclaimed revisions remain. This rejects a wrong choice long before a response contradicts it. A key is counted only
// if no indeterminate write changes it together with another key, so that each required write takes its own revision.

import { binarySearch } from '../../../runtime/std/index.js'
import type { StoreKeyValue } from '../../../store/storage/index.js'
import type { IndeterminateWrites } from './indeterminate-writes.js'
import type { StoreModel } from './model.js'
import { countBetween, firstFactIndex, type KeyFact, type KeyFacts } from './observed-key-states.js'

interface UndoRecord {
  readonly revision: number
  readonly before: readonly (readonly [key: string, needs: readonly number[]])[]
}

export class RequiredWrites {
  readonly #unclaimed: readonly number[]
  /**
   * For each unclaimed revision, the number of free revisions up to it minus the number of writes that are required by
   * then.
   */
  readonly #spare: Int32Array
  readonly #deadlinesByKey = new Map<string, readonly number[]>()
  readonly #undoLog: UndoRecord[] = []
  readonly #indeterminate: IndeterminateWrites
  readonly #isCounting: boolean

  constructor(indeterminate: IndeterminateWrites, unclaimed: readonly number[]) {
    this.#indeterminate = indeterminate
    this.#unclaimed = unclaimed
    this.#spare = Int32Array.from(unclaimed, (_, index) => index + 1)
    const shared = new Set(indeterminate.all.flatMap(({ keys }) => (keys.length > 1 ? keys : [])))
    for (const [key, facts] of indeterminate.keyFacts.all()) {
      if (shared.has(key) || facts.isReplaceable) continue
      this.#deadlinesByKey.set(key, [])
      this.#setDeadlines(key, writeDeadlinesOf(facts, 1, undefined))
    }
    // If there are too few revisions from the start, skip the counting and let the replay report the violation.
    this.#isCounting = this.#findShortage(0) === undefined
  }

  /** The cost in search steps of one pass over the unclaimed revisions. */
  get steps(): number {
    return this.#unclaimed.length / 1000
  }

  /**
   * Records that a write took `revision` and changed `keys`. If too few revisions would remain, it undoes that and
   * returns the keys that need too many.
   */
  consumeRevision(revision: number, keys: readonly string[], model: StoreModel): readonly string[] | undefined {
    if (!this.#isCounting) return undefined
    const start = this.#indexOf(revision)
    const before: [string, readonly number[]][] = []
    for (let index = start; index < this.#spare.length; index++) this.#spare[index] = (this.#spare[index] as number) - 1
    for (const key of keys) {
      const deadlines = this.#deadlinesByKey.get(key)
      if (deadlines === undefined) continue
      before.push([key, deadlines])
      this.#setDeadlines(
        key,
        writeDeadlinesOf(this.#indeterminate.keyFacts.get(key) as KeyFacts, revision, model.at(key, revision))
      )
    }
    this.#undoLog.push({ revision, before })
    const shortage = this.#findShortage(start)
    if (shortage === undefined) return undefined
    const until = this.#unclaimed[shortage + 1] ?? Number.POSITIVE_INFINITY
    const unsatisfiable = [...this.#deadlinesByKey].filter(([, deadlines]) =>
      deadlines.some(deadline => deadline < until)
    )
    this.undo(revision)
    return unsatisfiable.map(([key]) => key)
  }

  undo(revision: number): void {
    const last = this.#undoLog.at(-1)
    if (last?.revision !== revision) return
    this.#undoLog.pop()
    for (let index = this.#indexOf(revision); index < this.#spare.length; index++)
      this.#spare[index] = (this.#spare[index] as number) + 1
    for (const [key, deadlines] of last.before) this.#setDeadlines(key, deadlines)
  }

  /** Returns the first index at or after `from` at which there are too few revisions. */
  #findShortage(from: number): number | undefined {
    for (let index = from; index < this.#spare.length; index++) if ((this.#spare[index] as number) < 0) return index
    return undefined
  }

  #setDeadlines(key: string, deadlines: readonly number[]): void {
    for (const deadline of this.#deadlinesByKey.get(key) ?? []) this.#adjustSpare(deadline, 1)
    for (const deadline of deadlines) this.#adjustSpare(deadline, -1)
    this.#deadlinesByKey.set(key, deadlines)
  }

  #adjustSpare(deadline: number, delta: number): void {
    const from = Math.max(0, this.#indexOf(deadline + 1) - 1)
    for (let index = from; index < this.#spare.length; index++)
      this.#spare[index] = (this.#spare[index] as number) + delta
  }

  /** The index of the first unclaimed revision at or after this one. */
  #indexOf(revision: number): number {
    return binarySearch(this.#unclaimed.length, index => (this.#unclaimed[index] as number) >= revision)
  }
}

/**
 * Returns one deadline revision for each indeterminate write that a key still requires, given its state after
 * `revision`.
 */
function writeDeadlinesOf(facts: KeyFacts, revision: number, current: StoreKeyValue | undefined): number[] {
  const deadlines: number[] = []
  const { puts, deletes } = facts
  let createRevision = current?.createRevision ?? 0
  let version = current?.version ?? 0
  let counted = revision // The puts up to this revision are included in `version`.
  // The last revision at which the key's presence is known. No later deletion has been accounted for.
  let since = revision
  const requireDeletionBy = (until: number): void => {
    const lastPut = puts[binarySearch(puts.length, index => (puts[index] as number) > until) - 1] ?? 0
    const aliveAt = lastPut > since ? lastPut : createRevision > 0 ? since : undefined
    if (aliveAt !== undefined && countBetween(deletes, aliveAt, until) === 0) deadlines.push(until)
  }
  for (const fact of factsAfter(facts, revision)) {
    const { create, mod } = fact
    if (create === undefined) continue
    if (create === 0) {
      requireDeletionBy(fact.revision)
      createRevision = 0
      since = fact.revision
      continue
    }
    if (createRevision !== create) {
      if (create <= since) break // The facts contradict each other.
      requireDeletionBy(create - 1)
      createRevision = create
      version = 0
      counted = create - 1
    }
    since = fact.revision
    if (mod === undefined || fact.version === undefined) continue
    for (let missing = fact.version - version - countBetween(puts, counted, mod); missing > 0; missing--)
      deadlines.push(mod)
    version = fact.version
    counted = Math.max(counted, mod)
  }
  return deadlines
}

function* factsAfter({ facts }: KeyFacts, revision: number): Generator<KeyFact> {
  for (let index = firstFactIndex(facts, revision + 1); index < facts.length; index++) yield facts[index] as KeyFact
}
