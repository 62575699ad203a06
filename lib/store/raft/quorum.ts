// Computes majorities and election results. Only voters count. In a joint membership (Raft §6), a decision needs
// separate majorities of the incoming and the outgoing voters, not a majority of their union.

export const majority = (members: number): number => Math.floor(members / 2) + 1

/**
 * Returns the greatest value that a majority has reached. It sorts `values` in place, by insertion sort because there
 * are few.
 */
export function reachedByMajority(values: number[]): number {
  for (let i = 1; i < values.length; i++) {
    const value = values[i] as number
    let at = i - 1
    for (; at >= 0 && (values[at] as number) < value; at--) values[at + 1] = values[at] as number
    values[at + 1] = value
  }
  return values[majority(values.length) - 1] ?? 0
}

export type VoteResult = 'won' | 'lost' | 'open'

export function voteResult(
  votes: ReadonlyMap<string, boolean>,
  voters: readonly string[],
  outgoing?: readonly string[]
): VoteResult {
  const incomingResult = majorityVoteResult(votes, voters)
  if (outgoing === undefined) return incomingResult
  const outgoingResult = majorityVoteResult(votes, outgoing)
  if (incomingResult === outgoingResult) return incomingResult
  return incomingResult === 'lost' || outgoingResult === 'lost' ? 'lost' : 'open'
}

function majorityVoteResult(votes: ReadonlyMap<string, boolean>, voters: readonly string[]): VoteResult {
  let granted = 0
  let rejected = 0
  for (const voter of voters) {
    const vote = votes.get(voter)
    if (vote === true) granted++
    if (vote === false) rejected++
  }
  if (granted >= majority(voters.length)) return 'won'
  return rejected > voters.length - majority(voters.length) ? 'lost' : 'open'
}
