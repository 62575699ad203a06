// One member of a Raft group, as a pure state machine without clocks, randomness or I/O. The application supplies the
// ticks, the random source, the network and the disk.
//
// The application passes in a batch of inputs by calling `step`, `tick`, `propose`, `readIndex` and `peerDown`, in any
// order and number. Then, while `hasReady` returns true, it calls `ready` and processes the result:
//
// 1. Send `messagesBeforeSave`.
// 2. Save `snapshot`, `entries` and `hardState`, in this order and as one write. Sync if `mustSync` is set.
// 3. Send `messagesAfterSave`.
// 4. Replace the state machine with `snapshot`, if present. Apply `committed` in order, and call `applyChange` for each
//    config entry.
// 5. Serve the `readStates` whose index is applied. Fail the `readsLost`, which were not executed.
// 6. Call `saved`.
//
// The loop can run several times, because committed entries come in pages, and because a save commits immediately in a
// group of one.
//
// - Step 1 may happen before, during or after step 2. Steps 3 to 5 must wait for step 2. If the save fails, the member
//   must stop without performing them.
// - If effects are performed in the order in which they are recorded, steps 2 to 6 can all be done in one turn.
// - Saving an entry replaces the saved entry at that index and all later ones. Saving a snapshot replaces the whole
//   saved log.
// - Inputs may arrive between `ready` and `saved`, and appear in the next `Ready`. A second call to `ready` is not
//   allowed in between.
// - A crash during step 2 may persist any prefix of the snapshot, the individual entries and the hard state, as with a
//   torn log file.
//
// Whatever the network does, the properties in Figure 3 of the Raft paper hold: Election Safety, Leader Append-Only,
// Log Matching, Leader Completeness and State Machine Safety. `committed` delivers each committed entry once per
// incarnation, in order and without gaps. A read in `readStates` sees every write that was acknowledged before
// `readIndex` was called.
//
// A new leader may drop an uncommitted proposal, so check the term and index of committed entries. Raft does not
// suppress duplicate proposals, and does not recover from a disk that loses synced data.

import { assert } from '../../runtime/std/index.js'
import type { RaftConfig } from './config.js'
import { campaign, canCampaign, handleOwnVoteSaved, idleElectionTicks, tickElection } from './election.js'
import { forwardReads, hasReadsToForward } from './follower.js'
import { addRead, flush, handleOwnLogSaved, hasMessagesToFlush, idleLeaderTicks, tickLeader } from './leader.js'
import { compactFullyReplicated, compactToSnapshot } from './log-compaction.js'
import type { Membership, MembershipChangeError, ProposedChange } from './membership.js'
import {
  type AppliedChange,
  applyChange,
  leaveIfJoint,
  proposeChange,
  simplifyChange,
  startLeadershipTransfer,
  type TransferResult,
  validateChangeProposal
} from './membership-change.js'
import type { CommittedPosition, Entry, HardState, Message, Snapshot, SnapshotMeta } from './message.js'
import { type ElectionDetails, electionDetailsOf } from './report-election-progress.js'
import { type LostQuorum, type PersistedRaftState, RaftCore, type ReadState } from './state-and-role-transitions.js'
import { type RaftStatus, statusOf } from './status.js'
import { step } from './step.js'

export interface Ready {
  readonly messagesBeforeSave: readonly Message[]
  readonly hardState: HardState | null // Null if unchanged.
  readonly entries: readonly Entry[]
  readonly snapshot: Snapshot | null
  /**
   * This is false if there is nothing to save, or only a commit index that covers no new membership change. Such an
   * index may be saved later or not at all.
   */
  readonly mustSync: boolean
  readonly messagesAfterSave: readonly Message[]
  readonly committed: readonly Entry[]
  readonly readStates: readonly ReadState[]
  readonly readsLost: readonly number[]
}

export type ProposalResult =
  | { readonly accepted: true; readonly index: number; readonly term: number }
  | {
      readonly accepted: false
      readonly reason:
        | 'not leader'
        | 'too much uncommitted'
        | 'leadership moves'
        | 'a change is pending'
        | MembershipChangeError
      readonly leader: string | null
    }

