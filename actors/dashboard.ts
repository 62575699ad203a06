// The dashboard actor serves the web UI of a running cluster to browsers on this machine. The fabric listens at the
// dashboard's address, starts this actor when the first browser connects, and forwards connections to it.
//
// The actor reads the store and the trace directly, so it keeps working while the API server or any one store member is
// down. It sends the user's actions to the API servers and the control socket. The logic and its guarantees are in
// lib/tools/dashboard/live.

import { controlPort } from '../lib/io/control/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { resourcesPort } from '../lib/io/resources/index.js'
import type { SocketAddress } from '../lib/io/sockets/index.js'
import { tracePort } from '../lib/io/trace/index.js'
import { discoverStores, StoreClient } from '../lib/kubernetes/apiserver/index.js'
import { ApiClient, type ApiRef } from '../lib/kubernetes/client/index.js'
import { type Actor, ask, type Context, type DeferredReply, type Flow, type Ref } from '../lib/runtime/actor/index.js'
import type { StoreRef } from '../lib/store/storage/index.js'
import { type ApiEndpoint, bodyBytesMax, ClusterRecorder, DashboardServer } from '../lib/tools/dashboard/live/index.js'
import type { ApiserverRef } from './apiserver.js'
import type { SupervisorProtocol } from './supervisor.js'

export interface DashboardProtocol extends HttpOwner {
  /** Returns the address of the HTTP server, as soon as the server is listening. */
  place(): SocketAddress
  /** Registers a single-use ticket. A browser that presents the ticket is redirected to the dashboard. */
  expect(visitor: { readonly ticket: string }): void
}

export interface DashboardArgs {
  /** The secret that authorizes a browser. It is the first segment of the URL path. */
  readonly token: string
  readonly title: string
  readonly controlSocket: string
  /** The name of the resource that has the schemas of the cluster's Kubernetes version. */
  readonly schemas: string
  readonly stores: readonly StoreRef[]
  /** The supervisor to ask for the current store members, if members can be added and removed. */
  readonly supervisor?: string
  readonly apiservers: readonly ApiRef[]
  /** The API server's HTTPS endpoint, which is used for container logs and terminals. */
  readonly api?: ApiEndpoint
}

interface DashboardState {
  readonly recorder: ClusterRecorder
  readonly server: DashboardServer
  listenAddress: SocketAddress | undefined
  /** The `place` requests that arrived before the server was listening. */
  readonly pendingReplies: DeferredReply<SocketAddress>[]
}

const listenTimeoutMs = 5_000
/** A webhook may take 30 s, and its error is worth waiting for. */
const apiTimeoutMs = 35_000
/** The dashboard has to show a fault while it lasts, so it soon gives up a silent member of the store. */
const storeTiming = {
  requestTimeoutBaseMs: 0,
  electionTimeoutMs: 500,
  keepaliveMs: 1_000,
  keepaliveTimeoutMs: 1_000,
  connectTimeoutMs: 1_000
}
const address = '127.0.0.1'

export const dashboard: Actor<DashboardProtocol, DashboardArgs, DashboardState, 'look'> = {
  name: 'dashboard',
  keepsRealTime: true,
  guarded: true,
  ports: [httpPort, resourcesPort, tracePort, controlPort],
  init(ctx, args) {
    const { stores, supervisor, apiservers } = args
    const findStores =
      supervisor === undefined ? undefined : () => discoverStores(supervisor as Ref<SupervisorProtocol>)
    const recorder = new ClusterRecorder(
      ctx,
      new StoreClient(stores, ctx, { find: findStores, timing: storeTiming }),
      apiservers as readonly ApiserverRef[]
    )
    const server = new DashboardServer(
      ctx,
      args,
      recorder,
      new ApiClient(ctx, { apiservers, failsOver: true, fieldManager: 'kabuki-page', timeoutMs: apiTimeoutMs })
    )
    const state: DashboardState = { recorder, server, listenAddress: undefined, pendingReplies: [] }
    recorder.poll()
    ctx.run(listen(ctx, state))
    return state
  },
  on: {
    place(ctx, state) {
      if (state.listenAddress !== undefined) return state.listenAddress
      const reply = ctx.defer()
      state.pendingReplies.push(reply)
      return reply
    },
    expect: (_ctx, { server }, { ticket }) => server.addTicket(ticket),
    httpRequest: (_ctx, { server }, request) => server.handleRequest(request),
    httpClosed: (_ctx, { server }, { id }) => server.handleClosed(id),
    httpStalled: () => undefined // The server already waits for each chunk to be consumed before it sends more.
  },
  timers: {
    look: (_ctx, { recorder }) => recorder.poll()
  }
}

function* listen(ctx: Context<DashboardProtocol, 'look'>, state: DashboardState): Flow<void> {
  const listener = yield* ask(ctx.port(httpPort), listenTimeoutMs, 'listen', {
    address,
    port: 0,
    bodyBytesMax,
    upgrades: true
  })
  if (!listener.ok) return ctx.stop(`cannot listen: ${listener.error.code} ${listener.error.detail}`)
  state.listenAddress = { address, port: listener.value.port }
  for (const reply of state.pendingReplies.splice(0)) ctx.reply(reply, state.listenAddress)
  ctx.show({ ready: true, pages: 0 })
}
