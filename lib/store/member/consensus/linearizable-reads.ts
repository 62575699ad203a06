// Delays each read until this member has applied every write that was acknowledged before the read arrived.
//
// This is the ReadIndex protocol (Raft §8). The leader notes its commit index, and confirms with a round of heartbeats
// that it still leads. The read is served once that index is applied here. All reads of a batch share one round.

import { type DeferredReply, reject } from '../../../runtime/actor/index.js'
import type { Raft, Ready } from '../../raft/index.js'
import type { MemberContext, RequestContext } from '../context.js'
import { notLeaderDetail } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'

interface PendingRead<V = unknown> {
  readonly reply: DeferredReply<V>
  serve(reply: DeferredReply<V>): void
  /** The detail of the rejection if the read cannot be confirmed. If this is undefined, Raft's reason is used. */
  readonly failureDetail: string | undefined
}

interface ConfirmedBatch {
  readonly index: number
  readonly reads: readonly PendingRead[]
}

interface Dependencies {
  readonly raft: Pick<Raft, 'readIndex'>
  readonly stateMachine: StateMachineView
}

const readsMax = 100_000

export class LinearizableReads {
  readonly #deps: Dependencies
  /** The reads that arrived in the current batch of messages. */
  #queued: PendingRead[] = []
  /** The batches that wait for their read index, by batch ID. */
  readonly #confirming = new Map<number, PendingRead[]>()
  /** The batches that wait for their read index to be applied. */
  #confirmed: ConfirmedBatch[] = []
  #lastBatchId = 0
  #hasCaughtUp = false

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /**
   * Whether this incarnation has served a confirmed read, and so has applied all that earlier incarnations had. Until
   * then, serializable reads must be confirmed too. The log does not record how much of it was applied, so they could
   * otherwise go back in time after a restart (etcd #3879).
   */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp
  }

  /**
   * Defers the current request, and calls `serve` once it is safe to read. Rejects the request if no leader confirms
   * it.
   */
  confirm<V>(
    ctx: RequestContext<V>,
    serve: (reply: DeferredReply<V>) => void,
    failureDetail = notLeaderDetail
  ): DeferredReply<V> {
    return this.#enqueue(ctx, { reply: ctx.defer(), serve, failureDetail })
  }

  /** Works like `confirm`, but a rejection carries Raft's own reason. */
  confirmKeyRead<V>(ctx: RequestContext<V>, serve: (reply: DeferredReply<V>) => void): DeferredReply<V> {
    return this.#enqueue(ctx, { reply: ctx.defer(), serve, failureDetail: undefined })
  }

  /** Asks Raft for the index that the queued reads must see. */
  requestReadIndex(ctx: MemberContext): void {
    const reads = this.#queued
    if (reads.length === 0) return
    this.#queued = []
    const batchId = ++this.#lastBatchId
    const request = this.#deps.raft.readIndex(batchId)
    if (request.accepted) this.#confirming.set(batchId, reads)
    else rejectReads(ctx, reads, request.reason)
  }

  /** Records the read indexes that Raft has confirmed, and rejects the reads that it has given up. */
  handleReady(ctx: MemberContext, { readStates, readsLost }: Ready): void {
    for (const { index, contexts } of readStates) {
      for (const batchId of contexts) {
        const reads = this.#takeConfirming(batchId)
        if (reads !== undefined) this.#confirmed.push({ index, reads })
      }
    }
    for (const batchId of readsLost) rejectReads(ctx, this.#takeConfirming(batchId) ?? [], 'no leader')
  }

  /** Serves the reads whose index is applied. */
  serveApplied(): void {
    if (this.#confirmed.length === 0) return
    const { appliedIndex } = this.#deps.stateMachine
    const waiting: ConfirmedBatch[] = []
    for (const batch of this.#confirmed) {
      if (batch.index > appliedIndex) waiting.push(batch)
      else {
        this.#hasCaughtUp = true
        for (const read of batch.reads) read.serve(read.reply)
      }
    }
    this.#confirmed = waiting
  }

  #enqueue<V>(ctx: MemberContext, read: PendingRead<V>): DeferredReply<V> {
    if (this.#queued.length < readsMax) this.#queued.push(read)
    else ctx.reply(read.reply, reject('overloaded', 'too many reads wait'))
    return read.reply
  }

  #takeConfirming(batchId: number): PendingRead[] | undefined {
    const reads = this.#confirming.get(batchId)
    this.#confirming.delete(batchId)
    return reads
  }
}

function rejectReads(ctx: MemberContext, reads: readonly PendingRead[], reason: string): void {
  for (const { reply, failureDetail } of reads) ctx.reply(reply, reject('no leader', failureDetail ?? reason))
}
