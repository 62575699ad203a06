// Checks the invariants between store members, regardless of what clients saw: one leader per term, equal states, and
// Raft's log matching, leader completeness and state machine safety (figure 3 of the paper).
//
// Logs are sampled: each sample is a run of consecutive entries and a commit index. Entries that were never sampled
// prove nothing.

import { firstViolations, guarantees, type Violation, violation } from './store-guarantees.js'

export interface LeaderObservation {
  readonly term: number
  readonly member: string
  readonly atUs: number
}

/**
 * The state of a member that has caught up. The hash covers every version of every key, as serialised by mvcc's
 * `hashStore`.
 */
export interface MemberState {
  readonly member: string
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
}

export interface SampledLogEntry {
  readonly index: number
  readonly term: number
  /** A hash of the entry's kind and bytes. */
  readonly hash: number
}

/** A segment of a member's log, sampled at one instant. */
export interface LogSample {
  readonly member: string
  readonly atUs: number
  /** The member's term when the sample was taken. */
  readonly term: number
  readonly isLeader: boolean
  readonly commit: number
  readonly lastIndex: number
  /** Consecutive entries. The log may hold earlier and later entries that were not sampled. */
  readonly entries: readonly SampledLogEntry[]
}

export interface RaftObservations {
  readonly leaders: readonly LeaderObservation[]
  readonly states: readonly MemberState[]
  readonly logs?: readonly LogSample[]
}

export function checkRaftInvariants({ leaders, states, logs = [] }: RaftObservations): Violation[] {
  return firstViolations([...checkLeaders(leaders), ...checkStates(states), ...new LogChecker(logs).check()])
}

function checkLeaders(leaders: readonly LeaderObservation[]): Violation[] {
  const violations: Violation[] = []
  const leaderByTerm = new Map<number, LeaderObservation>()
  for (const leader of leaders) {
    const other = leaderByTerm.get(leader.term)
    if (other === undefined) leaderByTerm.set(leader.term, leader)
    else
      violations.push(
        violation(
          guarantees.oneLeader,
          `term ${leader.term}: ${other.member} at ${other.atUs} us, ${leader.member} at ${leader.atUs} us`
        )
      )
  }
  return violations
}

function checkStates([first, ...rest]: readonly MemberState[]): Violation[] {
  if (first === undefined) return []
  return rest
    .filter(({ hash, revision, compactRevision }) => {
      return hash !== first.hash || revision !== first.revision || compactRevision !== first.compactRevision
    })
    .map(state => violation(guarantees.equalStates, `${JSON.stringify(first)}\n${JSON.stringify(state)}`))
}

interface ObservedEntry {
  readonly entry: SampledLogEntry
  readonly sample: LogSample
}

class LogChecker {
  readonly #samples: readonly LogSample[]
  /** The first observation of each entry, together with the preceding entry, keyed by index and term. */
  readonly #observed = new Map<string, ObservedEntry & { before: SampledLogEntry | undefined }>()
  readonly #committed = new Map<number, ObservedEntry>()
  /** For each term, the last entry that a member in that term knew to be committed. */
  readonly #lastCommittedByTerm = new Map<number, ObservedEntry>()

  constructor(samples: readonly LogSample[]) {
    this.#samples = samples.toSorted((a, b) => a.atUs - b.atUs)
  }

  check(): Violation[] {
    const violations: Violation[] = []
    for (const sample of this.#samples) {
      const found =
        this.#checkLogMatching(sample) ?? this.#checkLeaderCompleteness(sample) ?? this.#checkStateMachineSafety(sample)
      if (found !== undefined) violations.push(found)
    }
    return violations
  }

  /**
   * Checks log matching (Raft §5.3): entries with the same index and term are identical, and so are all entries before
   * them.
   */
  #checkLogMatching(sample: LogSample): Violation | undefined {
    for (const [index, entry] of sample.entries.entries()) {
      const before = index === 0 ? undefined : sample.entries[index - 1]
      const name = `${entry.index} ${entry.term}`
      const other = this.#observed.get(name)
      if (other === undefined) {
        this.#observed.set(name, { entry, before, sample: sample })
        continue
      }
      const isSame = other.entry.hash === entry.hash
      const isBeforeSame = other.before === undefined || before === undefined || equalEntries(other.before, before)
      if (!isSame || !isBeforeSame)
        return violation(
          guarantees.logMatching,
          `${describeSample(other.sample, other.entry, other.before)}\n${describeSample(sample, entry, before)}`
        )
      other.before ??= before
    }
    return undefined
  }

  /**
   * Checks leader completeness (Raft §5.4): an entry committed in a term is in the log of the leader of every later
   * term.
   */
  #checkLeaderCompleteness(sample: LogSample): Violation | undefined {
    if (!sample.isLeader) return undefined
    const missing = (committed: ObservedEntry, leaderEntry: SampledLogEntry | undefined): Violation =>
      violation(
        guarantees.leaderCompleteness,
        `committed: ${describeSample(committed.sample, committed.entry)}\nleads without it: ${describeSample(sample, leaderEntry)}`
      )
    for (const committed of this.#lastCommittedByTerm.values())
      if (committed.sample.term < sample.term && committed.entry.index > sample.lastIndex)
        return missing(committed, undefined)
    for (const leaderEntry of sample.entries) {
      const committed = this.#committed.get(leaderEntry.index)
      // The entry was committed no later than the term of the member that reported it, so only leaders of later terms
      // must have it.
      if (committed !== undefined && committed.sample.term < sample.term && !equalEntries(committed.entry, leaderEntry))
        return missing(committed, leaderEntry)
    }
    return undefined
  }

  /** Checks state machine safety (Raft §5.4.3): all members commit the same entry at an index. */
  #checkStateMachineSafety(sample: LogSample): Violation | undefined {
    for (const entry of sample.entries) {
      if (entry.index > sample.commit) break
      const other = this.#committed.get(entry.index)
      const last = this.#lastCommittedByTerm.get(sample.term)
      if (last === undefined || last.entry.index < entry.index)
        this.#lastCommittedByTerm.set(sample.term, { entry, sample: sample })
      if (other === undefined) this.#committed.set(entry.index, { entry, sample: sample })
      else if (!equalEntries(other.entry, entry))
        return violation(
          guarantees.committedSame,
          `${describeSample(other.sample, other.entry)}\n${describeSample(sample, entry)}`
        )
    }
    return undefined
  }
}

const equalEntries = (a: SampledLogEntry, b: SampledLogEntry): boolean =>
  a.index === b.index && a.term === b.term && a.hash === b.hash

function describeSample(
  { member, atUs, term, commit, lastIndex }: LogSample,
  entry?: SampledLogEntry,
  before?: SampledLogEntry
): string {
  const formatEntry = (logEntry: SampledLogEntry): string =>
    `${logEntry.index} of term ${logEntry.term}, hash ${logEntry.hash}`
  const contents =
    entry === undefined
      ? 'nothing there'
      : `entry ${formatEntry(entry)}${before === undefined ? '' : `, after ${formatEntry(before)}`}`
  return `${member} at ${atUs} us, in term ${term}, committed to ${commit}, last ${lastIndex}: ${contents}`
}
