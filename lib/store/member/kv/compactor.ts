// Compactor: decides when the leader compacts the history, by its age and by its size.

import type { Replica } from '../member.js'
import { enterUnasked } from './writes.js'

const compactEveryMsDefault = 5 * 60_000
/** Under load history does not wait for the clock: over this many revisions the leader forgets all but the newest. */
const historyRevisionsMax = 60_000
const historyRevisionsKept = 20_000
/** And over so much of values, all but a quarter of it: a few hundred of the largest would fill the thread. */
const historyBytesMaxDefault = 256 << 20
/** With a small quota the history may take an eighth as much, but at least this. */
const historyBytesMin = 16 << 20
/** Beyond this size, the history also ages by the cluster's clock. Half of it stays for clients, which go by real time. */
const agedHistoryBytesMax = 8 << 20

interface CompactorOptions {
  readonly compactEveryMs?: number
  readonly historyBytesMax?: number
}

export class Compactor {
  readonly everyMs: number
  readonly #options: CompactorOptions
  /** The newest revision at the last call of `compactOld`. */
  #oldRevision = 0
  /** What was old at that call, and the term in which this member has proposed to compact it. */
  #due = { revision: 0, term: 0 }
  /** The newest revision at that cluster time. */
  #aging = { revision: 0, clusterMs: 0 }
  /** What `compactExcess` has proposed last. */
  #proposed = 0

  constructor(options: CompactorOptions) {
    this.#options = options
    this.everyMs = options.compactEveryMs ?? compactEveryMsDefault
  }

  /** The member calls this after each `everyMs` of real time. */
  compactOld(replica: Replica): void {
    this.#due = { revision: this.#oldRevision, term: 0 }
    this.#oldRevision = replica.mvcc.revision
    if (replica.raft.isLeader) this.#compactDue(replica)
  }

  /** If the time came during an election, the next leader catches up. Clients count on history to end after two intervals. */
  #compactDue(replica: Replica): void {
    const { revision, term } = this.#due
    if (revision <= replica.mvcc.compactRevision || term === replica.raft.term) return
    this.#due.term = replica.raft.term
    enterUnasked(replica, { type: 'compact', revision })
  }

  /** The member calls this after each batch. */
  compactExcess(replica: Replica, clusterMs: number): void {
    const { mvcc, raft, quota } = replica
    if (!raft.isLeader) return
    this.#compactDue(replica)
    this.#compactAged(replica, clusterMs)
    const known = Math.max(mvcc.compactRevision, this.#proposed)
    let revision = mvcc.revision - known > historyRevisionsMax ? mvcc.revision - historyRevisionsKept : 0
    const bytesMax = this.#options.historyBytesMax ?? Math.min(historyBytesMaxDefault, Math.max(historyBytesMin, quota.bytesMax / 8))
    if (mvcc.keyspace.logBytes > bytesMax && known === mvcc.compactRevision)
      revision = Math.max(revision, Math.min(mvcc.revision, mvcc.keyspace.revisionWithin(bytesMax / 4)))
    if (revision <= known) return
    this.#proposed = revision
    enterUnasked(replica, { type: 'compact', revision })
  }

  /**
   * Five real minutes may hold days of history when the clock is advanced or scaled, and snapshots and the log grow with the history.
   * An interval that was asked for stays one of real time: a test that advances the clock still checks all of its history.
   */
  #compactAged(replica: Replica, clusterMs: number): void {
    const { mvcc } = replica
    const aging = this.#aging
    if (this.#options.compactEveryMs !== undefined || clusterMs - aging.clusterMs < this.everyMs) return
    this.#aging = { revision: mvcc.revision, clusterMs }
    if (mvcc.keyspace.logBytes <= agedHistoryBytesMax) return
    const revision = Math.min(aging.revision, mvcc.keyspace.revisionWithin(agedHistoryBytesMax / 2))
    if (revision > mvcc.compactRevision) enterUnasked(replica, { type: 'compact', revision })
  }
}
