// The fabric stands in for the cluster's network. It listens on the addresses that belong to no pod: Service IPs,
// NodePorts, the dashboard's address and, if there are several API servers, the address of the API.
//
// It also plays the nodes' kernels: each kube-proxy writes its rules here, and they stay when it stops. For each new
// connection, the sockets port asks the fabric for endpoints and then copies the bytes itself.
//
// The logic is in lib/kubernetes/fabric, starting with service-router.ts and listener-reconciler.ts.

import {
  type BackendWaiter,
  type Firewall,
  type SocketAddress,
  type SocketsOwner,
  socketsPort
} from '../lib/io/sockets/index.js'
import {
  ApiBalancer,
  exposeRange,
  FabricFacts,
  FabricNodes,
  ListenerReconciler,
  type NodeRuleWrite,
  portTimeoutMs,
  routeToDashboard,
  ServiceRouter,
  type SpreadProtocol,
  spreadCalls
} from '../lib/kubernetes/fabric/index.js'
import { type RouterProtocol, type RouteTable, routerPort } from '../lib/kubernetes/network/index.js'
import type { ProxyDecision, ProxyMode } from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Ref, reject } from '../lib/runtime/actor/index.js'
import type { ApiserverRef } from './apiserver.js'
import type { DashboardProtocol } from './dashboard.js'
import type { ClusterDnsProtocol } from './dns.js'
import type { KubeProxyProtocol } from './kube-proxy.js'
import type { Revisable, SupervisorProtocol } from './supervisor.js'

export interface FabricProtocol extends SocketsOwner, BackendWaiter, SpreadProtocol, Revisable<FabricArgs> {
  /**
   * A kube-proxy writes its node's rules. It is rejected if the node is unknown, or if the first write is not complete.
   */
  writeRules(write: NodeRuleWrite): void
  /** Returns where the rules of the asking kube-proxy recently sent connections to the target. */
  listDecisions(query: { readonly target: string }): readonly ProxyDecision[]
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
  readonly dns?: {
    readonly address: string
    readonly actor: Ref<ClusterDnsProtocol>
    readonly supervisor: Ref<SupervisorProtocol>
  }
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
  readonly listeners: ListenerReconciler
  readonly serviceRouter: ServiceRouter
  readonly apiBalancer: ApiBalancer
}

export const fabric: Actor<FabricProtocol, FabricArgs, FabricState, 'retry'> = {
  name: 'fabric',
  ports: [socketsPort, routerPort],
  init(ctx, args) {
    const nodes = new FabricNodes(ctx, args.proxyMode)
    const facts = new FabricFacts(ctx, () => listeners.status)
    const listeners: ListenerReconciler = new ListenerReconciler({
      ctx,
      nodes,
      fixedAddresses: () => state.args,
      onReconciled: () => facts.publish()
    })
    const serviceRouter = new ServiceRouter(ctx, nodes)
    const state: FabricState = { args, nodes, facts, listeners, serviceRouter, apiBalancer: new ApiBalancer(ctx) }
    nodes.replace(args.nodes)
    if (args.api !== undefined || args.page !== undefined) listeners.startReconcile()
    if (args.exposed !== undefined) ctx.run(exposeRange(ctx, args.exposed, exposure => facts.setExposure(exposure)))
    return state
  },
  on: {
    connection(ctx, { args: { api, page, dns }, apiBalancer, serviceRouter }, connection) {
      const isTo = ({ address, port }: SocketAddress): boolean =>
        port === connection.listener.port && address === connection.listener.address
      if (api !== undefined && (isTo(api.listen) || isTo(api.advertised ?? api.listen)))
        return apiBalancer.route(api.apiservers)
      if (page !== undefined && isTo(page.listen)) return routeToDashboard(ctx, page.dashboard, page.supervisor)
      return serviceRouter.route(connection, dns)
    },
    writeRules(ctx, { nodes, listeners }, write) {
      const rules = nodes.rulesOf(ctx.from)
      if (rules === undefined || !(rules.isWritten || write.isComplete))
        return reject('not found', 'the fabric has no rules of this node')
      if (rules.write(write)) listeners.startReconcile()
      return undefined
    },
    listDecisions: (ctx, { nodes }, { target }) => nodes.rulesOf(ctx.from)?.decisions.list(target) ?? [],
    spreadCalls: (_ctx, { args, nodes }, { rule }) => ({
      spreads: spreadCalls(nodes.all, rule),
      triesOthers: args.proxyMode === 'userspace'
    }),
    backendsListened: (_ctx, { listeners }, { names }) => listeners.handleBackendsListening(names),
    revise(_ctx, state, args) {
      state.args = args
      state.nodes.replace(args.nodes)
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
