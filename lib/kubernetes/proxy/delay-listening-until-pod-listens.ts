// Keeps the listener of a Service closed until one of its pods is listening, because a client on the host gets
// "connection refused" only if no socket is open.
//
// Once open, a listener stays open for as long as it has endpoints, because reopening it could assign a different host
// port.

import { type AwaitedBackends, socketsPort } from '../../io/sockets/index.js'
import type { Context } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import { ruleName, type ServiceListener } from './service-routing-rules.js'

export class ListenerGate {
  readonly #ctx: Pick<Context<unknown>, 'port' | 'tell'>
  readonly #admitted = new Set<string>()
  #awaited = '[]'

  constructor(ctx: Pick<Context<unknown>, 'port' | 'tell'>) {
    this.#ctx = ctx
  }

  admit(names: readonly string[]): void {
    for (const name of names) this.#admitted.add(name)
    // The sockets port has removed these names from its list, so the next merge must send the list again.
    this.#awaited = ''
  }

  /**
   * Merges what all kube-proxies report, by name. Until a listener is admitted, it is treated like one without
   * endpoints.
   */
  merge(reported: readonly ServiceListener[]): Map<string, ServiceListener> {
    const byName = Map.groupBy(reported, listener => ruleName(listener))
    for (const name of this.#admitted) if (!byName.has(name)) this.#admitted.delete(name)
    const desired = new Map<string, ServiceListener>()
    const awaited: AwaitedBackends[] = []
    for (const [name, all] of byName) {
      const served = all.filter(({ isRefused }) => isRefused !== true)
      const listener = served.at(-1) ?? (all[0] as ServiceListener)
      if (served.length === 0) this.#admitted.delete(name)
      else if (served.some(({ backends }) => backends === undefined)) this.#admitted.add(name)
      else if (!this.#admitted.has(name))
        awaited.push({ name, address: listener.address, backends: backendsOf(served) })
      if (this.#admitted.has(name)) desired.set(name, listener)
      else if (!listener.address.startsWith('127.')) desired.set(name, { ...listener, isRefused: true })
    }
    const text = JSON.stringify(awaited)
    if (text !== this.#awaited) this.#ctx.tell(this.#ctx.port(socketsPort), 'awaitBackends', { awaited })
    this.#awaited = text
    return desired
  }
}

const backendsOf = (listeners: readonly ServiceListener[]): AwaitedBackends['backends'] => [
  ...new Map(
    listeners.flatMap(({ backends = [] }) => backends).map(to => [joinHostPort(to.address, to.port), to])
  ).values()
]
