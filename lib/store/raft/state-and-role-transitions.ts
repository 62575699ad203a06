// Holds the state of one Raft member and its transitions between roles. It follows Figure 2 of the Raft paper, with
// pre-vote and check-quorum as in etcd-io/raft. The functions in `election.ts`, `follower.ts` and `leader.ts` operate
// on this state, and `raft.ts` is the public interface.
//
// `send` decides whether a message may leave while the disk write is in progress or must wait for it (Raft thesis
// §10.2.1). The one exception is a newly committed membership change, for which `Raft.ready` makes all messages wait.

import { assert, unreachable } from '../../runtime/std/index.js'
import { type RaftConfig, type RaftSettings, resolveSettings } from './config.js'
import { RaftLog } from './log.js'
import { isMember, isVoterOf, type Membership, membersOf } from './membership.js'
import type { CommittedPosition, Entry, HardState, Message, Snapshot, SnapshotMeta } from './message.js'
import { Progress } from './progress.js'
import { ForwardedReads, LeaderReads } from './read-index.js'

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** A leadership transfer in progress, with its target and the number of ticks until it is abandoned. */
export interface LeadershipTransfer {
  readonly to: string
  ticks: number
}

/**
 * The state that a member reads from disk at startup. `entries` must follow the snapshot without a gap. Entries that
 * the snapshot covers are ignored.
 */
export interface PersistedRaftState {
  readonly hardState: HardState
  readonly entries: readonly Entry[]
  readonly snapshot: SnapshotMeta | null
}

export interface ReadState {
  readonly index: number // The reads may be served once this index is applied.
  readonly contexts: readonly number[]
}

const noData = new Uint8Array(0)
/** What a leader counted in the quorum check that made it step down. */
export interface LostQuorum {
  readonly term: number
  /** The voters that lacked a majority. In a joint membership, they are the incoming or the outgoing ones. */
  readonly voters: readonly string[]
  /** The leader and the members that had responded to it, including learners. */
  readonly active: readonly string[]
}

export class RaftCore {
  readonly id: string
  readonly settings: RaftSettings
  readonly log: RaftLog
  membership: Membership // The membership as of the last applied entry.
  peers: readonly string[] = [] // All members except this one.
  /** The replication progress of every member, including this one. Only a leader tracks it. */
  readonly progress = new Map<string, Progress>()
  readonly votes = new Map<string, boolean>()
  readonly reads = new LeaderReads()
  readonly forwardedReads: ForwardedReads
  role: Role = 'follower'
  term: number
  vote: string | null
  leader: string | null = null
  savedTerm: number
  savedVote: string | null
  ticks = 0
  electionElapsed = 0
  heartbeatElapsed = 0
  timeoutTicks = 0
  campaignId = 0 // The random ID of the latest round of vote requests.
  uncommittedBytes = 0
  /**
   * The last index that the application has confirmed as applied. In contrast, `log.applied` is the last index handed
   * to it.
   */
  appliedIndex: number
  pendingChangeIndex = 0 // A leader proposes no membership change until this index is applied.
  transfer: LeadershipTransfer | null = null
  // If a joint change removes the leader, this is the earliest tick at which it may transfer leadership to a remaining
  // voter.
  nextTransferTick = 0
  snapshotMeta: SnapshotMeta | null
  fullyReplicatedIndex = 0 // Every member had the log on disk up to this index when a leader last checked.
  // Whether a follower needs entries that have been dropped from memory and that no snapshot covers yet.
  needsSnapshot = false
  pendingSnapshot: Snapshot | null = null
  messagesBeforeSave: Message[] = []
  messagesAfterSave: Message[] = []
  readStates: ReadState[] = []
  readsLost: number[] = []
  lostQuorum: LostQuorum | null = null // This is only for observers, and Raft never reads it.

