// Handles a leader's offer of a snapshot (InstallSnapshot in Raft §7). The offer has no data, so the follower downloads
// the file.
//
// Raft only sees the offer after the file is durable and its checksums are verified, so the log never names a bad file.
// If the download fails, the leader is notified.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Mvcc } from '../../mvcc/index.js'
import type { Message, Raft } from '../../raft/index.js'
import type { MemberConfig } from '../config.js'
import type { Ticker } from '../consensus/ticker.js'
import type { MemberContext, MemberRef, ReadonlyContext } from '../context.js'
import type { StateMachineView } from '../state-machine.js'
import { type DownloadFailure, downloadSnapshot } from './download.js'
import type { SnapshotContent } from './file-format.js'

type SnapshotOffer = Extract<Message, { type: 'snapshot' }>

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: Pick<Raft, 'step'>
  readonly stateMachine: StateMachineView
  readonly ticker: Pick<Ticker, 'catchUp'>
}

const writeRetryMs = 1000

export class SnapshotReceiver {
  readonly #deps: Dependencies
  /** The newest offer. This is only set while a download is running. */
  #latestOffer: SnapshotOffer | undefined
  /** A downloaded snapshot, which Raft may install at the end of the current batch. */
  #received: SnapshotContent | undefined

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /**
   * Only one download runs at a time. It also serves the offers that arrive meanwhile, from the same leader or a new
   * one.
   */
  *receive(ctx: MemberContext, offer: SnapshotOffer): Flow<void> {
    const { config, stateMachine } = this.#deps
    if (offer.snapshot.meta.index <= stateMachine.appliedIndex) return this.#deliver(ctx, offer)
    if (this.#latestOffer !== undefined) {
      if (offer.term >= this.#latestOffer.term) this.#latestOffer = offer
      return
    }
    this.#latestOffer = offer
    const download = yield* downloadSnapshot(ctx, offer.from as MemberRef, offer.snapshot.meta.index, config.clusterId)
    if ('failure' in download) yield* reportFailure(ctx, offer.from as MemberRef, download)
    const latest = this.#latestOffer
    this.#latestOffer = undefined
    if (!('failure' in download)) this.#accept(ctx, download, latest)
    else if (latest !== offer) ctx.tell(latest.from as MemberRef, 'snapshotFailed')
  }

  /** Returns the state of the downloaded snapshot that Raft has decided to install. */
  receivedState(index: number): Mvcc {
    if (this.#received?.header.index !== index) throw new Error('a snapshot is installed that was not received')
    return this.#received.mvcc
  }

  /** Call this after the Raft loop, which has either installed the downloaded snapshot or does not need it. */
  discardReceived(): void {
    this.#received = undefined
  }

  #accept(ctx: MemberContext, content: SnapshotContent, offer: SnapshotOffer): void {
    const { appliedIndex } = this.#deps.stateMachine
    const { index, term, membership } = content.header
    if (index <= appliedIndex) {
      // The log caught up during the download. If the latest offer is still ahead, it names a snapshot that we do not
      // have.
      if (offer.snapshot.meta.index <= appliedIndex) return this.#deliver(ctx, offer)
      return ctx.tell(offer.from as MemberRef, 'snapshotFailed')
    }
    // Committed state is the same in every term, so a snapshot from an earlier leader also serves the latest offer.
    this.#received = content
    this.#deliver(ctx, { ...offer, snapshot: { meta: { index, term, membership } } })
  }

  #deliver(ctx: ReadonlyContext, offer: SnapshotOffer): void {
    this.#deps.ticker.catchUp(ctx)
    this.#deps.raft.step(offer)
  }
}

function* reportFailure(ctx: MemberContext, leader: MemberRef, download: DownloadFailure): Flow<void> {
  ctx.log('snapshot not received', { from: leader, ...download })
  if (download.failure === 'damaged') ctx.tell(leader, 'snapshotDamaged', { index: download.index })
  if (download.failure === 'not written') yield* sleep('monotonic', writeRetryMs)
  ctx.tell(leader, 'snapshotFailed')
}
