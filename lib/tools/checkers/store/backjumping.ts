// Tracks which indeterminate write the search has assigned to each revision that no acknowledged write claims. On a
// contradiction it jumps back to the latest choice that the contradiction depends on, and skips those in between
// (conflict-directed backjumping: Prosser, 1993).
//
// Each choice picks a group of writes with the same effect. Which write of the group was used only affects which writes
// remain, so that is solved by bipartite matching (`bipartite-matching.ts`) instead of searching. The matching also
// covers the later revisions that are known to need a write.

import { binarySearch } from '../../../runtime/std/index.js'
import { RevisionMatching } from './bipartite-matching.js'
import { comparesOf, type TxnOperation } from './history.js'
import type {
  EquivalentWrites,
  IndeterminateWrite,
  IndeterminateWrites,
  RevisionEvidence
} from './indeterminate-writes.js'
import type { StoreModel } from './model.js'
import { RequiredWrites } from './required-writes.js'

/** The choices that a contradiction depends on. */
export class ConflictSet {
  /** Whether the contradiction depends on every choice made so far. */
  includesAll = false
  /** The revisions of the choices involved. */
  readonly choices = new Set<number>()
  /** The subset of `choices` that matter because they use up writes, and not because of the effect of those writes. */
  readonly consumingChoices = new Set<number>()
  /** The keys through which the remaining choices affect the contradiction. */
  readonly keys = new Set<string>()

  merge(other: ConflictSet, excludedRevision: number): void {
    this.includesAll ||= other.includesAll
    for (const choice of other.choices) if (choice !== excludedRevision) this.choices.add(choice)
    for (const choice of other.consumingChoices) if (choice !== excludedRevision) this.consumingChoices.add(choice)
    for (const key of other.keys) this.keys.add(key)
  }
}

export interface ChoicePoint {
  readonly revision: number
  readonly candidates: readonly IndeterminateWrite[] | undefined
  readonly groups: readonly EquivalentWrites[]
  nextGroupIndex: number
  /** The combined causes of failure of the groups tried so far. */
  readonly conflict: ConflictSet
  /**
   * Set when a group failed because of these keys although it changes none of them. Any other group that changes none
   * of them would fail too, and is skipped.
   */
  requiredKeys: ReadonlySet<string> | undefined
}

// If a revision has more candidate writes than this, we do not examine which keys each one may change.
const candidatesMax = 20
const keySteps = 0.1 // The cost in steps of examining one key.
const skipSteps = 0.02 // The cost in steps of skipping a group or a choice.

type EvidenceLookup = (revision: number) => RevisionEvidence

export class ChoiceStack {
  /** The work done so far, in search steps. */
  steps = 0
  readonly #stack: ChoicePoint[] = []
  readonly #matching = new RevisionMatching()
  /**
   * The candidate writes of the revisions whose evidence alone restricts them. These revisions are matched in advance.
   */
  readonly #reserved = new Map<number, readonly TxnOperation[]>()
  readonly #requiredWrites: RequiredWrites
  readonly #indeterminate: IndeterminateWrites
  readonly #model: StoreModel
  readonly #evidenceOf: EvidenceLookup