  constructor(config: RaftConfig, recovered: PersistedRaftState | null, applied: number) {
    this.settings = resolveSettings(config)
    this.id = config.id
    const { hardState, entries, snapshot } = recovered ?? {
      hardState: { term: 0, vote: null, commit: 0 },
      entries: [],
      snapshot: null
    }
    this.snapshotMeta = snapshot
    this.membership = snapshot?.membership ?? config.membership
    this.peers = this.#otherMembers()
    const base = snapshot ?? { index: 0, term: 0 }
    this.appliedIndex = Math.max(applied, base.index)
    this.log = new RaftLog(
      base,
      entries,
      Math.max(hardState.commit, commitImpliedByChanges(entries)),
      this.appliedIndex
    )
    // A torn write can persist entries without the hard state that came with them. Adopting their term is safe, because
    // no vote or acknowledgement was sent in it yet.
    const isTornWrite = this.log.lastTerm > hardState.term
    this.term = this.savedTerm = isTornWrite ? this.log.lastTerm : hardState.term
    this.vote = this.savedVote = isTornWrite ? null : hardState.vote
    this.forwardedReads = new ForwardedReads(this.settings.random())
    this.#reset(this.term)
  }

  /** Based on this member's own view of the membership. A non-voter never campaigns. */
  get isVoter(): boolean {
    return isVoterOf(this.membership, this.id)
  }

  get isMember(): boolean {
    return isMember(this.membership, this.id)
  }

  isPeer(id: string): boolean {
    return id !== this.id && isMember(this.membership, id)
  }

  setMembership(membership: Membership): void {
    this.membership = membership
    this.peers = this.#otherMembers()
  }

