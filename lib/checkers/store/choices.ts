// Tracks which indeterminate write the search has assigned to each revision that no acknowledged write claims. On a
// contradiction it jumps back to the latest choice that the contradiction depends on, and skips those in between
// (conflict-directed backjumping: Prosser, 1993).
//
// Each choice picks a group of writes with the same effect. Which write of the group was used only affects which writes
// remain, so that is solved by bipartite matching (`matching.ts`) instead of searching. The matching also covers the
// later revisions that are known to need a write.

import { firstPlace } from '../../runtime/std/index.js'
import type { Doubt, Doubts, Evidence, Offer } from './doubts.js'
import { comparesOf, type TxnOperation } from './history.js'
import { Matching } from './matching.js'
import type { Model } from './model.js'
import { Needs } from './needs.js'

/** The choices that a contradiction depends on. */
export class Conflict {
  /** Whether the contradiction depends on every choice made so far. */
  isOfAll = false
  /** The revisions of the choices involved. */
  readonly choices = new Set<number>()
  /** The subset of `choices` that matter because they use up writes, and not because of the effect of those writes. */
  readonly uses = new Set<number>()
  /** The keys through which the remaining choices affect the contradiction. */
  readonly keys = new Set<string>()

  merge(other: Conflict, but: number): void {
    this.isOfAll ||= other.isOfAll
    for (const choice of other.choices) if (choice !== but) this.choices.add(choice)
    for (const choice of other.uses) if (choice !== but) this.uses.add(choice)
    for (const key of other.keys) this.keys.add(key)
  }
}

export interface Choice {
  readonly revision: number
  readonly suspects: readonly Doubt[] | undefined
  readonly offers: readonly Offer[]
  next: number
  /** The combined causes of failure of the groups tried so far. */
  readonly conflict: Conflict
  /**
   * Set when a group failed because of these keys although it changes none of them. Any other group that changes none
   * of them would fail too, and is skipped.
   */
  idle: ReadonlySet<string> | undefined
}

const suspectsMax = 20 // If a revision has more candidate writes than this, we do not examine which keys each one may change.
const keySteps = 0.1 // The cost in steps of examining one key.
const skipSteps = 0.02 // The cost in steps of skipping a group or a choice.

type Evidences = (revision: number) => Evidence

export class Choices {
  /** The work done so far, in search steps. */
  steps = 0
  readonly #stack: Choice[] = []
  readonly #matching = new Matching()
  /** The candidate writes of the revisions whose evidence alone restricts them. These revisions are matched in advance. */
  readonly #ahead = new Map<number, readonly TxnOperation[]>()
  readonly #needs: Needs
  readonly #doubts: Doubts
  readonly #model: Model
  readonly #evidenceOf: Evidences

