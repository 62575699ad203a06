// Counts how many more indeterminate writes the known facts require, and by which revisions, and checks that enough
// unclaimed revisions remain. This rejects a wrong choice long before a response contradicts it. A key is counted only
// if no indeterminate write changes it together with another key, so that each required write takes its own revision.

import { firstPlace } from '../../runtime/std/index.js'
import type { StoreKeyValue } from '../../store/storage/index.js'
import type { Doubts } from './doubts.js'
import { countBetween, type KeyFact, type KeyFacts, placeOf } from './key-facts.js'
import type { Model } from './model.js'

interface Step {
  readonly revision: number
  readonly before: readonly (readonly [key: string, needs: readonly number[]])[]
}

export class Needs {
  readonly #unclaimed: readonly number[]
  /** For each unclaimed revision, the number of free revisions up to it minus the number of writes that are required by then. */
  readonly #spare: Int32Array
  readonly #of = new Map<string, readonly number[]>()
  readonly #steps: Step[] = []
  readonly #doubts: Doubts
  readonly #isCounting: boolean

  constructor(doubts: Doubts, unclaimed: readonly number[]) {
    this.#doubts = doubts
    this.#unclaimed = unclaimed
    this.#spare = Int32Array.from(unclaimed, (_, at) => at + 1)
    const shared = new Set(doubts.all.flatMap(({ keys }) => (keys.length > 1 ? keys : [])))
    for (const [key, facts] of doubts.keys.all()) {
      if (shared.has(key) || facts.isReplaceable) continue
      this.#of.set(key, [])
      this.#set(key, needsOf(facts, 1, undefined))
    }
    // If there are too few revisions from the start, skip the counting and let the replay report the violation.
    this.#isCounting = this.#short(0) === undefined
  }

  /** The cost in search steps of one pass over the unclaimed revisions. */
  get steps(): number {
    return this.#unclaimed.length / 1000
  }

  /**
   * Records that a write took `revision` and changed `keys`. If too few revisions would remain, it undoes that and
   * returns the keys that need too many.
   */
  take(revision: number, keys: readonly string[], model: Model): readonly string[] | undefined {
    if (!this.#isCounting) return undefined
    const place = this.#place(revision)
    const before: [string, readonly number[]][] = []
    for (let at = place; at < this.#spare.length; at++) this.#spare[at] = (this.#spare[at] as number) - 1
    for (const key of keys) {
      const needs = this.#of.get(key)
      if (needs === undefined) continue
      before.push([key, needs])
      this.#set(key, needsOf(this.#doubts.keys.get(key) as KeyFacts, revision, model.at(key, revision)))
    }
    this.#steps.push({ revision, before })
    const short = this.#short(place)
    if (short === undefined) return undefined
    const until = this.#unclaimed[short + 1] ?? Number.POSITIVE_INFINITY
    const needing = [...this.#of].filter(([, needs]) => needs.some(deadline => deadline < until))
    this.undo(revision)
    return needing.map(([key]) => key)
  }

  undo(revision: number): void {
    const last = this.#steps.at(-1)
    if (last?.revision !== revision) return
    this.#steps.pop()
    for (let at = this.#place(revision); at < this.#spare.length; at++) this.#spare[at] = (this.#spare[at] as number) + 1
    for (const [key, needs] of last.before) this.#set(key, needs)
  }

  /** Returns the first index at or after `from` at which there are too few revisions. */
  #short(from: number): number | undefined {
    for (let at = from; at < this.#spare.length; at++) if ((this.#spare[at] as number) < 0) return at
    return undefined
  }

  #set(key: string, needs: readonly number[]): void {
    for (const deadline of this.#of.get(key) ?? []) this.#add(deadline, 1)
    for (const deadline of needs) this.#add(deadline, -1)
    this.#of.set(key, needs)
  }

  #add(deadline: number, by: number): void {
    const from = Math.max(0, this.#place(deadline + 1) - 1)
    for (let at = from; at < this.#spare.length; at++) this.#spare[at] = (this.#spare[at] as number) + by
  }

  /** The index of the first unclaimed revision at or after this one. */
  #place(revision: number): number {
    return firstPlace(this.#unclaimed.length, at => (this.#unclaimed[at] as number) >= revision)
  }
}

/** Returns one deadline revision for each indeterminate write that a key still requires, given its state after `revision`. */
function needsOf(facts: KeyFacts, revision: number, now: StoreKeyValue | undefined): number[] {
  const needs: number[] = []
  const { puts, deletes } = facts
  let life = now?.createRevision ?? 0
  let version = now?.version ?? 0
  let counted = revision // The puts up to this revision are included in `version`.
  let since = revision // The last revision at which the key's presence is known. No later deletion has been accounted for.
  const ended = (until: number): void => {
    const lastPut = puts[firstPlace(puts.length, at => (puts[at] as number) > until) - 1] ?? 0
    const alive = lastPut > since ? lastPut : life > 0 ? since : undefined
    if (alive !== undefined && countBetween(deletes, alive, until) === 0) needs.push(until)
  }
  for (const fact of factsAfter(facts, revision)) {
    const { create, mod } = fact
    if (create === undefined) continue
    if (create === 0) {
      ended(fact.revision)
      life = 0
      since = fact.revision
      continue
    }
    if (life !== create) {
      if (create <= since) break // The facts contradict each other.
      ended(create - 1)
      life = create
      version = 0
      counted = create - 1
    }
    since = fact.revision
    if (mod === undefined || fact.version === undefined) continue
    for (let need = fact.version - version - countBetween(puts, counted, mod); need > 0; need--) needs.push(mod)
    version = fact.version
    counted = Math.max(counted, mod)
  }
  return needs
}

function* factsAfter({ facts }: KeyFacts, revision: number): Generator<KeyFact> {
  for (let at = placeOf(facts, revision + 1); at < facts.length; at++) yield facts[at] as KeyFact
}