  #otherMembers(): string[] {
    return membersOf(this.membership).filter(member => member !== this.id)
  }

  /**
   * Whether this member has heard from a leader recently. If so, it ignores vote requests, so that a disconnected
   * member cannot disrupt the leader (Raft §6, thesis §9.6).
   */
  get isInLease(): boolean {
    return this.leader !== null && this.electionElapsed < this.settings.electionTicks
  }

  send(message: Message): void {
    switch (message.type) {
      case 'append':
      case 'heartbeat':
      case 'snapshot':
      case 'readIndex':
      case 'timeoutNow':
      case 'readIndexResponse':
        this.messagesBeforeSave.push(message)
        return
      case 'heartbeatResponse':
        // This response only confirms the term, so it waits for the disk only if the term is not saved yet.
        if (this.savedTerm === this.term) this.messagesBeforeSave.push(message)
        else this.messagesAfterSave.push(message)
        return
      case 'preVote':
      case 'preVoteResponse':
      case 'vote':
      case 'voteResponse':
        this.messagesAfterSave.push(message)
        return
      case 'appendResponse': {
        // Acknowledgements are cumulative within a term, so consecutive ones to the same leader are merged into the
        // highest.
        const last = this.messagesAfterSave.at(-1)
        const canMerge =
          last?.type === 'appendResponse' &&
          !last.rejected &&
          !message.rejected &&
          last.to === message.to &&
          last.term === message.term
        if (!canMerge) this.messagesAfterSave.push(message)
        else if (message.index > last.index) this.messagesAfterSave[this.messagesAfterSave.length - 1] = message
        return
      }
      default:
        unreachable(message)
    }
  }

  becomeFollower(term: number, leader: string | null): void {
    const isSameLeader = leader !== null && leader === this.leader && term === this.term
    this.#reset(term)
    this.role = 'follower'
    this.leader = leader
    if (!isSameLeader) this.#failPendingReads()
  }

  /**
   * This changes neither the term nor the vote, so a member that cannot win does not disrupt the cluster (Raft thesis
   * §9.6).
   */
  becomePreCandidate(): void {
    assert(this.role !== 'leader', 'a leader does not campaign')
    this.role = 'preCandidate'
    this.leader = null
    this.votes.clear()
    this.#failPendingReads()
    this.electionElapsed = 0 // As in etcd, a pre-candidate keeps the timeout that it drew as a follower.
  }

  becomeCandidate(): void {
    assert(this.role !== 'leader', 'a leader does not campaign')
    this.#reset(this.term + 1)
    this.#failPendingReads()
    this.role = 'candidate'
    this.leader = null
    this.vote = this.id
  }

  becomeLeader(): void {
    assert(this.role === 'candidate', 'only a candidate wins')
    assert(this.savedTerm === this.term && this.savedVote === this.id, 'a leader voted for itself on disk')
    this.#reset(this.term)
    this.role = 'leader'
    this.leader = this.id
    // The log may contain an uncommitted membership change. Like etcd-io/raft, we conservatively assume that it does.
    this.pendingChangeIndex = this.log.lastIndex
    for (const id of [this.id, ...this.peers]) this.progress.set(id, new Progress(id, this.log.lastIndex + 1))
    this.ownProgress.match = this.log.saved
    this.uncommittedBytes = 0
    for (let index = this.log.commit + 1; index <= this.log.lastIndex;) {
      const page = this.log.slice(index, this.settings.appendBytesMax)
      for (const entry of page) this.uncommittedBytes += entry.data.length
      index += page.length
    }
    // A new leader appends an empty entry. Committing it tells the leader which earlier entries are committed (Raft
    // §8).
    this.appendAsLeader('normal', noData)
  }

  get ownProgress(): Progress {
    const progress = this.progress.get(this.id)
    assert(progress !== undefined, 'a leader has progress')
    return progress
  }

  appendAsLeader(kind: Entry['kind'], data: Uint8Array): number {
    assert(this.role === 'leader', 'only a leader appends of its own')
    const index = this.log.lastIndex + 1
    this.log.append({ index, term: this.term, kind, data })
    this.uncommittedBytes += data.length
    return index
  }

  commitTo(index: number): void {
    const { log } = this
    if (this.role === 'leader' && index > log.commit)
      for (const entry of log.slice(log.commit + 1, Number.POSITIVE_INFINITY, index))
        this.uncommittedBytes -= entry.data.length
    log.commitTo(index)
  }

  /** The last entry that is known to be committed. */
  get lastCommitted(): CommittedPosition {
    const { log } = this
    const term = log.termAt(log.commit)
    assert(term !== undefined, 'what is committed is in the log or its base', { index: log.commit })
    return { index: log.commit, term }
  }

  /**
   * Advances the commit index to an entry that another member knows to be committed. If our log has that entry, all
   * earlier entries match too (Raft §5.3).
   */
  learnCommitted({ index, term }: CommittedPosition): void {
    if (this.log.termAt(index) === term) this.commitTo(index)
  }

  /**
   * A leader must not serve reads until this is true, because only then does it know what earlier leaders committed
   * (Raft §8).
   */
  get hasCommittedInTerm(): boolean {
    return this.log.termAt(this.log.commit) === this.term
  }

  #reset(term: number): void {
    if (term !== this.term) {
      assert(term > this.term, 'terms only grow', { from: this.term, to: term })
      this.term = term
      this.vote = null
    }
    this.leader = null
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    this.votes.clear()
    this.progress.clear()
    this.needsSnapshot = false
    this.transfer = null
    this.nextTransferTick = 0
    const { electionTicks, electionJitterTicks, random } = this.settings
    this.timeoutTicks = electionTicks + Math.floor(random() * electionJitterTicks)
  }

  #failPendingReads(): void {
    for (const { from, token } of this.reads.drop()) if (from === this.id) this.readsLost.push(token)
    this.readsLost.push(...this.forwardedReads.drop())
  }
}

/**
 * Returns the index of the second-to-last membership change in the log, or 0. That entry must be committed, because a
 * change is proposed only after the previous one is applied.
 *
 * A crash can lose the commit index. Without this bound, a member could use a membership that is two changes old, whose
 * quorums need not overlap those of the newest.
 */
function commitImpliedByChanges(entries: readonly Entry[]): number {
  let last = 0
  let secondToLast = 0
  for (const { kind, index } of entries) {
    if (kind !== 'config') continue
    secondToLast = last
    last = index
  }
  return secondToLast
}