  constructor(
    writes: IndeterminateWrites,
    model: StoreModel,
    evidenceOf: EvidenceLookup,
    unclaimed: readonly number[]
  ) {
    this.#indeterminate = writes
    this.#model = model
    this.#evidenceOf = evidenceOf
    this.#requiredWrites = new RequiredWrites(writes, unclaimed)
    for (const revision of unclaimed) {
      const domain = writes.candidatesFor(revision, evidenceOf(revision))?.map(({ operation }) => operation)
      // A revision that cannot be matched is left to the replay, which reports the reason.
      if (domain !== undefined && this.#matching.set(revision, domain) === undefined)
        this.#reserved.set(revision, domain)
    }
  }

  get count(): number {
    return this.#stack.length
  }

  /** The writes that are currently assigned to a revision. */
  get assignedWrites(): TxnOperation[] {
    return this.#stack.flatMap(({ revision }) => this.#matching.assignedWrite(revision) ?? [])
  }

  /** The keys of a range that any choice may change. */
  keysIn(range: { readonly key: string; readonly end?: string | undefined }): readonly string[] {
    return this.#indeterminate.keyFacts.keysIn(range)
  }

  /**
   * Returns the keys of a range whose presence in the model equals `isPresent` only because of the choices made, and
   * not because of a known fact.
   */
  uncertainKeysIn(
    range: { readonly key: string; readonly end?: string | undefined },
    isPresent: boolean,
    revision: number
  ): readonly string[] {
    return this.keysIn(range).filter(key => {
      if ((this.#model.at(key, revision) !== undefined) !== isPresent) return false
      return this.#indeterminate.keyFacts.get(key)?.presence(revision) !== isPresent
    })
  }

  open(revision: number): ChoicePoint {
    const candidates = this.#indeterminate.candidatesFor(revision, this.#evidenceOf(revision))
    this.steps += candidates === undefined ? this.#indeterminate.steps : 1 + candidates.length
    const groups = this.#indeterminate.rankedGroups(revision, candidates, this.#model)
    const choice = {
      revision,
      candidates,
      groups,
      nextGroupIndex: 0,
      conflict: new ConflictSet(),
      requiredKeys: undefined
    }
    this.#stack.push(choice)
    return choice
  }

  /** Chooses the next group that may help and that still has an unused write. */
  chooseNext(choice: ChoicePoint): EquivalentWrites | undefined {
    const { revision, groups, requiredKeys, conflict } = choice
    while (choice.nextGroupIndex < groups.length) {
      const group = groups[choice.nextGroupIndex++] as EquivalentWrites
      this.steps += skipSteps
      if (requiredKeys !== undefined && !changedKeysOf(group).some(key => requiredKeys.has(key))) continue
      const competingRevisions = this.#matching.set(
        revision,
        group.writes.map(({ operation }) => operation)
      )
      this.steps++
      if (competingRevisions === undefined) return group
      this.#blameCompetitors(competingRevisions, conflict, revision)
    }
    return undefined
  }

  /**
   * Returns the keys that need more writes than there are revisions left, if any. Call it after the model has applied
   * the chosen write.
   */
  findUnsatisfiableKeys({ revision }: ChoicePoint, group: EquivalentWrites): readonly string[] | undefined {
    this.steps += this.#requiredWrites.steps
    return this.#requiredWrites.consumeRevision(revision, changedKeysOf(group), this.#model)
  }

  /** Adds these revisions to the conflict, because together they have too few candidate writes for any assignment. */
  #blameCompetitors(revisions: ReadonlySet<number>, conflict: ConflictSet, excludedRevision: number): void {
    for (const revision of revisions) {
      const choice = revision === excludedRevision ? undefined : this.#choiceAt(revision)
      if (choice === undefined) continue
      conflict.choices.add(revision)
      conflict.consumingChoices.add(revision)
      // In a different state other candidates might have fitted this revision, so their dependencies are involved too.
      const domain = new Set(this.#matching.domain(revision))
      for (const write of choice.candidates ?? [])
        if (!domain.has(write.operation)) this.blame(conflict, this.dependenciesOf(write), revision)
    }
    conflict.choices.delete(excludedRevision)
  }

  #choiceAt(revision: number): ChoicePoint | undefined {
    const choice = this.#stack[this.#indexOf(revision)]
    return choice?.revision === revision ? choice : undefined
  }

  #indexOf(revision: number): number {
    return binarySearch(this.#stack.length, index => (this.#stack[index] as ChoicePoint).revision >= revision)
  }

  /** Adds to the conflict all choices that may affect the state of these keys at `revision`. */
  blame(conflict: ConflictSet, keys: Iterable<string>, revision: number): void {
    const pending: [key: string, revision: number][] = [...keys].map(key => [key, revision])
    const visited = new Set<string>()
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [key, until] = next
      const facts = this.#indeterminate.keyFacts.get(key)
      const name = `${until} ${key}`
      if (facts === undefined || visited.has(name)) continue
      visited.add(name)
      this.steps += keySteps
      conflict.keys.add(key)
      const from = Math.max(facts.lastCompleteRevision(until) + 1, facts.firstUncertainRevision)
      for (let index = this.#indexOf(from); index < this.#stack.length; index++) {
        const choice = this.#stack[index] as ChoicePoint
        if (choice.revision > until) break
        this.steps += skipSteps
        if (this.#isCertain(choice, key)) continue
        conflict.choices.add(choice.revision)
        const chosen = choice.groups[choice.nextGroupIndex - 1]?.writes[0]
        if (chosen?.keys.includes(key))
          for (const compared of this.#comparedBy(chosen)) pending.push([compared, choice.revision - 1])
      }
    }
  }

  /** Whether the effect of a revision on a key is known without any search. */
  #isCertain({ revision, candidates }: ChoicePoint, key: string): boolean {
    if (this.#evidenceOf(revision).watchedEvents !== undefined) return true
    if (candidates === undefined) return false
    if (candidates.length === 1 && candidates[0]?.isUnconditionalPut === true) return true
    return candidates.length <= candidatesMax && !candidates.some(({ keys }) => keys.includes(key))
  }

  /** Returns the keys that the effect of a write depends on. */
  dependenciesOf(write: IndeterminateWrite): readonly string[] {
    return [...write.keys, ...this.#comparedBy(write)]
  }

  #comparedBy({ operation }: IndeterminateWrite): readonly string[] {
    return comparesOf(operation.txn).flatMap(compare => this.#indeterminate.keyFacts.keysIn(compare))
  }

  /**
   * Jumps back to the latest choice that the conflict depends on, and undoes all later choices. Returns undefined if
   * there is no such choice.
   */
  backjump(conflict: ConflictSet): ChoicePoint | undefined {
    for (let choice = this.#stack.at(-1); choice !== undefined; choice = this.#stack.at(-1)) {
      if (conflict.includesAll || conflict.choices.has(choice.revision)) {
        this.recordFailure(choice, conflict)
        return choice
      }
      this.#pop()
    }
    return undefined
  }

  /** Records that the choice's current group led to `conflict`, and releases its write. */
  recordFailure(choice: ChoicePoint, conflict: ConflictSet): void {
    this.#release(choice)
    const group = choice.groups[choice.nextGroupIndex - 1]
    const isByUse = conflict.includesAll || conflict.consumingChoices.has(choice.revision)
    if (
      group !== undefined &&
      !isByUse &&
      choice.requiredKeys === undefined &&
      !changedKeysOf(group).some(key => conflict.keys.has(key))
    )
      choice.requiredKeys = new Set(conflict.keys)
    choice.conflict.merge(conflict, choice.revision)
  }

  /** Pops the last choice, which has no alternatives left, and returns the causes of its failure. */
  popExhausted(): ConflictSet {
    const choice = this.#stack.at(-1) as ChoicePoint
    const { conflict, candidates, requiredKeys, revision } = choice
    // The candidates would have other effects in a different state, so the keys that they depend on are involved too.
    const keys = new Set<string>()
    const blame = (writes: readonly IndeterminateWrite[]): void => {
      for (const write of writes)
        if (write.revisionMin <= revision) for (const key of this.dependenciesOf(write)) keys.add(key)
    }
    if (candidates !== undefined) blame(candidates)
    else if (requiredKeys !== undefined) for (const key of requiredKeys) blame(this.#indeterminate.writesChanging(key))
    else conflict.includesAll = true
    this.blame(conflict, keys, revision)
    conflict.choices.delete(revision)
    this.#pop()
    return conflict
  }

  #release({ revision }: ChoicePoint): void {
    this.#requiredWrites.undo(revision)
    const reserved = this.#reserved.get(revision)
    // This cannot fail, because the write that the revision releases is available to it again.
    if (reserved === undefined) this.#matching.remove(revision)
    else this.#matching.set(revision, reserved)
  }

  #pop(): void {
    this.#release(this.#stack.pop() as ChoicePoint)
  }
}

const changedKeysOf = ({ writes }: EquivalentWrites): readonly string[] => writes[0]?.keys ?? []
