// Starts the dashboard and the built-in DNS server when their first client connects. The connection is held until the
// server listens.

import { decisionTimeoutMs, type SocketAddress } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import { type ConnectionRoute, toHostDestination } from './connection-route.js'

/** The message `need` makes a supervisor start the child unless it is already running. */
type SupervisorRef = Ref<{ need(child: { readonly address: string }): void }>

/** The message `place` returns the address on which the dashboard listens. */
type DashboardRef = Ref<{ place(): SocketAddress }>

export interface BuiltInDns {
  readonly address: string
  readonly actor: Ref<{ isListening(): boolean }>
  readonly supervisor: SupervisorRef
}

/** The fabric must reply with a route before the socket I/O layer gives up on the connection. */
const dashboardStartTimeoutMs = decisionTimeoutMs - 100
/** DNS resolvers give up after this time. */
const dnsStartTimeoutMs = 5_000
const retryMs = 20

/** Asks for the dashboard's address on every connection, because the dashboard may be restarting. */
export function* routeToDashboard(
  ctx: Context<unknown>,
  dashboard: DashboardRef,
  supervisor: SupervisorRef
): Flow<ConnectionRoute> {
  ctx.tell(supervisor, 'need', { address: dashboard })
  const deadlineMs = ctx.nowMs + dashboardStartTimeoutMs
  while (ctx.nowMs < deadlineMs) {
    const reply = yield* ask(dashboard, deadlineMs - ctx.nowMs, 'place')
    if (reply.ok) return { endpoints: [toHostDestination(reply.value)] }
    yield* sleep('monotonic', retryMs)
  }
  return { endpoints: [] }
}

/** Returns when the server listens, or when the timeout has passed. */
export function* startDnsServer(ctx: Context<unknown>, { actor, supervisor }: BuiltInDns): Flow<void> {
  ctx.tell(supervisor, 'need', { address: actor })
  const deadlineMs = ctx.nowMs + dnsStartTimeoutMs
  while (ctx.nowMs < deadlineMs) {
    const reply = yield* ask(actor, deadlineMs - ctx.nowMs, 'isListening')
    if (reply.ok && reply.value) return
    yield* sleep('monotonic', retryMs)
  }
}
