// Details: what a member tells an onlooker in the simulator after each turn. lib/page/views/raft/raft-members.ts reads it.

import type { Details } from '../../../runtime/actor/index.js'
import type { Replica } from '../member.js'

const entriesMax = 12

/** `hintMs`: when it campaigns at the latest if it has no leader by then, because the connection to the last one was closed. */
export function detailsOf(replica: Replica | undefined, hintMs: number): Details {
  if (replica === undefined) return { facts: { role: 'recovering' } }
  const { raft, pace } = replica
  const { role, vote, supporters, lastIndex, commit, terms, timeout } = raft.insight(entriesMax)
  return {
    facts: {
      role: role === 'follower' && !raft.isVoter ? 'learner' : role,
      term: raft.term,
      leader: raft.leader ?? '',
      isBound: raft.isBound,
      vote: vote ?? '',
      votes: supporters.join(' '),
      logIndex: lastIndex,
      commitIndex: commit,
      terms: terms.join(' ')
    },
    timeout: timeout && {
      dueMs: Math.min(pace.msAfter(timeout.leftTicks), raft.leader === null ? hintMs : Number.POSITIVE_INFINITY),
      lengthMs: Math.round(pace.msAfter(timeout.ticks) - pace.msAfter(0))
    }
  }
}
