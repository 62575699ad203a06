// A round-robin load balancer for the API servers. It checks a server's health before it routes a connection there,
// because the socket of a paused or powered-off server still accepts connections but never responds.

import type { SocketAddress } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { type ConnectionRoute, toHostDestination } from './connection-route.js'
import { rotate, UnresponsivePeers } from './round-robin-over-responsive-servers.js'
import { peerFailuresMax, peerTimeoutMs } from './timeouts-and-failure-limits.js'

interface ApiBackend {
  /**
   * The server replies to `reach` once its cache has caught up with the given revision, so revision 0 serves as a
   * health check.
   */
  readonly actor: Ref<{ reach(target: { readonly revision: number }): unknown }>
  readonly at: SocketAddress
}

export class ApiBalancer {
  readonly #ctx: Context<unknown>
  readonly #unresponsive = new UnresponsivePeers()
  #nextOffset = 0

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  /** Returns all servers, with the unresponsive ones last. */
  *route(apiservers: readonly ApiBackend[]): Flow<ConnectionRoute> {
    const servers = rotate(apiservers, this.#nextOffset++)
    const isResponsive = ({ actor }: ApiBackend): boolean => !this.#unresponsive.has(actor, this.#ctx.nowMs)
    const checksMax = Math.min(peerFailuresMax, servers.length - 1)
    for (const { actor } of servers.filter(isResponsive).slice(0, checksMax)) {
      if ((yield* ask(actor, peerTimeoutMs, 'reach', { revision: 0 })).ok) break
      this.#unresponsive.add(actor, this.#ctx.nowMs)
    }
    const ordered = [...servers.filter(isResponsive), ...servers.filter(server => !isResponsive(server))]
    return { endpoints: ordered.map(({ at }) => toHostDestination(at)) }
  }
}
