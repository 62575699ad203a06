// Defines the messages between Raft members and the records that a member stores on disk. They are plain data and can
// be sent between threads. Entry data is never copied, so a caller that passes a message to `step` gives up ownership
// of its bytes.

import type { Membership } from './membership.js'

/** `config` entries are membership changes (membership.ts). */
export type EntryKind = 'normal' | 'config'

export interface Entry {
  readonly index: number // Indexes start at 1.
  readonly term: number
  readonly kind: EntryKind
  readonly data: Uint8Array // This is empty in the entry that a leader appends at the start of its term.
}

/** The state that must survive a crash (Raft Figure 2). Losing the latest `commit` does not affect safety. */
export interface HardState {
  readonly term: number
  readonly vote: string | null
  readonly commit: number
}

/** The last entry that a snapshot covers, and the membership after that entry. */
export interface SnapshotMeta {
  readonly index: number
  readonly term: number
  readonly membership: Membership
}

/** `data` is opaque to Raft. A small snapshot is sent inline, and the application streams a large one separately. */
export interface Snapshot {
  readonly meta: SnapshotMeta
  readonly data?: Uint8Array
}

interface MessageHeader {
  readonly from: string
  readonly to: string
  readonly term: number
}

/**
 * A `preVote` asks whether the receiver would vote for the sender in `term`, and changes no state (Raft thesis §9.6). A
 * `vote` requests the actual vote.
 *
 * `campaign` is a random ID that the response echoes. It keeps a restarted candidate from counting a vote for its
 * previous incarnation, whose log may have been longer.
 */
export interface VoteRequest extends MessageHeader {
  readonly type: 'preVote' | 'vote'
  /**
   * Set during a leadership transfer. The receiver may vote even if it has recently heard from the leader (Raft thesis
   * §4.2.3).
   */
  readonly force?: true
  readonly campaign: number
  readonly lastIndex: number
  readonly lastTerm: number
}

export interface VoteResponse extends MessageHeader {
  readonly type: 'preVoteResponse' | 'voteResponse'
  readonly campaign: number
  readonly granted: boolean
  /**
   * The last entry that the sender knows to be committed. It is sent only if members have been removed, because a
   * candidate that does not know of a removal might wait for votes from members that no longer exist.
   */
  readonly decided?: CommittedPosition
}

/** The index and term of an entry that is known to be committed. */
export interface CommittedPosition {
  readonly index: number
  readonly term: number
}

export interface Append extends MessageHeader {
  readonly type: 'append'
  readonly prevIndex: number
  readonly prevTerm: number
  readonly entries: readonly Entry[]
  readonly commit: number
  /** Every member has the log on disk up to this index (see `log-compaction.ts`). */
  readonly held?: number
}

/**
 * On success, the follower's log on disk matches the leader's up to `index`. On rejection, `index` is the append's
 * `prevIndex`, and the hint tells the leader where to retry.
 */
export interface AppendResponse extends MessageHeader {
  readonly type: 'appendResponse'
  readonly index: number
  readonly rejected: boolean
  readonly hintIndex: number
  readonly hintTerm: number
}

/**
 * `commit` never exceeds the index that the follower has acknowledged. A heartbeat with round 0 only announces the
 * commit index and gets no response.
 */
export interface Heartbeat extends MessageHeader {
  readonly type: 'heartbeat'
  readonly commit: number
  readonly round: number
}

export interface HeartbeatResponse extends MessageHeader {
  readonly type: 'heartbeatResponse'
  readonly round: number
}

export interface InstallSnapshot extends MessageHeader {
  readonly type: 'snapshot'
  readonly snapshot: Snapshot
}

/**
 * Requests one read index for all of a follower's reads since its last `Ready`. `batch` matches the response to the
 * request.
 */
export interface ReadIndexRequest extends MessageHeader {
  readonly type: 'readIndex'
  readonly batch: number
}

export interface ReadIndexResponse extends MessageHeader {
  readonly type: 'readIndexResponse'
  readonly batch: number
  readonly index: number
}

/**
 * Tells the target of a leadership transfer, which has the whole log, to start an election immediately (Raft thesis
 * §3.10).
 */
export interface TimeoutNow extends MessageHeader {
  readonly type: 'timeoutNow'
}

export type Message =
  | VoteRequest
  | VoteResponse
  | Append
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow
