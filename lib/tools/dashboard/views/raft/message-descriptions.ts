// Describes a Raft message twice: as a short label for the ring, and as a sentence that gives the reason.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatDurationUs } from '../../../../observability/history/story/index.js'
import { type MessageRecord, parseRaftSummary, type RaftMessageSummary } from '../../../../runtime/trace/index.js'
import { explainVoteRejection } from './election-reasons.js'
import { memberName, raftMemberAt, termOfEntry, votesIn } from './raft-members.js'

export interface RaftMessageDescription {
  readonly kind: 'ask' | 'yes' | 'no' | 'heartbeat' | 'entries' | 'ack' | 'other'
  readonly label: string
  readonly sentence: string
}

/** A message that takes this long, as one that waits for a cut to heal does, may find its receiver in another state. */
const lateUs = 50_000

export function describeRaftMessage(history: ClusterHistory, message: MessageRecord): RaftMessageDescription {
  // Members send messages in batches. We describe every election message of a batch or, if there is none, its most
  // important replication message.
  const votes = votesIn(message).map(parsed => describeElectionMessage(history, message, parsed))
  const last = votes.at(-1)
  if (last !== undefined) return { ...last, sentence: votes.map(({ sentence }) => sentence).join(' ') }
  const batch = parseRaftSummary(message.text)
  const parsed = batch.find(({ type }) => type.startsWith('append')) ?? batch[0]
  if (parsed !== undefined) return describeReplicationMessage(history, message, parsed)
  const sentence = `${memberName(message.from)} sends ${memberName(message.to)} a message whose content was not recorded.`
  return { kind: 'other', label: '…', sentence }
}

function describeElectionMessage(
  history: ClusterHistory,
  message: MessageRecord,
  parsed: RaftMessageSummary
): RaftMessageDescription {
  const { type, term, fields } = parsed
  const [from, to] = [memberName(message.from), memberName(message.to)]
  const log =
    fields.lastIndex === 0
      ? 'its log is empty'
      : `its log ends with entry ${fields.lastIndex} from term ${fields.lastTerm}`
  if (type === 'preVote')
    return {
      kind: 'ask',
      label: `would you vote in term ${term}?`,
      sentence: `${from} asks whether ${to} would vote for it in term ${term}. A pre-vote is not binding and does not change the term.`
    }
  if (type === 'vote')
    return {
      kind: 'ask',
      label: `vote for me in term ${term}?`,
      sentence: `${from} asks ${to} for its vote in term ${term}, and says that ${log}.`
    }
  const isPreVote = type === 'preVoteResponse'
  if (fields.granted !== true) {
    const { label, explanation } = explainVoteRejection(history, message, parsed)
    return {
      kind: 'no',
      label,
      sentence: `${from} ${isPreVote ? 'would' : 'does'} not vote for ${to}: ${explanation}.`
    }
  }
  const logIsUpToDate = `${to}'s log is not behind its own`
  return isPreVote
    ? {
        kind: 'yes',
        label: 'yes, I would',
        sentence: `${from} would vote for ${to}: it has not heard from a leader either, and ${logIsUpToDate}.`
      }
    : {
        kind: 'yes',
        label: 'yes, you have my vote',
        sentence: `${from} votes for ${to}: it has not voted in term ${term} yet, and ${logIsUpToDate}.`
      }
}

function describeReplicationMessage(
  history: ClusterHistory,
  message: MessageRecord,
  parsed: RaftMessageSummary
): RaftMessageDescription {
  const { type, term, fields } = parsed
  const [from, to] = [memberName(message.from), memberName(message.to)]
  const other = (label: string, sentence: string): RaftMessageDescription => ({ kind: 'other', label, sentence })
  switch (type) {
    case 'heartbeat':
    case 'append':
      return describeAppendOrHeartbeat(history, message, parsed)
    case 'heartbeatResponse':
      return {
        kind: 'ack',
        label: 'ack',
        sentence: `${from} acknowledges the heartbeat, so ${to} knows that it can still reach it.`
      }
    case 'appendResponse':
      if (fields.rejected === true)
        return {
          kind: 'no',
          label: 'that does not match my log',
          sentence: `${from} is missing ${to}'s entry ${fields.index}, so it needs earlier ones first.`
        }
      if (fields.index === 0) return other(`this is term ${term}`, `${from} tells ${to} that term ${term} has begun.`)
      return {
        kind: 'ack',
        label: `I have up to ${fields.index}`,
        sentence: `${from} tells ${to} that it has the log up to ${fields.index} on its disk.`
      }
    case 'readIndex':
      return other('what is committed?', `${from} has a read to serve, and asks ${to} how far the log is committed.`)
    case 'readIndexResponse':
      return other(
        `committed up to ${fields.index}`,
        `${from} tells ${to} that its read must see the log up to ${fields.index}.`
      )
    case 'timeoutNow':
      return other('take over', `${from} transfers leadership: ${to} must start an election now.`)
    case 'snapshot':
      return other('a snapshot', `${from} no longer has the entries that ${to} needs, so it sends a snapshot.`)
    default:
      return other(type, `${from} sends ${type} to ${to}.`)
  }
}

const describeDelay = ({ sentUs, atUs }: MessageRecord): string =>
  atUs - sentUs < lateUs ? '' : ` It arrives ${formatDurationUs(atUs - sentUs)} later.`

function describeAppendOrHeartbeat(
  history: ClusterHistory,
  message: MessageRecord,
  { type, term, fields }: RaftMessageSummary
): RaftMessageDescription {
  const [from, to] = [memberName(message.from), memberName(message.to)]
  const receiver = raftMemberAt(history, message.to, message.sentUs)
  const delay = describeDelay(message)
  const effect = (usualEffect: string): string => {
    if (message.isLost === true || receiver?.state !== 'running') return ''
    if (delay !== '') return delay
    if (receiver.term > term) return ` But ${to} is already in term ${receiver.term} and will reject it.`
    return receiver.leader === message.from ? usualEffect : ` This tells ${to} who is the leader of term ${term}.`
  }
  const count = Number(fields.entries ?? 0)
  if (count > 0) {
    const first = Number(fields.prevIndex) + 1
    const label = count === 1 ? `entry ${first}` : `entries ${first} to ${first + count - 1}`
    const isUncommitted = Number(fields.commit) < first + count - 1
    const usualEffect = isUncommitted ? ' An entry is committed once a majority has it.' : ''
    const [before, after] = [message.atUs - 1, message.atUs].map(us =>
      termOfEntry(raftMemberAt(history, message.to, us), first)
    )
    const isReplacing = before !== undefined && after !== undefined && before !== after
    const replaced = `${delay} ${to} discards its own entries from ${first} on, because they were never committed.`
    return {
      kind: 'entries',
      label,
      sentence: `${from} sends ${label} to ${to}.${isReplacing ? replaced : effect(usualEffect)}`
    }
  }
  if (type === 'heartbeat' && fields.round === 0) {
    const sentence = `${from} tells ${to} that the log is committed up to ${fields.commit}.${effect('')}`
    return { kind: 'heartbeat', label: `committed up to ${fields.commit}`, sentence }
  }
  return {
    kind: 'heartbeat',
    label: 'heartbeat',
    sentence: `${from} sends ${to} a heartbeat.${effect(` This resets ${to}'s timer.`)}`
  }
}
