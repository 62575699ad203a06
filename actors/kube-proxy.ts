// kube-proxy: decides, for one node, where connections to services go. It touches no byte of them and holds no listener: the
// fabric does, and asks. For real pods, it writes its rules to the kernel.

import {
  type Destination,
  movedText,
  type SocketAddress,
  type SocketsHearer,
  socketsPort,
  strandedText,
  type Transport
} from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, Informer, Recorder, resources } from '../lib/kubernetes/client/index.js'
import type { EndpointSlice, Node, Service } from '../lib/kubernetes/kinds/index.js'
import {
  AnsweredPorts,
  Balancer,
  Decisions,
  type Explanation,
  hasZoneHints,
  healthAnswer,
  healthPortOf,
  isEligible,
  NatWriter,
  type NodeView,
  type ProxyMode,
  pathOf,
  type ReportedListener,
  type Rule,
  reportedListener,
  reportedText,
  ruleName,
  rulesOf,
  type ServiceListener,
  serviceOf,
  statusAnswer,
  statusPorts,
  wantedBy,
  withoutRules
} from '../lib/kubernetes/proxy/index.js'
import { type Actor, type Context, type Flow, type Ref, refuse } from '../lib/runtime/actor/index.js'
import type { FabricProtocol } from './fabric.js'

export interface KubeProxyProtocol extends SocketsHearer {
  /** Where a connection to that listener goes: endpoints in the order in which to try them. */
  endpointsFor(connection: ProxiedConnection): { readonly endpoints: readonly Destination[]; readonly isFewest?: true }
  /** Where connections to a service go, as `wantedBy` names it, and went of late. */
  explain(query: { readonly target: string }): Explanation
  /**
   * Every listener that should exist as this node sees it: those with an endpoint to go to. Where nobody listens on a loopback address, the
   * system itself refuses connections, as upstream's REJECT rule does; others are named, and refused. Fails until Services are known.
   */
  listeners(): readonly ReportedListener[]
  /** Programs of the host find that listener elsewhere: an event of its service says so. */
  servedAt(moved: { readonly listener: ServiceListener; readonly at: SocketAddress }): void
}

export interface ProxiedConnection {
  readonly transport: Transport
  readonly listener: SocketAddress
  readonly client: SocketAddress
  readonly inside: boolean // The client is a pod or a node, and dials no other node.
}

export interface KubeProxyArgs extends NodeView {
  readonly apiservers: readonly ApiRef[]
  readonly fabric: Ref<FabricProtocol>
  /** Its node's address. */
  readonly address: string
  /** How it chooses. Default: `iptables`. */
  readonly mode?: ProxyMode
  /** Present if pods are real. Their connections then follow rules that this actor writes to the kernel. */
  readonly podRange?: string
}

interface KubeProxyState {
  readonly args: KubeProxyArgs
  readonly client: ApiClient
  readonly services: Informer<Service>
  readonly slices: Informer<EndpointSlice>
  readonly node: Informer<Node> // Its own: started once there is a hint for zones.
  readonly byService: Map<string, readonly Rule[]>
  readonly rules: Map<string, Rule> // By name.
  readonly nat: NatWriter | undefined
  readonly balancer: Balancer
  readonly decisions: Decisions
  readonly recorder: Recorder
  readonly answered: AnsweredPorts
  readonly changes: { services: number; endpoints: number }
  readonly dirty: Set<string> // Services, by namespace/name.
  told: string // The listeners the fabric was last told.
}

type ProxyContext = Context<KubeProxyProtocol>

const nodeMs = 1_000 // How long a load balancer's health check waits for the Node.

