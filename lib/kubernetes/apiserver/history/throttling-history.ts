// Records when flow control begins and stops to reject the requests of a priority level, and whose they mostly are.

import type { Cause } from '../../../runtime/actor/index.js'
import { overloadSubject } from '../../names/index.js'
import type { ServerContext } from '../context/actor-protocol.js'

interface Sender {
  readonly user: string
  count: number
  /** Why it sent its latest request. */
  causes: readonly Cause[]
}

const sendersMax = 64

/** One period in which a priority level rejects requests. */
export class ThrottlingHistory {
  readonly #ctx: Pick<ServerContext, 'recordDecision'>
  readonly #scope: string
  readonly #senders = new Map<string, Sender>()
  #count = 0
  #startId: string | undefined

  constructor(ctx: Pick<ServerContext, 'recordDecision'>, priorityLevel: string) {
    this.#ctx = ctx
    this.#scope = ` at priority level ${priorityLevel}`
  }

  addRejection(user: string, causes: readonly Cause[] = []): void {
    this.#count++
    if (this.#senders.size >= sendersMax && !this.#senders.has(user)) return
    const sender = this.#senders.getOrInsertComputed(user, () => ({ user, count: 0, causes }))
    sender.count++
    sender.causes = causes
  }

  /** Only the first call counts. */
  recordStart(): void {
    if (this.#startId !== undefined) return
    const [largest] = [...this.#senders.values()].sort((a, b) => b.count - a.count)
    if (largest === undefined) return
    const percent = Math.round((100 * largest.count) / this.#count)
    const reason = `it had no free seat, and ${percent}% of the rejected requests came from ${largest.user}`
    const why = { reason, causes: largest.causes }
    this.#startId = this.#ctx.recordDecision(overloadSubject.object, overloadSubject.began + this.#scope, why)
  }

  recordEnd(quietMs: number): void {
    if (this.#startId === undefined) return
    const why = { reason: `it had rejected no request for ${quietMs / 1000} s`, causes: [this.#startId] }
    this.#ctx.recordDecision(overloadSubject.object, overloadSubject.ended + this.#scope, why)
  }
}
