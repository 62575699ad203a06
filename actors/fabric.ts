// The fabric stands in for the cluster's network. It listens on the addresses that belong to no pod: Service IPs,
// NodePorts, the dashboard's address and, if there are several API servers, the address of the API.
//
// The kube-proxies report which listeners should exist. For each new connection, the sockets port asks the fabric for
// endpoints and then copies the bytes itself. The fabric in turn asks the kube-proxy of the client's node, so a node
// whose kube-proxy is dead, paused or partitioned reaches no Service except `kube-dns`.
//
// The logic is in lib/kubernetes/fabric, starting with service-router.ts and listener-reconciler.ts.

import { type BackendWaiter, type Firewall, type SocketAddress, type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import {
  ApiBalancer,
  exposeRange,
  FabricFacts,
  FabricNodes,
  ListenerReconciler,
  ProxyReports,
  portTimeoutMs,
  routeToDashboard,
  ServiceRouter
} from '../lib/kubernetes/fabric/index.js'
import { type RouterProtocol, type RouteTable, routerPort } from '../lib/kubernetes/network/index.js'
import { DnsRoutes, type ProxyMode, type ReportedListener } from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Ref, reject } from '../lib/runtime/actor/index.js'
import type { ApiserverRef } from './apiserver.js'
import type { DashboardProtocol } from './dashboard.js'
import type { ClusterDnsProtocol } from './dns.js'
import type { KubeProxyProtocol } from './kube-proxy.js'
import type { Revisable, SupervisorProtocol } from './supervisor.js'

export interface FabricProtocol extends SocketsOwner, BackendWaiter, Revisable<FabricArgs> {
  /** A kube-proxy reports all listeners that should exist for its node. This replaces its previous report. */
  listeners(report: { readonly listeners: readonly ReportedListener[] }): void
  /** Replaces the firewall that enforces NetworkPolicies. */
  fence(firewall: Firewall): void
  /** Replaces the Ingress routes for requests from outside the cluster. */
  route(table: RouteTable): ReturnType<RouterProtocol['route']>
}

export interface FabricArgs {
  /** Each node's kube-proxy, and the address prefix of the node and its pods. */
  readonly nodes: readonly { readonly proxy: Ref<KubeProxyProtocol>; readonly prefix: string }[]
  readonly proxyMode?: ProxyMode
  /** The load balancer for the API servers. It is absent if clients connect directly to one API server. */
  readonly api?: {
    readonly listen: SocketAddress
    readonly advertised?: SocketAddress
    readonly apiservers: readonly { readonly actor: ApiserverRef; readonly at: SocketAddress }[]
  }
  /** The address range of this host's nodes and pods, if other hosts must be able to reach them. */
  readonly exposed?: string
  /** The built-in DNS server. The first lookup starts it, unless it is already running. */
  readonly dns?: { readonly address: string; readonly actor: Ref<ClusterDnsProtocol>; readonly supervisor: Ref<SupervisorProtocol> }
  /** The dashboard, which the first connection from a browser starts. */
  readonly page?: {
    readonly listen: SocketAddress
    readonly dashboard: Ref<DashboardProtocol>
    readonly supervisor: Ref<SupervisorProtocol>
  }
}

interface FabricState {
  args: FabricArgs
  readonly nodes: FabricNodes
  readonly facts: FabricFacts
  readonly reports: ProxyReports
  readonly listeners: ListenerReconciler
  readonly serviceRouter: ServiceRouter
  readonly apiBalancer: ApiBalancer
}

export const fabric: Actor<FabricProtocol, FabricArgs, FabricState, 'retry'> = {
  name: 'fabric',
  ports: [socketsPort, routerPort],
  init(ctx, args) {
    const nodes = new FabricNodes(ctx, args.nodes)
    const facts = new FabricFacts(ctx, () => listeners.status)
    const dnsRoutes = new DnsRoutes(ctx.random, args.proxyMode)
    const reports = new ProxyReports(ctx, dnsRoutes, () => listeners.reconcile())
    const listeners: ListenerReconciler = new ListenerReconciler({
      ctx,
      nodes,
      reports,
      fixedAddresses: () => state.args,
      onReconciled: () => facts.publish()
    })
    const serviceRouter = new ServiceRouter({ ctx, nodes, reports, listeners, dnsRoutes })
    const state: FabricState = { args, nodes, facts, reports, listeners, serviceRouter, apiBalancer: new ApiBalancer(ctx) }
    reports.setNodes(args.nodes)
    if (args.api !== undefined || args.page !== undefined) listeners.startReconcile()
    if (args.exposed !== undefined) ctx.run(exposeRange(ctx, args.exposed, exposure => facts.setExposure(exposure)))
    return state
  },
  on: {
    connection(ctx, { args: { api, page, dns }, apiBalancer, serviceRouter }, connection) {
      const isTo = ({ address, port }: SocketAddress): boolean =>
        port === connection.listener.port && address === connection.listener.address
      if (api !== undefined && (isTo(api.listen) || isTo(api.advertised ?? api.listen))) return apiBalancer.route(api.apiservers)
      if (page !== undefined && isTo(page.listen)) return routeToDashboard(ctx, page.dashboard, page.supervisor)
      return serviceRouter.route(connection, dns)
    },
    listeners(ctx, { reports, listeners }, report) {
      if (reports.accept(ctx.from, report.listeners)) listeners.startReconcile()
    },
    backendsListened: (_ctx, { listeners }, { names }) => listeners.handleBackendsListening(names),
    revise(_ctx, state, args) {
      state.args = args
      state.nodes.replace(args.nodes)
      state.reports.setNodes(args.nodes)
      state.listeners.startReconcile()
      return {}
    },
    *fence(ctx, _state, firewall) {
      const reply = yield* ask(ctx.port(socketsPort), portTimeoutMs, 'fence', firewall)
      if (!reply.ok) ctx.log('network policies are not in force', { detail: reply.error.detail })
      return reply.ok ? undefined : reject(reply.error.code, reply.error.detail)
    },
    *route(ctx, { facts }, table) {
      const reply = yield* ask(ctx.port(routerPort), portTimeoutMs, 'route', table)
      if (reply.ok) facts.setIngressMoves(table.address, reply.value.moved)
      return reply.ok ? reply.value : reject(reply.error.code, reply.error.detail)
    }
  },
  timers: { retry: (_ctx, { listeners }) => listeners.startReconcile() }
}
