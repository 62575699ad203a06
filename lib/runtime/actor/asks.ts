// Tracks the requests that an actor has sent and that have no reply yet. Each is stored by ID, with its deadline and
// the flow that waits for it.

import type { Failure, Outcome, Step } from './contract.js'
import type { Effect, Envelope } from './envelope.js'
import type { Consumer, Inflows } from './inflows.js'
import type { Run, Wait, Waits } from './waits.js'

export class Asks {
  /** The ID of the most recent request. IDs increase within one incarnation of the actor. */
  idLast = 0
  readonly #asker: Consumer
  readonly #waits: Waits
  readonly #inflows: Inflows
  readonly #waiting = new Map<number, Wait>()

  constructor(asker: Consumer, waits: Waits, inflows: Inflows) {
    this.#asker = asker
    this.#waits = waits
    this.#inflows = inflows
  }

  get size(): number {
    return this.#waiting.size
  }

  send(run: Run, { step: kind, to, type, timeoutMs }: Step & { step: 'ask' | 'open' }, window: number, body: unknown): void {
    const { address: from, life, effects } = this.#asker
    const id = ++this.idLast
    const wait = this.#waits.arm(kind, 'real', timeoutMs, run, id, to, '', window)
    run.wait = wait
    this.#waiting.set(id, wait)
    effects.push({ kind, from, to, life, id, type, body, count: timeoutMs, stamp: 0 })
  }

  resume(id: number, outcome: Outcome<unknown>): void {
    const wait = this.#waiting.get(id)
    if (wait === undefined) return // The reply is late or a duplicate.
    this.#waiting.delete(id)
    this.#waits.disarm(wait)
    this.#asker.resume(wait.run as Run, outcome)
  }

  failed(id: number, error: Failure): void {
    if (!this.#inflows.failed(id, error)) this.resume(id, { ok: false, error })
  }

  /** Handles the notification that the callee has accepted a request to open a stream. */
  opened({ id, from }: Envelope): void {
    const wait = this.#waiting.get(id)
    if (wait !== undefined) this.resume(id, { ok: true, value: this.#inflows.opened(id, wait.to, wait.window) })
    // The callee accepted the stream after we stopped waiting, so close it.
    else if (!this.#inflows.has(id)) this.#asker.effects.push(this.#asker.cancelOf(from, id))
  }

  timedOut({ id, to }: Wait): void {
    this.#asker.effects.push(this.#asker.cancelOf(to, id))
    this.resume(id, { ok: false, error: { code: 'timeout', definite: false, detail: `no answer from ${to} in time` } })
  }

  /** Fails the pending requests to an address that has become unreachable, if their ID is at most `idLast`. */
  lost(address: string, idLast: number, error: Failure): void {
    for (const wait of [...this.#waiting.values()]) {
      if (wait.to === address && wait.id <= idLast) this.resume(wait.id, { ok: false, error })
    }
  }

  /** Cancels a request because its flow has stopped waiting for the reply. */
  giveUp({ id, to }: Wait): void {
    if (this.#waiting.delete(id)) this.#asker.effects.push(this.#asker.cancelOf(to, id))
  }

  epitaph(out: Effect[]): void {
    for (const { to, id } of this.#waiting.values()) out.push(this.#asker.cancelOf(to, id))
  }
}
