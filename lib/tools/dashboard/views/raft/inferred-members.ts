// Computes each store member's role, term, last log index and commit index at one moment.
//
// A member's own report can be a second old. Its later messages bring that report up to date, if their content was
// recorded.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { isRemovalReason } from '../../../../observability/history/story/index.js'
import { type ActorRecord, type MessageRecord, parseRaftSummary } from '../../../../runtime/trace/index.js'

export interface InferredMember {
  readonly address: string
  readonly state: ActorRecord['state']
  role: 'leader' | 'candidate' | 'follower' | 'learner' | 'recovering'
  term: number
  /** The leader's address, or empty if the member knows of no leader. */
  leader: string
  /** The index of the last entry in the member's log. `commitIndex` is the last entry that it knows to be committed. */
  logIndex: number
  commitIndex: number
}

// This covers the time since the last report, because a member publishes its indexes once a second.
const recentUs = 1_200_000
const recentMessagesMax = 4_000

/** Returns the state of each member at the given time. Members that were removed from the store are omitted. */
export function inferMembersAt(history: ClusterHistory, us: number): InferredMember[] {
  const stores = history.actorsAt(us).filter(({ actor, reason }) => actor === 'store' && !isRemovalReason(reason))
  const members = new Map(stores.map(store => [store.address, memberFromFacts(store)]))
  const sinceUs = new Map(stores.map(({ address, atUs }) => [address, atUs]))
  const recent = history.messagesBetween(us - recentUs, us).filter(({ type }) => type === 'raft')
  for (const message of recent.slice(-recentMessagesMax)) {
    const { from, to, atUs, sentUs, isLost } = message
    const sender = members.get(from)
    const receiver = members.get(to)
    if (sender?.state === 'running' && sentUs > (sinceUs.get(from) ?? 0)) applySentMessage(sender, message)
    if (receiver?.state === 'running' && isLost !== true && atUs <= us && atUs > (sinceUs.get(to) ?? 0))
      applyReceivedMessage(receiver, message)
  }
  return [...members.values()].sort((a, b) => (a.address < b.address ? -1 : 1))
}

const roles: readonly unknown[] = ['leader', 'follower', 'learner', 'recovering'] satisfies InferredMember['role'][]

function memberFromFacts({ address, state, facts }: ActorRecord): InferredMember {
  const number = (name: string): number => Number(facts[name] ?? 0)
  return {
    address,
    state,
    role: roles.includes(facts.role) ? (facts.role as InferredMember['role']) : 'follower',
    term: number('term'),
    leader: String(facts.leader ?? ''),
    logIndex: number('logIndex'),
    commitIndex: number('commitIndex')
  }
}

const numberField = (fields: Readonly<Record<string, number | boolean>>, name: string): number =>
  Number(fields[name] ?? 0)

function advanceCommitIndex(member: InferredMember, commit: number): void {
  member.commitIndex = Math.max(member.commitIndex, commit)
}

/** Updates a member's state from a message that it sent. */
function applySentMessage(member: InferredMember, { text }: MessageRecord): void {
  for (const { type, term, fields } of parseRaftSummary(text)) {
    const last = type === 'append' ? numberField(fields, 'prevIndex') + numberField(fields, 'entries') : 0
    if (type === 'append' || type === 'heartbeat') {
      member.role = 'leader'
      member.leader = member.address
      member.term = term
      member.logIndex = Math.max(member.logIndex, last)
      advanceCommitIndex(member, numberField(fields, 'commit'))
    } else if (type === 'appendResponse' && fields.rejected !== true)
      member.logIndex = Math.max(member.logIndex, numberField(fields, 'index'))
    else if (type === 'vote' || type === 'preVote') {
      member.role = 'candidate'
      member.leader = ''
      if (type === 'vote') member.term = term
    } else if (type === 'voteResponse') member.term = Math.max(member.term, term)
  }
}

/** Updates a member's state from the appends and heartbeats that it received from a leader. */
function applyReceivedMessage(member: InferredMember, { from, text }: MessageRecord): void {
  for (const { type, term, fields } of parseRaftSummary(text)) {
    if ((type !== 'append' && type !== 'heartbeat') || term < member.term) continue
    if (member.role !== 'learner') member.role = 'follower'
    member.term = term
    member.leader = from
    if (type === 'append' && numberField(fields, 'entries') > 0)
      member.logIndex = Math.max(member.logIndex, numberField(fields, 'prevIndex') + numberField(fields, 'entries'))
    advanceCommitIndex(member, Math.min(member.logIndex, numberField(fields, 'commit')))
  }
}
