// The apiserver actor serves the Kubernetes API: over HTTPS to external clients, and by message to other components.
// All persistent state is in the store, so any number of API servers can serve one cluster.
//
// An acknowledged write is in the store. A read without a resource version sees every write that was acknowledged
// before it. A watch delivers each change once, in order.
//
// The logic is in lib/kubernetes/apiserver. Start with server.ts. The protocol is in context/actor-protocol.ts.

import { namedFilesPort } from '../lib/io/config-and-log-files/index.js'
import { controlPort } from '../lib/io/control/index.js'
import { cryptoPort } from '../lib/io/crypto/index.js'
import { httpPort } from '../lib/io/http/index.js'
import { localGrpcPort } from '../lib/io/local-grpc/index.js'
import { processPort } from '../lib/io/process/index.js'
import { resourcesPort } from '../lib/io/resources/index.js'
import { socketsPort } from '../lib/io/sockets/index.js'
import {
  type ApiFaults,
  ApiServer,
  type ApiServerStartupOptions,
  discoverStores,
  runApiServerStartup,
  type ServerOptions,
  type ServerProtocol,
  type ServerTimer,
  type ServiceRanges,
  serverMetrics
} from '../lib/kubernetes/apiserver/index.js'
import { type GateConfig, gatesOf } from '../lib/kubernetes/feature-gates/index.js'
import { kindsForGates } from '../lib/kubernetes/kinds/index.js'
import { type Actor, type FlowHandle, machineOf, type Ref, reject } from '../lib/runtime/actor/index.js'
import type { SupervisorProtocol } from './supervisor.js'

export type ApiserverRef = Ref<ServerProtocol>

export interface ApiserverArgs
  extends ApiServerStartupOptions,
    Omit<ServerOptions, 'kinds' | 'gates' | 'findStores' | 'ranges' | 'clientCaPem'> {
  /** The supervisor to ask for the current store members, if members can be added and removed. */
  readonly supervisor?: string
  readonly ranges?: ServiceRanges
  /** The feature gates. By default, the same gates are enabled as upstream. */
  readonly gates?: GateConfig
  /** The fault rules that are active when this incarnation starts. The supervisor sets this. */
  readonly faults?: ApiFaults
  /** The number of this restart, which the supervisor sets. */
  readonly restarts?: number
  /** After a restart, the server loads its cache only after this time. */
  readonly warmUpMs?: number
}

interface ApiserverState {
  readonly server: ApiServer
  readonly startup: FlowHandle
}

const rangesDefault: ServiceRanges = { serviceCidrs: ['10.96.0.0/16'], nodePortFirst: 30000, nodePortLast: 32767 }
const expireEveryMs = 60_000

