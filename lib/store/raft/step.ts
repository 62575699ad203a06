// Handles an incoming Raft message. It first compares the terms (Raft §5.1), and then dispatches on the message type.
//
// Requests from leaders and candidates are accepted from any sender, because this member may not know yet that the
// sender has joined (Raft §6). Responses are accepted only from known peers.

import { unreachable } from '../../runtime/std/index.js'
import { commitHintOf, handleTimeoutNow, handleVoteRequest, handleVoteResponse } from './election.js'
import {
  acknowledge,
  handleAppend,
  handleHeartbeat,
  handleReadIndexResponse,
  handleSnapshot,
  recordLeaderContact
} from './follower.js'
import { handleAppendResponse, handleHeartbeatResponse, handleReadIndexRequest } from './leader.js'
import type { Message } from './message.js'
import type { RaftCore } from './state-and-role-transitions.js'

export function step(core: RaftCore, message: Message): void {
  if (message.to !== core.id || message.from === core.id || (requiresKnownPeer(message) && !core.isPeer(message.from)))
    return
  if (message.term > core.term) {
    if (!handleHigherTerm(core, message)) return
  } else if (message.term < core.term) {
    handleLowerTerm(core, message)
    return
  }
  dispatch(core, message)
}

function requiresKnownPeer({ type }: Message): boolean {
  switch (type) {
    case 'preVoteResponse':
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'readIndex': // Only members may read.
    case 'readIndexResponse':
      return true
    default:
      return false
  }
}

/** Returns false if the message should be ignored. */
function handleHigherTerm(core: RaftCore, message: Message): boolean {
  switch (message.type) {
    case 'preVote':
      return !core.isInLease // A pre-vote is for a term that has not started, so we do not adopt its term.
    case 'vote':
      if (core.isInLease && message.force !== true) return false
      core.becomeFollower(message.term, null)
      return true
    case 'preVoteResponse':
      if (!message.granted) core.becomeFollower(message.term, null)
      return true
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      core.becomeFollower(message.term, message.from)
      return true
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'readIndex':
    case 'readIndexResponse':
    case 'timeoutNow':
      core.becomeFollower(message.term, null)
      return true
    default:
      return unreachable(message)
  }
}

function handleLowerTerm(core: RaftCore, message: Message): void {
  // Respond to a stale leader so that it learns our term, as etcd-io/raft does. With check-quorum, its followers ignore
  // our vote requests, so we could otherwise never rejoin the group.
  if (message.type === 'append' || message.type === 'heartbeat' || message.type === 'snapshot')
    acknowledge(core, message.from, 0)
  // Reject the pre-vote explicitly, so that the sender learns the current term.
  if (message.type === 'preVote') {
    const { from, campaign } = message
    core.send({
      type: 'preVoteResponse',
      from: core.id,
      to: from,
      term: core.term,
      campaign,
      granted: false,
      ...commitHintOf(core)
    })
  }
}

function dispatch(core: RaftCore, message: Message): void {
  switch (message.type) {
    case 'preVote':
    case 'vote':
      handleVoteRequest(core, message)
      return
    case 'preVoteResponse':
    case 'voteResponse':
      handleVoteResponse(core, message)
      return
    case 'append':
      recordLeaderContact(core, message.from)
      handleAppend(core, message)
      return
    case 'heartbeat':
      recordLeaderContact(core, message.from)
      handleHeartbeat(core, message)
      return
    case 'snapshot':
      recordLeaderContact(core, message.from)
      handleSnapshot(core, message)
      return
    case 'appendResponse':
      handleAppendResponse(core, message)
      return
    case 'heartbeatResponse':
      handleHeartbeatResponse(core, message)
      return
    case 'readIndex':
      handleReadIndexRequest(core, message)
      return
    case 'readIndexResponse':
      handleReadIndexResponse(core, message)
      return
    case 'timeoutNow':
      handleTimeoutNow(core)
      return
    default:
      unreachable(message)
  }
}
