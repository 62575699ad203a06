// The compactor decides when the leader compacts the history, by its age and by its size.

import { compactEveryMsDefault, type MemberConfig } from '../config.js'
import type { Proposals } from '../consensus/proposals.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { StateMachineView } from '../state-machine.js'
import type { Quota } from './quota.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly quota: Pick<Quota, 'bytesMax'>
  readonly proposals: Pick<Proposals, 'enqueueInternal'>
}

/** Above this many revisions, the leader compacts without waiting for the interval. */
const historyRevisionsMax = 60_000
const historyRevisionsRetained = 20_000
/**
 * Above this size, the history is compacted to a quarter of this size. A few hundred large values could otherwise fill
 * the heap.
 */
const historyBytesMaxDefault = 256 << 20
/** With a small quota, the history is limited to an eighth of the quota, but not to less than this. */
const historyBytesMin = 16 << 20
/**
 * Above this size, the history is also compacted by its age on the cluster's clock, which may run faster than real
 * time. Half of this size is retained for clients, which run in real time.
 */
const agedHistoryBytesMax = 8 << 20

export class Compactor {
  readonly #deps: Dependencies
  /** The store's revision at the last call of `compactOld`. */
  #previousRevision = 0
  /** The revision that is due for periodic compaction, and the term in which this member proposed that, if it has. */
  #due = { revision: 0, term: 0 }
  /** The store's revision at the start of the current interval of the cluster's clock. */
  #intervalStart = { revision: 0, clusterMs: 0 }
  /** The last revision that was proposed for compaction because the history was too large. */
  #proposedRevision = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Compacts the history from before the previous call. The `compact` timer calls this on every member. */
  compactOld(): void {
    const { raft, stateMachine } = this.#deps
    this.#due = { revision: this.#previousRevision, term: 0 }
    this.#previousRevision = stateMachine.mvcc.revision
    if (raft.isLeader) this.#compactDue()
  }

  /** Compacts the history if it is over a limit. The member calls this after each batch of messages. */
  compactExcess(clusterMs: number): void {
    const { config, raft, stateMachine, quota, proposals } = this.#deps
    if (!raft.isLeader) return
    this.#compactDue()
    this.#compactByClusterClock(clusterMs)
    const { mvcc } = stateMachine
    const oldest = Math.max(mvcc.compactRevision, this.#proposedRevision)
    let revision = mvcc.revision - oldest > historyRevisionsMax ? mvcc.revision - historyRevisionsRetained : 0
    const bytesMax =
      config.historyBytesMax ?? Math.min(historyBytesMaxDefault, Math.max(historyBytesMin, quota.bytesMax / 8))
    if (mvcc.keyspace.logBytes > bytesMax && oldest === mvcc.compactRevision)
      revision = Math.max(revision, Math.min(mvcc.revision, mvcc.keyspace.revisionWithin(bytesMax / 4)))
    if (revision <= oldest) return
    this.#proposedRevision = revision
    proposals.enqueueInternal({ type: 'compact', revision })
  }

  /**
   * If a compaction became due during an election, the next leader proposes it. Clients rely on the history ending
   * after two intervals.
   */
  #compactDue(): void {
    const { raft, stateMachine, proposals } = this.#deps
    const { revision, term } = this.#due
    if (revision <= stateMachine.mvcc.compactRevision || term === raft.term) return
    this.#due.term = raft.term
    proposals.enqueueInternal({ type: 'compact', revision })
  }

  /**
   * Five real minutes may hold days of history when the clock is advanced or scaled, and snapshots and the log grow
   * with the history. A configured interval only counts real time, so that a test that advances the clock can still
   * check all of its history.
   */
  #compactByClusterClock(clusterMs: number): void {
    const { config, stateMachine, proposals } = this.#deps
    const start = this.#intervalStart
    if (config.compactEveryMs !== undefined || clusterMs - start.clusterMs < compactEveryMsDefault) return
    const { mvcc } = stateMachine
    this.#intervalStart = { revision: mvcc.revision, clusterMs }
    if (mvcc.keyspace.logBytes <= agedHistoryBytesMax) return
    const revision = Math.min(start.revision, mvcc.keyspace.revisionWithin(agedHistoryBytesMax / 2))
    if (revision > mvcc.compactRevision) proposals.enqueueInternal({ type: 'compact', revision })
  }
}
