// Checks the invariants between store members, regardless of what clients saw: one leader per term, equal states, and Raft's log matching,
// leader completeness and state machine safety (figure 3 of the paper).
//
// Logs are sampled: each sample is a run of consecutive entries and a commit index. Entries that were never sampled prove nothing.

import { firstViolations, guarantees, type Violation, violation } from './guarantee.js'

export interface LeaderFact {
  readonly term: number
  readonly member: string
  readonly atUs: number
}

/** The state of a member that has caught up. The hash covers every version of every key, as serialised by mvcc's `hashOf`. */
export interface MemberState {
  readonly member: string
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
}

export interface LogEntryFact {
  readonly index: number
  readonly term: number
  /** A hash of the entry's kind and bytes. */
  readonly hash: number
}

/** A segment of a member's log, sampled at one instant. */
export interface LogFact {
  readonly member: string
  readonly atUs: number
  /** The member's term when the sample was taken. */
  readonly term: number
  readonly isLeader: boolean
  readonly commit: number
  readonly lastIndex: number
  /** Consecutive entries. The log may hold earlier and later entries that were not sampled. */
  readonly entries: readonly LogEntryFact[]
}

export interface ClusterFacts {
  readonly leaders: readonly LeaderFact[]
  readonly states: readonly MemberState[]
  readonly logs?: readonly LogFact[]
}

export function checkCluster({ leaders, states, logs = [] }: ClusterFacts): Violation[] {
  return firstViolations([...checkLeaders(leaders), ...checkStates(states), ...new Logs(logs).check()])
}

function checkLeaders(leaders: readonly LeaderFact[]): Violation[] {
  const wrong: Violation[] = []
  const ofTerm = new Map<number, LeaderFact>()
  for (const fact of leaders) {
    const other = ofTerm.get(fact.term)
    if (other === undefined) ofTerm.set(fact.term, fact)
    else
      wrong.push(
        violation(guarantees.oneLeader, `term ${fact.term}: ${other.member} at ${other.atUs} us, ${fact.member} at ${fact.atUs} us`)
      )
  }
  return wrong
}

function checkStates([first, ...rest]: readonly MemberState[]): Violation[] {
  if (first === undefined) return []
  return rest
    .filter(({ hash, revision, compactRevision }) => {
      return hash !== first.hash || revision !== first.revision || compactRevision !== first.compactRevision
    })
    .map(state => violation(guarantees.equalStates, `${JSON.stringify(first)}\n${JSON.stringify(state)}`))
}

interface Told {
  readonly entry: LogEntryFact
  readonly by: LogFact
}

class Logs {
  readonly #facts: readonly LogFact[]
  /** The first observation of each entry, together with the preceding entry, keyed by index and term. */
  readonly #told = new Map<string, Told & { before: LogEntryFact | undefined }>()
  readonly #committed = new Map<number, Told>()
  readonly #lastOfTerm = new Map<number, Told>() // For each term, the last entry that a member in that term knew to be committed.

  constructor(facts: readonly LogFact[]) {
    this.#facts = [...facts].sort((a, b) => a.atUs - b.atUs)
  }

  check(): Violation[] {
    const wrong: Violation[] = []
    for (const fact of this.#facts) {
      const found = this.#matching(fact) ?? this.#complete(fact) ?? this.#safe(fact)
      if (found !== undefined) wrong.push(found)
    }
    return wrong
  }

  /** Checks log matching (Raft §5.3): entries with the same index and term are identical, and so are all entries before them. */
  #matching(fact: LogFact): Violation | undefined {
    for (const [at, entry] of fact.entries.entries()) {
      const before = at === 0 ? undefined : fact.entries[at - 1]
      const name = `${entry.index} ${entry.term}`
      const other = this.#told.get(name)
      if (other === undefined) {
        this.#told.set(name, { entry, before, by: fact })
        continue
      }
      const isSame = other.entry.hash === entry.hash
      const isBeforeSame = other.before === undefined || before === undefined || equalEntries(other.before, before)
      if (!isSame || !isBeforeSame)
        return violation(guarantees.logMatching, `${describe(other.by, other.entry, other.before)}\n${describe(fact, entry, before)}`)
      other.before ??= before
    }
    return undefined
  }

  /** Checks leader completeness (Raft §5.4): an entry committed in a term is in the log of the leader of every later term. */
  #complete(fact: LogFact): Violation | undefined {
    if (!fact.isLeader) return undefined
    const missing = (told: Told, mine: LogEntryFact | undefined): Violation =>
      violation(guarantees.leaderCompleteness, `committed: ${describe(told.by, told.entry)}\nleads without it: ${describe(fact, mine)}`)
    for (const told of this.#lastOfTerm.values())
      if (told.by.term < fact.term && told.entry.index > fact.lastIndex) return missing(told, undefined)
    for (const mine of fact.entries) {
      const told = this.#committed.get(mine.index)
      // The entry was committed no later than the term of the member that reported it, so only leaders of later terms must have it.
      if (told !== undefined && told.by.term < fact.term && !equalEntries(told.entry, mine)) return missing(told, mine)
    }
    return undefined
  }

  /** Checks state machine safety (Raft §5.4.3): all members commit the same entry at an index. */
  #safe(fact: LogFact): Violation | undefined {
    for (const entry of fact.entries) {
      if (entry.index > fact.commit) break
      const other = this.#committed.get(entry.index)
      const last = this.#lastOfTerm.get(fact.term)
      if (last === undefined || last.entry.index < entry.index) this.#lastOfTerm.set(fact.term, { entry, by: fact })
      if (other === undefined) this.#committed.set(entry.index, { entry, by: fact })
      else if (!equalEntries(other.entry, entry))
        return violation(guarantees.committedSame, `${describe(other.by, other.entry)}\n${describe(fact, entry)}`)
    }
    return undefined
  }
}

const equalEntries = (a: LogEntryFact, b: LogEntryFact): boolean => a.index === b.index && a.term === b.term && a.hash === b.hash

function describe({ member, atUs, term, commit, lastIndex }: LogFact, entry?: LogEntryFact, before?: LogEntryFact): string {
  const show = (one: LogEntryFact): string => `${one.index} of term ${one.term}, hash ${one.hash}`
  const has = entry === undefined ? 'nothing there' : `entry ${show(entry)}${before === undefined ? '' : `, after ${show(before)}`}`
  return `${member} at ${atUs} us, in term ${term}, committed to ${commit}, last ${lastIndex}: ${has}`
}