export const apiserver: Actor<ServerProtocol, ApiserverArgs, ApiserverState, ServerTimer> = {
  name: 'apiserver',
  guarded: true,
  mailboxMax: 65_536,
  backgroundTimers: ['borrowing', 'failures', 'overload'],
  ports: [httpPort, processPort, resourcesPort, socketsPort, cryptoPort, namedFilesPort, localGrpcPort, controlPort],
  init(ctx, args) {
    // By default, tokens are signed with the key of the serving certificate.
    const { supervisor, ranges = rangesDefault, signingKeyPem = args.listen?.tls?.keyPem } = args
    const findStores =
      supervisor === undefined ? undefined : () => discoverStores(supervisor as Ref<SupervisorProtocol>)
    const clientCaPem = args.listen?.tls?.clientCaPem
    const gates = gatesOf(args.gates)
    const server = new ApiServer(ctx, {
      ...args,
      kinds: kindsForGates(gates),
      gates,
      findStores,
      ranges,
      signingKeyPem,
      clientCaPem
    })
    server.start(args.restarts === undefined ? 0 : args.warmUpMs)
    if (args.faults !== undefined) server.setFaults(args.faults)
    ctx.timer('expiry', 'cluster', expireEveryMs)
    return { server, startup: ctx.run(runApiServerStartup(ctx, server, args)) }
  },
  on: {
    // API requests, from other actors and from the http port.
    request: (ctx, { server }, request) => server.request(ctx.from, request, ctx.leftMs),
    watch: (ctx, { server }, request) => server.watch(ctx, ctx.from, request),
    httpRequest: (_ctx, { server }, request) => server.httpRequest(request),
    httpClosed: (_ctx, { server }, { id }) => server.cancelHttpRequest(id),
    httpStalled: (_ctx, { server }, { id }) => server.httpStalled(id),

    // The server's flows send these messages to their own actor, to wait for the watch cache, a queue or another flow.
    fresh(ctx, { server }, read) {
      const reply = ctx.defer()
      server.reflector.readRevision({ reply, prefix: read?.prefix, awaitsCache: true })
      return reply
    },
    storeRevision(ctx, { server }, { prefix }) {
      const reply = ctx.defer()
      server.reflector.readRevision({ reply, prefix, awaitsCache: false })
      return reply
    },
    reach(ctx, { server }, target) {
      const reply = ctx.defer()
      server.reflector.waiters.add(target, reply)
      return reply
    },
    seat(ctx, { server }, { id }) {
      const reply = ctx.defer()
      server.components.flowControl.registerWaiter(id, reply)
      return reply
    },
    slice(ctx, { server }, { id, flow }) {
      const reply = ctx.defer()
      server.components.flowControl.slices.registerWaiter(id, flow, reply)
      return reply
    },
    turn(ctx, { server }, ticket) {
      const reply = ctx.defer()
      server.components.keyedQueue.registerWaiter(ticket, reply)
      return reply
    },
    join: (ctx, { server }, id) => server.components.joins.join(id, () => ctx.defer()),

    cpuUsed: (ctx, { server }, { cores }) => server.components.work?.cpu.handleReport(ctx.from, cores),

    // Control and inspection, by the supervisor, the main thread and the dashboard.
    *revise(_ctx, { server }, { nameServer, hasNodes = true }) {
      return (yield* server.bootstrapForNodes({ nameServer, hasNodes })) ? {} : reject('unavailable', 'it is starting')
    },
    leave: (_ctx, { server }) => server.releaseLease(),
    sigterm(ctx, { server, startup }) {
      const { shutdown } = server.components
      startup.cancel()
      if (!shutdown.hasBegun) ctx.run(shutdown.run(() => server.dropWatches()))
    },
    withdraw: (_ctx, { server }) => server.withdraw(),
    watches: (_ctx, { server }) => ({
      revision: server.broadcast.sender.sentRevision ?? server.components.storage.cache.revision,
      watches: server.broadcast.watchRequests()
    }),
    *open(_ctx, { server: { recorder } }) {
      return { requests: recorder === undefined ? [] : yield* recorder.listOpenRequests() }
    },
    *setFaults(_ctx, { server }, { faults }) {
      server.setFaults(faults)
      yield* server.awaitWatchFaults()
      return {}
    },
    reveal: (ctx, { server }, values) =>
      machineOf(ctx.from) === 'root'
        ? server.components.storage.transformer.decryptHistorical(values)
        : reject('forbidden', 'only the root machine may ask')
  },
  settled(_ctx, { server }) {
    server.reflector.endBatch()
    server.components.flowControl.slices.endBatch()
    server.recorder?.send()
  },
  scrape: ({ server }) => serverMetrics(server.components.monitoring),
  timers: {
    bookmarks: (_ctx, { server }) => server.sendBookmarks(),
    borrowing: (_ctx, { server }) => server.components.flowControl.borrowPeriodically(),
    overload: (_ctx, { server }) => server.components.work?.overload.publish(),
    failures: (_ctx, { server }) => server.components.failingRequests.publish(),
    expiry(ctx, { server }) {
      ctx.timer('expiry', 'cluster', expireEveryMs)
      ctx.run(server.components.expiry.expire())
    }
  }
}