export type ReadIndexResult =
  { readonly accepted: true } | { readonly accepted: false; readonly reason: 'no leader' | 'too many reads' }

const none: readonly never[] = []
/**
 * Most lists are usually empty. The core keeps using an empty list, so the application gets a shared constant in its
 * place.
 */
const orSharedEmpty = <V>(list: readonly V[]): readonly V[] => (list.length === 0 ? none : list)

export class Raft {
  readonly #core: RaftCore
  #saving: { hardState: HardState; applied: number; changes: number } | null = null
  /** The commit index of the last `Ready` that required a sync. The application may have skipped saving later ones. */
  #syncedCommit: number

  /**
   * `recovered` is null for a member that has never run. `applied` is the last index that the application's state
   * machine already contains.
   */
  constructor(config: RaftConfig, recovered: PersistedRaftState | null = null, applied = 0) {
    this.#core = new RaftCore(config, recovered, applied)
    this.#syncedCommit = recovered?.hardState.commit ?? 0
  }

  /** Handles a message from another member. Misdirected messages are dropped (see `step.ts`). */
  step(message: Message): void {
    step(this.#core, message)
  }

  /** Advances the logical clock by one tick. `config.ts` explains how often to call this. */
  tick(): void {
    this.#core.ticks++
    if (this.#core.role === 'leader') tickLeader(this.#core)
    else tickElection(this.#core)
    leaveIfJoint(this.#core) // This tick may have timed out a leadership transfer that was blocking the change.
  }

  /**
   * The number of upcoming ticks that only advance counters, unless other input arrives. The application can sleep
   * through them. It is Infinity for a leader without followers.
   */
  get idleTicks(): number {
    return this.#core.role === 'leader' ? idleLeaderTicks(this.#core) : idleElectionTicks(this.#core)
  }

  /**
   * Proposes an entry and takes ownership of `data`. An accepted proposal can still be lost. It is committed only when
   * it appears in `committed` with the returned index and term.
   */
  propose(data: Uint8Array): ProposalResult {
    const core = this.#core
    if (core.role !== 'leader') return { accepted: false, reason: 'not leader', leader: core.leader }
    if (core.transfer !== null) return { accepted: false, reason: 'leadership moves', leader: core.leader }
    if (core.uncommittedBytes > 0 && core.uncommittedBytes + data.length > core.settings.uncommittedBytesMax) {
      return { accepted: false, reason: 'too much uncommitted', leader: core.leader }
    }
    return { accepted: true, index: core.appendAsLeader('normal', data), term: core.term }
  }

  /**
   * Proposes a membership change. The previous change must have been applied, and a joint membership must have been
   * left. The leader leaves it automatically, with a further change whose context is empty. `applyChange` returns
   * `context` on every member.
   */
  proposeChange(requested: ProposedChange, context = ''): ProposalResult {
    const core = this.#core
    const change = simplifyChange(requested)
    if (core.role !== 'leader') return { accepted: false, reason: 'not leader', leader: core.leader }
    if (core.transfer !== null) return { accepted: false, reason: 'leadership moves', leader: core.leader }
    const error = validateChangeProposal(core, change)
    if (error !== undefined) return { accepted: false, reason: error, leader: core.leader }
    return { accepted: true, index: proposeChange(core, change, context), term: core.term }
  }

  /**
   * Call this for each committed config entry, in log order and before saved(). The new membership takes effect from
   * here on.
   */
  applyChange(entry: Entry): AppliedChange {
    assert(this.#saving !== null && this.#saving.changes > 0, 'a change is applied once, when it is committed', {
      index: entry.index
    })
    this.#saving.changes--
    return applyChange(this.#core, entry)
  }

  /** Transfers leadership to a voter. Proposals are rejected until it takes over or an election timeout has passed. */
  transferLeadership(to: string): TransferResult {
    return startLeadershipTransfer(this.#core, to)
  }

  /**
   * Requests a linearizable read. `context` is later returned in `readStates` or `readsLost`. A follower forwards the
   * request to its leader.
   */
  readIndex(context: number): ReadIndexResult {
    const core = this.#core
    if (core.leader === null || (core.role === 'follower' && !core.isMember))
      return { accepted: false, reason: 'no leader' }
    if (core.reads.count + core.forwardedReads.count >= core.settings.readsMax)
      return { accepted: false, reason: 'too many reads' }
    if (core.role === 'leader') addRead(core, core.id, context)
    else core.forwardedReads.add(context)
    return { accepted: true }
  }

  /**
   * Reports that the transport has lost its link to `id`, so that a leader stops sending it entries. This is only a
   * hint, and safety does not depend on its accuracy. A follower ignores it, and waits for its election timeout.
   */
  peerDown(id: string): void {
    const core = this.#core
    const progress = core.progress.get(id)
    if (progress === undefined || id === core.id) return
    progress.becomeProbe()
    // A new leader does not know the follower's `match` yet, and would otherwise send an unnecessary snapshot.
    progress.next = Math.max(progress.next, core.fullyReplicatedIndex + 1)
    progress.probeSent = true // Pause appends until the follower responds to a heartbeat.
  }

  /** Whether this member currently ignores vote requests, because it heard from a leader recently. */
  get isInLease(): boolean {
    return this.#core.isInLease
  }

  /**
   * Reports that a snapshot could not be delivered to `id`. The leader tries again after the next heartbeat response.
   */
  snapshotFailed(id: string): void {
    const progress = this.#core.progress.get(id)
    if (progress?.state !== 'snapshot') return
    progress.becomeProbe()
    progress.probeSent = true
  }

  /** Starts an election without waiting for the election timeout, if this member can campaign. */
  campaign(): void {
    if (canCampaign(this.#core)) campaign(this.#core)
  }

  hasReady(): boolean {
    const core = this.#core
    return (
      core.messagesBeforeSave.length > 0 ||
      core.messagesAfterSave.length > 0 ||
      core.log.hasUnsaved ||
      core.log.applied < core.log.commit ||
      core.pendingSnapshot !== null ||
      core.term !== core.savedTerm ||
      core.vote !== core.savedVote ||
      core.readStates.length > 0 ||
      core.readsLost.length > 0 ||
      hasReadsToForward(core) ||
      hasMessagesToFlush(core)
    )
  }

  ready(): Ready {
    const core = this.#core
    assert(this.#saving === null, 'the last ready was saved before the next')
    flush(core)
    forwardReads(core)
    if (core.pendingSnapshot !== null) core.setMembership(core.pendingSnapshot.meta.membership)
    const entries = core.log.takeUnsaved()
    const hardState = { term: core.term, vote: core.vote, commit: core.log.commit }
    const voteChanged = core.term !== core.savedTerm || core.vote !== core.savedVote
    // A commit index that covers a membership change is synced before any message is sent or the change is applied. A
    // removed member leaves permanently, so a member that forgot the commit in a crash could wait forever for its vote.
    const hasCommittedChange = core.log.hasMembershipChange(this.#syncedCommit, core.log.commit)
    const mustSync = voteChanged || entries.length > 0 || core.pendingSnapshot !== null || hasCommittedChange
    const ready: Ready = {
      messagesBeforeSave: hasCommittedChange ? none : orSharedEmpty(core.messagesBeforeSave),
      hardState: voteChanged || hardState.commit !== this.#syncedCommit ? hardState : null,
      entries,
      snapshot: core.pendingSnapshot,
      mustSync,
      messagesAfterSave: hasCommittedChange
        ? [...core.messagesBeforeSave, ...core.messagesAfterSave]
        : orSharedEmpty(core.messagesAfterSave),
      committed: core.log.takeCommitted(core.settings.committedBytesMax),
      readStates: orSharedEmpty(core.readStates),
      readsLost: orSharedEmpty(core.readsLost)
    }
    let changes = 0
    for (const entry of ready.committed) if (entry.kind === 'config') changes++
    this.#saving = { hardState, applied: core.log.applied, changes }
    if (mustSync) this.#syncedCommit = hardState.commit
    if (core.messagesBeforeSave.length > 0) core.messagesBeforeSave = []
    if (core.messagesAfterSave.length > 0) core.messagesAfterSave = []
    if (core.readStates.length > 0) core.readStates = []
    if (core.readsLost.length > 0) core.readsLost = []
    core.pendingSnapshot = null
    return ready
  }

  /**
   * Reports that the last `Ready` has been saved. Its committed entries must already be applied, or be applied before
   * anything else.
   */
  saved(): void {
    const core = this.#core
    assert(this.#saving !== null, 'a ready is saved once')
    assert(this.#saving.changes === 0, 'committed changes are applied before the ready is done with', {
      left: this.#saving.changes
    })
    core.appliedIndex = this.#saving.applied
    core.savedTerm = this.#saving.hardState.term
    core.savedVote = this.#saving.hardState.vote
    this.#saving = null
    core.log.markSaved()
    handleOwnVoteSaved(core)
    handleOwnLogSaved(core)
    leaveIfJoint(core)
    compactFullyReplicated(core)
  }

  /**
   * Reports that a snapshot is durable, and drops the entries that it covers, except for a tail for slow followers.
   * `meta` is what `snapshotMeta` returned when the snapshot was taken.
   */
  compact(meta: SnapshotMeta): void {
    compactToSnapshot(this.#core, meta)
  }

  /** Whether a follower is waiting for a snapshot. If so, the application should write one and call `compact`. */
  get needsSnapshot(): boolean {
    return this.#core.needsSnapshot
  }

  /**
   * Returns the metadata for a snapshot of the application's current state, whose last applied entry is `index`. The
   * application may send a newer snapshot than the one that a message specifies.
   */
  snapshotMeta(index = this.#core.log.applied): SnapshotMeta {
    const { log, membership } = this.#core
    const term = log.termAt(index)
    assert(term !== undefined && index <= log.applied, 'a snapshot is of what was applied', {
      index,
      applied: log.applied
    })
    return { index, term, membership }
  }

  /** The last entry that is known to be committed. */
  get lastCommitted(): CommittedPosition {
    return this.#core.lastCommitted
  }

  /** Reports that another member knows this entry to be committed. */
  learnCommitted(position: CommittedPosition): void {
    this.#core.learnCommitted(position)
  }

  /** The membership as of the last applied entry. */
  get membership(): Membership {
    return this.#core.membership
  }

  get isVoter(): boolean {
    return this.#core.isVoter
  }

  get isLeader(): boolean {
    return this.#core.role === 'leader'
  }

  get leader(): string | null {
    return this.#core.leader
  }

  get term(): number {
    return this.#core.term
  }

  /** The size of the entries that a leader has proposed and that are not committed yet. */
  get uncommittedBytes(): number {
    return this.#core.uncommittedBytes
  }

  get lastIndex(): number {
    return this.#core.log.lastIndex
  }

  get commit(): number {
    return this.#core.log.commit
  }

  /**
   * Returns the in-memory entries starting at `from`, limited to `bytesMax`. The first entry is included even if it is
   * larger.
   */
  entries(from: number, bytesMax: number): readonly Entry[] {
    const { log } = this.#core
    return log.slice(Math.max(from, log.base.index + 1), bytesMax)
  }

  /** Returns the election state for an observer, including the terms of up to `entriesMax` of the last entries. */
  electionDetails(entriesMax: number): ElectionDetails {
    return electionDetailsOf(this.#core, entriesMax)
  }

  /** The last quorum check that this member failed as a leader, or null if it has failed none. */
  get lostQuorum(): LostQuorum | null {
    return this.#core.lostQuorum
  }

  status(): RaftStatus {
    return statusOf(this.#core)
  }
}
