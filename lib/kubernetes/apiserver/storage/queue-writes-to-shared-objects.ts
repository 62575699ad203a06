// Serializes writes that all update a shared object besides their own, such as a quota. If they ran concurrently, all
// but one would conflict.
//
// The queue only saves retries, because each write is still a compare-and-swap. A write that waits too long therefore
// goes ahead anyway.

import { ask, type DeferredReply, type Flow } from '../../../runtime/actor/index.js'
import type { QueueTicket, ServerContext } from '../context/actor-protocol.js'
import { freshTimeoutMs } from './watch-cache/reflector.js'

const waitMsMax = 5_000

interface Waiter extends QueueTicket {
  /** The reply to send when this waiter reaches the front of the queue. */
  deferredReply?: DeferredReply<void>
}

interface WaitQueue {
  waiters: Waiter[]
  /** The revision that the previous holder wrote. It is infinite if the outcome of that write is unknown. */
  revision: number
}

export class KeyedQueue {
  readonly #ctx: ServerContext
  /** Empty queues are kept, because the next holder needs the last written revision. */
  readonly #queues = new Map<string, WaitQueue>()
  #lastId = 0

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  /**
   * Waits until all earlier holders have finished and the cache contains their writes. The caller must pass the ticket
   * to `release` afterwards. With a `prefix`, only the cache of that resource has to contain them.
   */
  *acquire(name: string, prefix?: string): Flow<QueueTicket> {
    const ticket: Waiter = { id: ++this.#lastId, line: name }
    const queue = this.#queueOf(name)
    queue.waiters.push(ticket)
    let isAcquired = false
    try {
      if (queue.waiters.length > 1) {
        const first = yield* ask(this.#ctx.self, waitMsMax, 'turn', { line: name, id: ticket.id })
        if (!first.ok) queue.waiters = queue.waiters.filter(({ id }) => id >= ticket.id)
      }
      const { revision } = queue
      if (revision === Number.POSITIVE_INFINITY) yield* ask(this.#ctx.self, freshTimeoutMs, 'fresh')
      else if (revision > 0) yield* ask(this.#ctx.self, freshTimeoutMs, 'reach', { revision, prefix })
      queue.revision = 0
      isAcquired = true
    } finally {
      if (!isAcquired) this.release(ticket, queue.revision) // The caller was cancelled while waiting.
    }
    return ticket
  }

  release({ line: name, id }: QueueTicket, revision: number): void {
    const queue = this.#queueOf(name)
    queue.waiters = queue.waiters.filter(candidate => candidate.id !== id)
    queue.revision = Math.max(queue.revision, revision)
    this.#wakeFirst(queue)
  }

  /** Registers a deferred reply, which is sent when the ticket reaches the front of its queue. */
  registerWaiter({ line: name, id }: QueueTicket, deferredReply: DeferredReply<void>): void {
    const queue = this.#queueOf(name)
    const waiter = queue.waiters.find(candidate => candidate.id === id)
    if (waiter === undefined) return this.#ctx.reply(deferredReply, undefined)
    waiter.deferredReply = deferredReply
    this.#wakeFirst(queue)
  }

  #queueOf(name: string): WaitQueue {
    return this.#queues.getOrInsert(name, { waiters: [], revision: 0 })
  }

  #wakeFirst({ waiters: [first] }: WaitQueue): void {
    if (first?.deferredReply === undefined) return
    this.#ctx.reply(first.deferredReply, undefined)
    delete first.deferredReply
  }
}
