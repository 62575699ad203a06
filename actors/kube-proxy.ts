// A kube-proxy watches Services and EndpointSlices, and turns them into one node's rules. It writes them to the fabric,
// and for real pods also to the kernel. It takes no part in connections, so its last rules keep working without it.
//
// Its logic is in lib/kubernetes/proxy, starting with service-tracker.ts and rule-sync.ts.

import { type SocketAddress, type SocketDataHandler, socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, type ClientTiming, EventRecorder } from '../lib/kubernetes/client/index.js'
import { type GateConfig, gatesOf } from '../lib/kubernetes/feature-gates/index.js'
import {
  defaultProxyTiming,
  explainRules,
  formatPortMove,
  type ProxyExplanation,
  ProxyHealthServer,
  type ProxyMode,
  type ProxyNodeView,
  type ProxyTiming,
  proxyMetrics,
  RuleSync,
  RuleWriter,
  type ServiceListener,
  ServiceTracker,
  writeNatRules
} from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Ref } from '../lib/runtime/actor/index.js'
import type { FabricProtocol } from './fabric.js'

export interface KubeProxyProtocol extends SocketDataHandler {
  /** Returns a Service's rules and recent routing decisions. The target is a name such as `shop/web`, or an address. */
  explain(query: { readonly target: string }): ProxyExplanation
  /** Writes all rules to the fabric again, which has none for this node. */
  rewriteRules(): void
  /**
   * Reports that a listener has moved to another address of the host. The kube-proxy records an Event for its Service.
   */
  servedAt(moved: { readonly service: string; readonly listener: ServiceListener; readonly at: SocketAddress }): void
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
  readonly gates?: GateConfig
  readonly clientTiming?: Partial<ClientTiming> | undefined
  readonly timing?: Partial<ProxyTiming> | undefined
}

interface KubeProxyState {
  readonly args: KubeProxyArgs
  readonly services: ServiceTracker
  readonly sync: RuleSync
  readonly fabricWriter: RuleWriter
  readonly recorder: EventRecorder
  readonly healthServer: ProxyHealthServer
}

/** Upstream's `clientConnection`. */
const apiRateLimit = { qps: 5, burst: 10 }
const writeTimeoutMs = 5_000
const explainTimeoutMs = 1_500

export const kubeProxy: Actor<KubeProxyProtocol, KubeProxyArgs, KubeProxyState, 'sync'> = {
  name: 'kube-proxy',
  ports: [socketsPort],
  init(ctx, args) {
    const { node, address, podRange, mode = 'iptables' } = args
    const startsFromCache = !gatesOf(args.gates).has('WatchListClient')
    const client = new ApiClient(ctx, {
      apiservers: args.apiservers,
      fieldManager: 'kube-proxy',
      startsFromCache,
      timing: { ...apiRateLimit, ...args.clientTiming }
    })
    const services = new ServiceTracker(ctx, client, args)
    // A write to the kernel takes time by itself.
    const timing = { ...defaultProxyTiming, ...args.timing, ...(podRange !== undefined && { syncDurationMs: 0 }) }
    const sync: RuleSync = new RuleSync(ctx, timing, keys => {
      fabricWriter.update(keys)
      kernelWriter?.update(keys)
      const listeners = sync.applied.values().reduce((sum, { rules }) => sum + rules.length, 0)
      ctx.show({ services: sync.applied.size, listeners })
    })
    const fabricWriter = new RuleWriter(ctx, sync.applied, write =>
      ask(args.fabric, writeTimeoutMs, 'writeRules', { ...write, revision: services.revision })
    )
    const natView = podRange === undefined ? undefined : { node, nodeAddress: address, podRange, mode }
    const kernelWriter = natView && new RuleWriter(ctx, sync.applied, write => writeNatRules(ctx, natView, write))
    const recorder = new EventRecorder(ctx, client, { component: 'kube-proxy', host: node })
    const healthServer = new ProxyHealthServer({ ctx, client, services, node, address, mode })
    services.start()
    healthServer.start()
    return { args, services, sync, fabricWriter, recorder, healthServer }
  },
  on: {
    *explain(_ctx, { args: { node, mode = 'iptables', fabric }, sync, services }, { target }) {
      const { rules, others } = explainRules(target, sync.applied.values(), services.list())
      const reply = yield* ask(fabric, explainTimeoutMs, 'listDecisions', { target })
      return { node, mode, rules, decisions: reply.ok ? reply.value : [], others }
    },
    rewriteRules: (_ctx, { fabricWriter }) => fabricWriter.rewrite(),
    servedAt(_ctx, { services, recorder }, { service: key, listener, at }) {
      const service = services.get(key)
      if (service !== undefined) recorder.event(service, 'Normal', 'PortMoved', formatPortMove(listener, at))
    },
    heard: (_ctx, { healthServer }, { listener, bytes }) => healthServer.respond(listener.port, bytes)
  },
  scrape: ({ services }) => proxyMetrics(services.changeCounts),
  timers: { sync: (_ctx, { sync }) => sync.advance() },
  delays: (_ctx, { sync }) => sync.delays(),
  settled(_ctx, { services, sync, healthServer }) {
    if (!services.hasChanges || !services.isSynced) return
    const changes = services.takeChanges()
    for (const key of changes.keys()) healthServer.updateService(key)
    sync.update(changes)
  }
}
