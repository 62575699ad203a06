// Describes a member's Raft state for the dashboard. The simulator records it after each turn, and
// lib/tools/dashboard/views/raft/raft-members.ts reads it.

import type { ActorDetails } from '../../../runtime/actor/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { Ticker } from '../consensus/ticker.js'

const entriesMax = 12

export function describeRaft(raft: RaftView, ticker: Pick<Ticker, 'timeAfter'>): ActorDetails {
  const { role, vote, supporters, lastIndex, commit, terms, timeout } = raft.electionDetails(entriesMax)
  return {
    facts: {
      role: role === 'follower' && !raft.isVoter ? 'learner' : role,
      term: raft.term,
      leader: raft.leader ?? '',
      isBound: raft.isInLease,
      vote: vote ?? '',
      votes: supporters.join(' '),
      logIndex: lastIndex,
      commitIndex: commit,
      terms: terms.join(' ')
    },
    timeout: timeout && {
      dueMs: ticker.timeAfter(timeout.remainingTicks),
      lengthMs: Math.round(ticker.timeAfter(timeout.ticks) - ticker.timeAfter(0))
    }
  }
}
