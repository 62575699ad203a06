// Keeps the disk reserve filled, and reacts when the disk is full. A follower reports that to its leader. A leader
// transfers its leadership to a member that has space. Both keep trying to refill the reserve.

import { ask, type Flow, machineOf, sleep } from '../../../runtime/actor/index.js'
import type { Raft } from '../../raft/index.js'
import { recordHandOver } from '../consensus/leadership-history.js'
import type { RaftInbox } from '../consensus/raft-inbox.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { Ticker } from '../consensus/ticker.js'
import type { MemberContext, MemberRef } from '../context.js'
import { type DiskReserve, refillRetryMs } from './disk-reserve.js'

interface Dependencies {
  readonly raft: RaftView & Pick<Raft, 'transferLeadership'>
  readonly ticker: Pick<Ticker, 'catchUp'>
  readonly reserve: Pick<DiskReserve, 'isDiskFull' | 'needsRefill' | 'refill'>
  readonly inbox: Pick<RaftInbox, 'retryHeld'>
}

const peerTimeoutMs = 1_000

export class DiskMonitor {
  readonly #deps: Dependencies
  #isRefilling = false

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Whether a refill is running, or the pause after a failed refill has not ended yet. */
  get isRefilling(): boolean {
    return this.#isRefilling
  }

  refillIfDue(ctx: MemberContext): void {
    if (!this.#isRefilling && this.#deps.reserve.needsRefill) ctx.run(this.#refill(ctx))
  }

  *#refill(ctx: MemberContext): Flow<void> {
    const { raft, ticker, reserve, inbox } = this.#deps
    const wasFull = reserve.isDiskFull
    this.#isRefilling = true
    const hasDiskReplied = yield* reserve.refill(ctx)
    if ((wasFull || reserve.isDiskFull) && raft.leader !== null && raft.leader !== ctx.self)
      ctx.tell(raft.leader as MemberRef, 'roomFound', { isFull: reserve.isDiskFull })
    ticker.catchUp(ctx)
    inbox.retryHeld()
    if (reserve.isDiskFull && raft.isLeader) yield* this.#transferLeadership(ctx)
    if (!hasDiskReplied || reserve.isDiskFull) yield* sleep('monotonic', refillRetryMs)
    this.#isRefilling = false
  }

  *#transferLeadership(ctx: MemberContext): Flow<void> {
    const { raft, ticker, reserve } = this.#deps
    for (const voter of raft.membership.voters) {
      if (voter === ctx.self) continue
      const hasSpace = yield* ask(voter as MemberRef, peerTimeoutMs, 'hasRoom')
      if (!hasSpace.ok || !hasSpace.value || !raft.isLeader || !reserve.isDiskFull) continue
      ctx.log('hands over', { to: voter, reason: 'its disk is full' })
      recordHandOver(ctx, voter, {
        reason: 'its disk was full',
        causes: [{ type: 'machineFault', machine: machineOf(ctx.self), action: 'fill-disk' }]
      })
      ticker.catchUp(ctx)
      raft.transferLeadership(voter)
      return
    }
  }
}
