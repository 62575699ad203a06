// Holds the requests that wait until the watch cache, or one kind in it, has reached a revision.

import type { DeferredReply } from '../../../../runtime/actor/index.js'
import type { CacheRevision, CacheTarget, ServerContext } from '../../context/actor-protocol.js'
import type { WatchCache } from './watch-cache.js'

interface Waiter {
  readonly target: CacheTarget
  readonly reply: DeferredReply<CacheRevision>
  readonly untilMs: number
}

/** No caller waits longer than this. */
const waitMsMax = 30_000

export class RevisionWaiters {
  readonly #ctx: Pick<ServerContext, 'nowMs' | 'reply'>
  readonly #cache: WatchCache
  #waiters: Waiter[] = []

  constructor(ctx: Pick<ServerContext, 'nowMs' | 'reply'>, cache: WatchCache) {
    this.#ctx = ctx
    this.#cache = cache
  }

  add(target: CacheTarget, reply: DeferredReply<CacheRevision>): void {
    const waiter = { target, reply, untilMs: this.#ctx.nowMs + waitMsMax }
    if (!this.#replyIfReached(waiter)) this.#waiters.push(waiter)
  }

  /** Call this after each change of the cache, and from time to time. */
  wake(): void {
    if (this.#waiters.length === 0) return
    const { nowMs } = this.#ctx
    this.#waiters = this.#waiters.filter(waiter => !this.#replyIfReached(waiter) && waiter.untilMs > nowMs)
  }

  #replyIfReached({ target, reply }: Waiter): boolean {
    const revision = this.#revisionOf(target)
    const isReached = revision > 0 && revision >= target.revision
    if (isReached) this.#ctx.reply(reply, { revision })
    return isReached
  }

  #revisionOf({ prefix, isOwn }: CacheTarget): number {
    if (prefix === undefined) return this.#cache.revision
    return isOwn === true ? (this.#cache.cacherOfKey(prefix)?.ownRevision ?? 0) : this.#cache.shardOf(prefix).revision
  }
}
