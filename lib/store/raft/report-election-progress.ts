// Reports what an observer needs to follow an election: the votes, the timeout, and the terms of the last log entries.
// Reading these details has no side effects.

import type { RaftCore, Role } from './state-and-role-transitions.js'

export interface ElectionDetails {
  readonly role: Role
  readonly vote: string | null
  /** The members that have granted their vote in the current campaign. */
  readonly supporters: readonly string[]
  readonly lastIndex: number
  readonly commit: number
  /** The terms of the last entries, oldest first. */
  readonly terms: readonly number[]
  /**
   * The length of the election timeout, and the ticks until the member campaigns. This is undefined for a leader or a
   * non-voter.
   */
  readonly timeout: { readonly ticks: number; readonly remainingTicks: number } | undefined
}

export function electionDetailsOf(core: RaftCore, entriesMax: number): ElectionDetails {
  const { role, vote, log, timeoutTicks: ticks, electionElapsed } = core
  const terms: number[] = []
  for (let index = Math.max(1, log.base.index, log.lastIndex - entriesMax + 1); index <= log.lastIndex; index++)
    terms.push(log.termAt(index) as number)
  const remainingTicks = Math.max(1, ticks - electionElapsed)
  return {
    role,
    vote,
    supporters: [...core.votes].flatMap(([voter, isGranted]) => (isGranted ? [voter] : [])),
    lastIndex: log.lastIndex,
    commit: log.commit,
    terms,
    timeout: role === 'leader' || !core.isVoter ? undefined : { ticks, remainingTicks }
  }
}
