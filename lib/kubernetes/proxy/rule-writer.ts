// Copies a kube-proxy's rules to the fabric or the kernel, one write at a time. The first write, and the one after a
// failure, replace all of the node's rules. The others carry only the Services that changed.

import { type Context, type Flow, type FlowHandle, type Outcome, sleep } from '../../runtime/actor/index.js'
import type { ServiceRules } from './service-routing-rules.js'

export interface RuleWrite {
  /** The rules of each Service, with its `namespace/name`. */
  readonly services: readonly (readonly [string, ServiceRules])[]
  /** If true, the node has no rules for other Services. */
  readonly isComplete: boolean
}

type Send = (write: RuleWrite) => Flow<Outcome<unknown>>

const retryMs = 1_000
const deleted: ServiceRules = { rules: [], revision: 0 }

export class RuleWriter {
  readonly #ctx: Pick<Context<unknown>, 'run' | 'log'>
  readonly #rules: ReadonlyMap<string, ServiceRules>
  readonly #send: Send
  readonly #changed = new Set<string>()
  #isSynced = false
  #flow: FlowHandle | undefined

  /** `rules` is the kube-proxy's live map. */
  constructor(ctx: Pick<Context<unknown>, 'run' | 'log'>, rules: ReadonlyMap<string, ServiceRules>, send: Send) {
    this.#ctx = ctx
    this.#rules = rules
    this.#send = send
  }

  update(keys: readonly string[]): void {
    for (const key of keys) this.#changed.add(key)
    if (this.#flow?.done !== false) this.#flow = this.#ctx.run(this.#write())
  }

  /** Writes all rules again, unless the kube-proxy has not computed any yet. */
  rewrite(): void {
    if (this.#flow === undefined) return
    this.#flow.cancel()
    this.#isSynced = false
    this.#flow = this.#ctx.run(this.#write())
  }

  *#write(): Flow<void> {
    while (!this.#isSynced || this.#changed.size > 0) {
      const isComplete = !this.#isSynced
      const services = isComplete
        ? [...this.#rules]
        : [...this.#changed].map(key => [key, this.#rules.get(key) ?? deleted] as const)
      this.#changed.clear()
      const reply = yield* this.#send({ services, isComplete })
      this.#isSynced = reply.ok
      if (reply.ok) continue
      this.#ctx.log('cannot write the rules of Services', { detail: reply.error.detail })
      yield* sleep('monotonic', retryMs)
    }
  }
}
