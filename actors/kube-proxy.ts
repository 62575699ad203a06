// A kube-proxy chooses the endpoints for one node's connections to Services. It does not carry their traffic: the
// fabric owns the listeners, and asks the kube-proxy about each connection. For real pods, the kube-proxy also writes
// its rules to the kernel.
//
// It watches Services and EndpointSlices through the API servers, and reports to the fabric which listeners should
// exist. Its logic is in lib/kubernetes/proxy, starting with service-tracker.ts and rule-table.ts.

import { type SocketAddress, type SocketDataHandler, socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, EventRecorder } from '../lib/kubernetes/client/index.js'
import {
  formatPortMove,
  NatWriter,
  type ProxiedConnection,
  type ProxyExplanation,
  ProxyHealthServer,
  type ProxyMode,
  type ProxyNodeView,
  type ProxyRoute,
  type ReportedListener,
  RuleTable,
  reportedFingerprint,
  type ServiceListener,
  ServiceTracker
} from '../lib/kubernetes/proxy/index.js'
import { type Actor, type Context, type Ref, reject } from '../lib/runtime/actor/index.js'
import type { FabricProtocol } from './fabric.js'

export interface KubeProxyProtocol extends SocketDataHandler {
  /** Returns the endpoints for a new connection, in the order in which to try them. */
  endpointsFor(connection: ProxiedConnection): ProxyRoute
  /** Returns a Service's rules and recent routing decisions. The target is a name such as `shop/web`, or an address. */
  explain(query: { readonly target: string }): ProxyExplanation
  /** Returns all listeners that should exist for this node. It is rejected until the informers have synced. */
  listeners(): readonly ReportedListener[]
  /**
   * Reports that a listener has moved to another address of the host. The kube-proxy records an Event for its Service.
   */
  servedAt(moved: { readonly listener: ServiceListener; readonly at: SocketAddress }): void
}

export interface KubeProxyArgs extends ProxyNodeView {
  readonly apiservers: readonly ApiRef[]
  readonly fabric: Ref<FabricProtocol>
  /** The address of the node. */
  readonly address: string
  /** Determines how endpoints are chosen. The default is `iptables`. */
  readonly mode?: ProxyMode
  /** This is set if pods are real. Their connections then follow rules that this actor writes to the kernel. */
  readonly podRange?: string
}

interface KubeProxyState {
  readonly args: KubeProxyArgs
  readonly services: ServiceTracker
  readonly rules: RuleTable
  readonly nat: NatWriter | undefined
  readonly recorder: EventRecorder
  readonly healthServer: ProxyHealthServer
  /** The listeners that were last reported to the fabric, as text for comparison. */
  lastReport: string
}

export const kubeProxy: Actor<KubeProxyProtocol, KubeProxyArgs, KubeProxyState> = {
  name: 'kube-proxy',
  ports: [socketsPort],
  init(ctx, args) {
    const { node, address, podRange, mode = 'iptables' } = args
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kube-proxy' })
    const services = new ServiceTracker(ctx, client, args)
    const rules = new RuleTable(node, mode, ctx.random)
    const nat = podRange === undefined ? undefined : new NatWriter(ctx, { node, nodeAddress: address, podRange, mode }, rules.byService)
    const recorder = new EventRecorder(ctx, client, { component: 'kube-proxy', host: node })
    const healthServer = new ProxyHealthServer({ ctx, client, services, node, address, mode })
    services.start()
    healthServer.start()
    return { args, services, rules, nat, recorder, healthServer, lastReport: '' }
  },
  on: {
    endpointsFor: (ctx, { rules }, connection) => rules.route(connection, ctx.clusterMs),
    explain: (_ctx, { rules, services }, { target }) => rules.explain(target, services.list()),
    listeners: (_ctx, { rules, services }) =>
      services.isSynced ? rules.listListeners() : reject('not ready', 'services are not known yet'),
    servedAt(_ctx, { rules, services, recorder }, { listener, at }) {
      const service = services.get(rules.find(listener)?.service ?? '')
      if (service !== undefined) recorder.event(service, 'Normal', 'PortMoved', formatPortMove(listener, at))
    },
    heard: (_ctx, { healthServer }, { listener, bytes }) => healthServer.respond(listener.port, bytes)
  },
  // The rules are updated once for each batch of watch events.
  settled(ctx, state) {
    const { services, rules, nat, healthServer } = state
    if (!services.hasChanges || !services.isSynced) return
    const changedKeys = services.takeChanges()
    for (const key of changedKeys) {
      rules.replace(key, services.computeRules(key))
      healthServer.updateService(key)
    }
    nat?.update(changedKeys)
    reportListeners(ctx, state)
  }
}

function reportListeners(ctx: Context<KubeProxyProtocol>, state: KubeProxyState): void {
  const listeners = state.rules.listListeners()
  const report = listeners.map(reportedFingerprint).sort().join(' ')
  if (report === state.lastReport) return
  state.lastReport = report
  ctx.tell(state.args.fabric, 'listeners', { listeners })
  ctx.show({ services: state.rules.byService.size, listeners: listeners.length })
}