export const kubeProxy: Actor<KubeProxyProtocol, KubeProxyArgs, KubeProxyState> = {
  name: 'kube-proxy',
  ports: [socketsPort],
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kube-proxy' })
    const byService = (slice: EndpointSlice): readonly string[] => serviceOf(slice)
    const { node, address, podRange, mode = 'iptables' } = args
    const serviceRules = new Map<string, readonly Rule[]>()
    const state: KubeProxyState = {
      args,
      client,
      services: new Informer(ctx, client, { resource: resources.services }),
      slices: new Informer(ctx, client, { resource: resources.endpointSlices, indexers: { service: byService } }),
      node: new Informer(ctx, client, { resource: resources.nodes, fieldSelector: `metadata.name=${args.node}`, metadataOnly: true }),
      byService: serviceRules,
      nat: podRange === undefined ? undefined : new NatWriter(ctx, { node, nodeAddress: address, podRange, mode }, serviceRules),
      rules: new Map(),
      balancer: new Balancer(mode, ctx.random),
      decisions: new Decisions(),
      recorder: new Recorder(ctx, client, { component: 'kube-proxy', host: args.node }),
      answered: new AnsweredPorts(ctx, args.address),
      changes: { services: 0, endpoints: 0 },
      dirty: new Set(),
      told: ''
    }
    const serviceChanged = ({ metadata }: Service): void => {
      state.changes.services++
      state.dirty.add(`${metadata.namespace}/${metadata.name}`)
    }
    const sliceChanged = (slice: EndpointSlice): void => {
      state.changes.endpoints++
      serviceOf(slice).forEach(name => void state.dirty.add(name))
      if (hasZoneHints(slice)) state.node.start()
    }
    const zoneChanged = (): void => {
      for (const slice of state.slices.store.values()) if (hasZoneHints(slice)) sliceChanged(slice)
    }
    state.node.addHandler({
      add: zoneChanged,
      update: (old, node) => void (zoneOf(old) !== zoneOf(node) && zoneChanged())
    })
    state.services.addHandler({ add: serviceChanged, update: (_old, service) => serviceChanged(service), delete: serviceChanged })
    state.slices.addHandler({ add: sliceChanged, update: (_old, slice) => sliceChanged(slice), delete: sliceChanged })
    state.services.start()
    state.slices.start()
    for (const port of ['healthz', 'metrics'] as const) state.answered.set(port, statusPorts[port])
    return state
  },
  on: {
    endpointsFor(ctx, { rules, balancer, decisions }, { transport, listener, client, inside }) {
      const rule = rules.get(ruleName({ ...listener, transport }))
      if (rule === undefined) return { endpoints: [] }
      const choice = balancer.choose(rule, client.address, inside, ctx.clusterMs)
      decisions.note(ctx.clusterMs, client.address, rule, choice)
      return { endpoints: choice.endpoints, ...(choice.isFewest === true ? { isFewest: true } : {}) }
    },
    explain(_ctx, { args, rules, decisions, services }, { target }) {
      const isWanted = wantedBy(target)
      const found = [...rules.values()]
        .filter(isWanted)
        .map(({ name, service, endpoints }) => ({ name, service, endpoints: endpoints.map(({ address, port }) => ({ address, port })) }))
      const latest = decisions.of(({ rule, service }) => isWanted({ name: rule, service }))
      const others = [...services.store.values()].flatMap(object => {
        const service = `${object.metadata.namespace}/${object.metadata.name}`
        const why = isWanted({ name: '', service }) ? withoutRules(object) : undefined
        return why === undefined ? [] : [{ service, why }]
      })
      return { node: args.node, mode: args.mode ?? 'iptables', rules: found, decisions: latest, others }
    },
    listeners: (_ctx, state) =>
      state.services.synced && state.slices.synced ? listenersOf(state) : refuse('not ready', 'services are not known yet'),
    servedAt(_ctx, { rules, services, recorder }, { listener, at }) {
      const service = services.store.get(rules.get(ruleName(listener))?.service ?? '')
      const isStranded = !listener.address.startsWith('127.') && at.address !== listener.address
      const text = isStranded ? strandedText(listener, at) : movedText(`Port ${listener.port}`, listener.port, listener.promised, at)
      if (service !== undefined) recorder.event(service, 'Normal', 'PortMoved', text)
    },
    *heard(ctx, state, { listener, bytes }) {
      const { args, answered, slices } = state
      const owner = answered.ownerOf(listener.port)
      if (owner === undefined || bytes.length === 0) return { bytes: new Uint8Array(0), hangsUp: owner === undefined }
      if (owner === 'healthz' || owner === 'metrics') return yield* ownStatus(ctx, state, owner, pathOf(bytes))
      return healthAnswer(owner, slices.store.byIndex('service', owner), args.node)
    }
  },
  settled(ctx, state) {
    if (state.dirty.size === 0 || !state.services.synced || !state.slices.synced) return
    for (const service of state.dirty) update(state, service)
    state.nat?.update(state.dirty)
    state.dirty.clear()
    tellFabric(ctx, state)
  }
}

const zoneOf = ({ metadata }: Node): string | undefined => metadata.labels?.['topology.kubernetes.io/zone']

function* ownStatus(
  ctx: ProxyContext,
  { args, client, changes }: KubeProxyState,
  port: keyof typeof statusPorts,
  path: string | undefined
): Flow<ReturnType<SocketsHearer['heard']>> {
  // While the API does not answer, the node is taken for what it was: one that gets connections.
  const node =
    path === '/healthz' && port === 'healthz' ? yield* client.get(resources.nodes, { name: args.node }, { timeoutMs: nodeMs }) : undefined
  return statusAnswer(port, path, {
    mode: args.mode ?? 'iptables',
    nowMs: ctx.clusterMs,
    isEligible: node === undefined || !node.ok || isEligible(node.value),
    serviceChanges: changes.services,
    endpointChanges: changes.endpoints
  })
}

function update(state: KubeProxyState, name: string): void {
  const { services, slices, node, byService, rules, balancer, answered, args } = state
  const own = node.store.get(args.node)
  const before = byService.get(name) ?? []
  const service = services.store.get(name)
  const after = service === undefined ? [] : rulesOf(service, slices.store.byIndex('service', name), { ...args, zone: own && zoneOf(own) })
  answered.set(name, service && healthPortOf(service))
  for (const rule of before) rules.delete(rule.name)
  for (const rule of after) rules.set(rule.name, rule)
  for (const { servicePort } of before) if (!after.some(rule => rule.servicePort === servicePort)) balancer.forget(servicePort)
  if (after.length > 0) byService.set(name, after)
  else byService.delete(name)
}

const listenersOf = ({ rules }: KubeProxyState): readonly ReportedListener[] =>
  [...rules.values()].flatMap(rule => {
    const { listener, endpoints, endpointsInside } = rule
    if (endpoints.length + endpointsInside.length > 0) return [reportedListener(rule)]
    return listener.address.startsWith('127.') ? [] : [{ ...listener, isRefused: true }]
  })

function tellFabric(ctx: ProxyContext, state: KubeProxyState): void {
  const listeners = listenersOf(state)
  const told = listeners.map(reportedText).sort().join(' ')
  if (told === state.told) return
  state.told = told
  ctx.tell(state.args.fabric, 'listeners', { listeners })
  ctx.show({ services: state.byService.size, listeners: listeners.length })
}
