// Computes majorities and election results. Only voters count. In a joint membership (Raft §6), a decision needs
// separate majorities of the incoming and the outgoing voters, not a majority of their union.

export const majority = (members: number): number => Math.floor(members / 2) + 1

/** Returns the greatest value that a majority has reached. It sorts `values` in place, by insertion sort because there are few. */
export function reachedByMajority(values: number[]): number {
  for (let i = 1; i < values.length; i++) {
    const value = values[i] as number
    let at = i - 1
    for (; at >= 0 && (values[at] as number) < value; at--) values[at + 1] = values[at] as number
    values[at + 1] = value
  }
  return values[majority(values.length) - 1] ?? 0
}

export type Verdict = 'won' | 'lost' | 'open'

export function verdict(votes: ReadonlyMap<string, boolean>, voters: readonly string[], outgoing?: readonly string[]): Verdict {
  const coming = verdictOf(votes, voters)
  if (outgoing === undefined) return coming
  const before = verdictOf(votes, outgoing)
  if (coming === before) return coming
  return coming === 'lost' || before === 'lost' ? 'lost' : 'open'
}

function verdictOf(votes: ReadonlyMap<string, boolean>, voters: readonly string[]): Verdict {
  let granted = 0
  let refused = 0
  for (const voter of voters) {
    const vote = votes.get(voter)
    if (vote === true) granted++
    if (vote === false) refused++
  }
  if (granted >= majority(voters.length)) return 'won'
  return refused > voters.length - majority(voters.length) ? 'lost' : 'open'
}