  constructor(doubts: Doubts, model: Model, evidenceOf: Evidences, unclaimed: readonly number[]) {
    this.#doubts = doubts
    this.#model = model
    this.#evidenceOf = evidenceOf
    this.#needs = new Needs(doubts, unclaimed)
    for (const revision of unclaimed) {
      const domain = doubts.suspects(revision, evidenceOf(revision))?.map(({ operation }) => operation)
      // A revision that cannot be matched is left to the replay, which reports the reason.
      if (domain !== undefined && this.#matching.set(revision, domain) === undefined) this.#ahead.set(revision, domain)
    }
  }

  get count(): number {
    return this.#stack.length
  }

  /** The writes that are currently assigned to a revision. */
  get taken(): TxnOperation[] {
    return this.#stack.flatMap(({ revision }) => this.#matching.taken(revision) ?? [])
  }

  /** The keys of a range that any choice may change. */
  keysIn(range: { readonly key: string; readonly end?: string | undefined }): readonly string[] {
    return this.#doubts.keys.keysIn(range)
  }

  /**
   * Returns the keys of a range whose presence in the model equals `isThere` only because of the choices made, and not
   * because of a known fact.
   */
  doubtfulIn(range: { readonly key: string; readonly end?: string | undefined }, isThere: boolean, revision: number): readonly string[] {
    return this.keysIn(range).filter(key => {
      if ((this.#model.at(key, revision) !== undefined) !== isThere) return false
      return this.#doubts.keys.get(key)?.presence(revision) !== isThere
    })
  }

  open(revision: number): Choice {
    const suspects = this.#doubts.suspects(revision, this.#evidenceOf(revision))
    this.steps += suspects === undefined ? this.#doubts.steps : 1 + suspects.length
    const offers = this.#doubts.of(revision, suspects, this.#model)
    const choice = { revision, suspects, offers, next: 0, conflict: new Conflict(), idle: undefined }
    this.#stack.push(choice)
    return choice
  }

  /** Chooses the next group that may help and that still has an unused write. */
  take(choice: Choice): Offer | undefined {
    const { revision, offers, idle, conflict } = choice
    while (choice.next < offers.length) {
      const offer = offers[choice.next++] as Offer
      this.steps += skipSteps
      if (idle !== undefined && !changesOf(offer).some(key => idle.has(key))) continue
      const tried = this.#matching.set(
        revision,
        offer.doubts.map(({ operation }) => operation)
      )
      this.steps++
      if (tried === undefined) return offer
      this.#blameUses(tried, conflict, revision)
    }
    return undefined
  }

  /**
   * Returns the keys that need more writes than there are revisions left, if any. Call it after the model has applied
   * the chosen write.
   */
  needing({ revision }: Choice, offer: Offer): readonly string[] | undefined {
    this.steps += this.#needs.steps
    return this.#needs.take(revision, changesOf(offer), this.#model)
  }

  /** Adds these revisions to the conflict, because together they have too few candidate writes for any assignment. */
  #blameUses(revisions: ReadonlySet<number>, conflict: Conflict, but: number): void {
    for (const revision of revisions) {
      const choice = revision === but ? undefined : this.#at(revision)
      if (choice === undefined) continue
      conflict.choices.add(revision)
      conflict.uses.add(revision)
      // In a different state other candidates might have fitted this revision, so their dependencies are involved too.
      const domain = new Set(this.#matching.domain(revision))
      for (const doubt of choice.suspects ?? [])
        if (!domain.has(doubt.operation)) this.blame(conflict, this.dependenciesOf(doubt), revision)
    }
    conflict.choices.delete(but)
  }

  #at(revision: number): Choice | undefined {
    const choice = this.#stack[this.#place(revision)]
    return choice?.revision === revision ? choice : undefined
  }

  #place(revision: number): number {
    return firstPlace(this.#stack.length, at => (this.#stack[at] as Choice).revision >= revision)
  }

  /** Adds to the conflict all choices that may affect the state of these keys at `revision`. */
  blame(conflict: Conflict, keys: Iterable<string>, revision: number): void {
    const left: [key: string, revision: number][] = [...keys].map(key => [key, revision])
    const done = new Set<string>()
    for (let next = left.pop(); next !== undefined; next = left.pop()) {
      const [key, until] = next
      const facts = this.#doubts.keys.get(key)
      const name = `${until} ${key}`
      if (facts === undefined || done.has(name)) continue
      done.add(name)
      this.steps += keySteps
      conflict.keys.add(key)
      const from = Math.max(facts.lastWhole(until) + 1, facts.from)
      for (let at = this.#place(from); at < this.#stack.length; at++) {
        const choice = this.#stack[at] as Choice
        if (choice.revision > until) break
        this.steps += skipSteps
        if (this.#isCertain(choice, key)) continue
        conflict.choices.add(choice.revision)
        const taken = choice.offers[choice.next - 1]?.doubts[0]
        if (taken?.keys.includes(key)) for (const compared of this.#comparedBy(taken)) left.push([compared, choice.revision - 1])
      }
    }
  }

  /** Whether the effect of a revision on a key is known without any search. */
  #isCertain({ revision, suspects }: Choice, key: string): boolean {
    if (this.#evidenceOf(revision).seen !== undefined) return true
    if (suspects === undefined) return false
    if (suspects.length === 1 && suspects[0]?.isPlain === true) return true
    return suspects.length <= suspectsMax && !suspects.some(({ keys }) => keys.includes(key))
  }

  /** Returns the keys that the effect of a write depends on. */
  dependenciesOf(doubt: Doubt): readonly string[] {
    return [...doubt.keys, ...this.#comparedBy(doubt)]
  }

  #comparedBy({ operation }: Doubt): readonly string[] {
    return comparesOf(operation.txn).flatMap(compare => this.#doubts.keys.keysIn(compare))
  }

  /**
   * Jumps back to the latest choice that the conflict depends on, and undoes all later choices. Returns undefined if
   * there is no such choice.
   */
  back(conflict: Conflict): Choice | undefined {
    for (let choice = this.#stack.at(-1); choice !== undefined; choice = this.#stack.at(-1)) {
      if (conflict.isOfAll || conflict.choices.has(choice.revision)) {
        this.failed(choice, conflict)
        return choice
      }
      this.#drop()
    }
    return undefined
  }

  /** Records that the choice's current group led to `conflict`, and releases its write. */
  failed(choice: Choice, conflict: Conflict): void {
    this.#release(choice)
    const offer = choice.offers[choice.next - 1]
    const isByUse = conflict.isOfAll || conflict.uses.has(choice.revision)
    if (offer !== undefined && !isByUse && choice.idle === undefined && !changesOf(offer).some(key => conflict.keys.has(key)))
      choice.idle = new Set(conflict.keys)
    choice.conflict.merge(conflict, choice.revision)
  }

  /** Pops the last choice, which has no alternatives left, and returns the causes of its failure. */
  exhaust(): Conflict {
    const choice = this.#stack.at(-1) as Choice
    const { conflict, suspects, idle, revision } = choice
    // The candidates would have other effects in a different state, so the keys that they depend on are involved too.
    const keys = new Set<string>()
    const blame = (doubts: readonly Doubt[]): void => {
      for (const doubt of doubts) if (doubt.from <= revision) for (const key of this.dependenciesOf(doubt)) keys.add(key)
    }
    if (suspects !== undefined) blame(suspects)
    else if (idle !== undefined) for (const key of idle) blame(this.#doubts.changing(key))
    else conflict.isOfAll = true
    this.blame(conflict, keys, revision)
    conflict.choices.delete(revision)
    this.#drop()
    return conflict
  }

  #release({ revision }: Choice): void {
    this.#needs.undo(revision)
    const ahead = this.#ahead.get(revision)
    // This cannot fail, because the write that the revision releases is available to it again.
    if (ahead === undefined) this.#matching.remove(revision)
    else this.#matching.set(revision, ahead)
  }

  #drop(): void {
    this.#release(this.#stack.pop() as Choice)
  }
}

const changesOf = ({ doubts }: Offer): readonly string[] => doubts[0]?.keys ?? []
