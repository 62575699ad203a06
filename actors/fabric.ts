// Fabric: the wire of the cluster. It holds every address that is not a pod's: service VIPs, NodePorts, the page's, and, with
// several apiservers, the API's.
//
// For each connection it asks the kube-proxy of the client's node where it goes, and the port pipes the bytes. A node
// whose kube-proxy is dead, paused or cut off reaches no service. Clients from outside are answered by any live node.
// The exception is `kube-dns`, which the fabric routes by the rules that it last heard.
//
// Where programs of the host find a listener at another port (lib/io/sockets/host-port.ts), a kube-proxy is told, who knows the
// service and can say so in an event.

import {
  type BackendWaiter,
  type Destination,
  decisionTimeoutMs,
  type Exposure,
  type Firewall,
  type Listener,
  type SocketAddress,
  type SocketsOwner,
  socketsPort
} from '../lib/io/sockets/index.js'
import { prefixOf, type RouterProtocol, type RouteTable, routerPort } from '../lib/kubernetes/network/index.js'
import {
  addressHash,
  DnsRoutes,
  ListenerGate,
  type ReportedListener,
  reportedText,
  ruleName,
  type ServiceListener
} from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Context, type Flow, machineOf, type Ref, type Running, refuse, sleep } from '../lib/runtime/actor/index.js'
import { joinHostPort } from '../lib/runtime/std/index.js'
import type { ApiserverRef } from './apiserver.js'
import type { DashboardProtocol } from './dashboard.js'
import type { ClusterDnsProtocol } from './dns.js'
import type { KubeProxyArgs, KubeProxyProtocol } from './kube-proxy.js'
import type { Revisable, SupervisorProtocol } from './supervisor.js'

export interface FabricProtocol extends SocketsOwner, BackendWaiter, Revisable<FabricArgs> {
  /** Every listener that should exist, as the kube-proxy that tells it sees it. */
  listeners(told: { readonly listeners: readonly ReportedListener[] }): void
  /** From now on: whom network policies keep apart. */
  fence(firewall: Firewall): void
  /** From now on: where requests from outside go, as Ingresses have it. */
  route(table: RouteTable): ReturnType<RouterProtocol['route']>
}

export interface FabricArgs {
  readonly nodes: readonly FabricNode[]
  readonly proxyMode?: KubeProxyArgs['mode']
  /** Absent: the apiserver listens where its clients look for it. */
  readonly api?: { readonly listen: SocketAddress; readonly advertised?: SocketAddress; readonly apiservers: readonly FabricApiserver[] }
  /** The addresses of this machine's nodes and pods, which other machines are to reach. */
  readonly exposed?: string
  /** The built-in DNS server, which the first lookup starts. */
  readonly dns?: { readonly address: string; readonly actor: Ref<ClusterDnsProtocol>; readonly supervisor: Ref<SupervisorProtocol> }
  /** Where browsers look for the page, and who is started to serve it when one comes. */
  readonly page?: {
    readonly listen: SocketAddress
    readonly dashboard: Ref<DashboardProtocol>
    readonly supervisor: Ref<SupervisorProtocol>
  }
}

interface FabricApiserver {
  readonly actor: ApiserverRef
  readonly at: SocketAddress
}

export interface FabricNode {
  readonly proxy: Ref<KubeProxyProtocol>
  readonly prefix: string // What the addresses of the node and its pods begin with: `127.9.2`, `fd00:10:244:2::`.
}

interface FabricState {
  args: FabricArgs
  readonly learning: Map<string, Running> // By kube-proxy, of the nodes that there are.
  readonly told: Map<string, readonly ServiceListener[]> // By kube-proxy.
  readonly gate: ListenerGate
  readonly open: Map<string, ServiceListener> // By name: listening, or about to.
  readonly refused: Map<string, Listener> // By name: whoever dials these is refused.
  readonly moved: Map<string, string> // By name: where the host finds it, if elsewhere.
  readonly failing: Set<string> // Could not be opened, by name.
  readonly silentUntilMs: Map<string, number> // kube-proxies and apiservers that did not answer.
  readonly dnsRoutes: DnsRoutes
  hasDnsStarted: boolean
  exposure: Exposure | undefined
  nextNode: number
  nextApi: number
  updating: boolean
}

type FabricContext = Context<FabricProtocol, 'retry'>
type Connection = Parameters<SocketsOwner['connection']>[0]

const decideMs = 500 // The port itself waits longer: two nodes can be asked.
const listenMs = 5_000
const pageMs = decisionTimeoutMs - 100 // The port waits no longer.
const pageRetryMs = 20
const dnsStartMs = 5_000 // Resolvers wait no longer.
const dnsRetryMs = 20
const retryMs = 1_000
const exposeEveryMs = 500
const relearnMs = 5_000 // What a kube-proxy told may have been lost on the way.
const silentMs = 2_000 // One that did not answer is passed over so long, by clients who may use another.
const silencesMax = 3
const movedShownMax = 20

export const fabric: Actor<FabricProtocol, FabricArgs, FabricState, 'retry'> = {
  name: 'fabric',
  ports: [socketsPort, routerPort],
  init(ctx, args) {
    const state: FabricState = {
      args,
      learning: new Map(),
      told: new Map(),
      gate: new ListenerGate(ctx),
      open: new Map(),
      refused: new Map(),
      moved: new Map(),
      failing: new Set(),
      silentUntilMs: new Map(),
      dnsRoutes: new DnsRoutes(ctx.random, args.proxyMode),
      hasDnsStarted: false,
      exposure: undefined,
      nextNode: 0,
      nextApi: 0,
      updating: false
    }
    followNodes(ctx, state)
    if (args.api !== undefined || args.page !== undefined) ctx.run(keepListening(ctx, state))
    if (args.exposed !== undefined) ctx.run(expose(ctx, state, args.exposed))
    return state
  },
  on: {
    revise(ctx, state, args) {
      state.args = args
      followNodes(ctx, state)
      if (!state.updating) ctx.run(keepListening(ctx, state))
      return {}
    },
    listeners(ctx, state, { listeners }) {
      if (!state.learning.has(ctx.from)) return // Its node was removed, or is asked once it is known.
      state.told.set(ctx.from, listeners)
      state.dnsRoutes.report(ctx.from, listeners)
      if (!state.updating) ctx.run(keepListening(ctx, state))
    },
    *fence(ctx, _state, firewall) {
      const answer = yield* ask(ctx.port(socketsPort), listenMs, 'fence', firewall)
      if (!answer.ok) ctx.log('network policies are not in force', { detail: answer.error.detail })
      return answer.ok ? undefined : refuse(answer.error.code, answer.error.detail)
    },
    backendsListened(ctx, state, { names }) {
      state.gate.admit(names)
      if (!state.updating) ctx.run(keepListening(ctx, state))
    },
    *route(ctx, _state, table) {
      const answer = yield* ask(ctx.port(routerPort), listenMs, 'route', table)
      return answer.ok ? answer.value : refuse(answer.error.code, answer.error.detail)
    },
    connection(ctx, state, connection) {
      const { api, page } = state.args
      if (api !== undefined && [api.listen, api.advertised ?? api.listen].some(at => isSame(connection.listener, at)))
        return toApi(ctx, state, api.apiservers)
      if (page !== undefined && isSame(connection.listener, page.listen)) return toPage(ctx, page)
      return decide(ctx, state, connection)
    }
  },
  timers: {
    retry(ctx, state) {
      if (!state.updating) ctx.run(keepListening(ctx, state))
    }
  }
}

/**
 * The kube-proxy of the node whose address was dialled, or of the client's node; for others any live one, and another
 * if that has no endpoint on its own node (traffic policy Local): 127.0.0.1 stands for a load balancer before all nodes.
 */
function* decide(ctx: FabricContext, state: FabricState, connection: Connection): Flow<ReturnType<SocketsOwner['connection']>> {
  const { nodes } = state.args
  const home = nodeOf(nodes, connection.client.address)
  const entry = nodeOf(nodes, connection.listener.address) ?? home
  // Who dials another node's address comes from outside for that node, as with kube-proxy's rules.
  const inside = home !== undefined && home === entry
  const reporter = entry !== undefined && state.told.has(entry.proxy) ? entry.proxy : undefined
  const servers = state.dnsRoutes.endpointsFor({ ...connection, inside }, reporter, state.args.dns?.address, ctx.clusterMs)
  if (servers !== undefined) return yield* toDns(ctx, state, servers)
  let silences = 0
  const keepsClients = state.open.get(ruleName({ ...connection.listener, transport: connection.transport }))?.keepsClients === true
  const turn = keepsClients ? addressHash(connection.client.address) : state.nextNode++
  // An isolated node has stale endpoints, and a load balancer would not reach it.
  const isIsolated = ({ proxy }: FabricNode): number => Number(connection.isolated?.includes(machineOf(proxy)) === true)
  for (const { proxy } of entry !== undefined ? [entry] : nodesInTurn(ctx, state, turn).sort((a, b) => isIsolated(a) - isIsolated(b))) {
    const answer = yield* ask(proxy, decideMs, 'endpointsFor', { ...connection, inside })
    if (answer.ok && answer.value.endpoints.length > 0) return answer.value
    if (answer.ok) continue
    state.silentUntilMs.set(proxy, ctx.nowMs + silentMs)
    if (++silences === silencesMax) break
  }
  return { endpoints: [] }
}

/** Holds the first lookups until the built-in server listens. */
function* toDns(ctx: FabricContext, state: FabricState, endpoints: readonly Destination[]): Flow<{ endpoints: readonly Destination[] }> {
  const { dns } = state.args
  if (dns === undefined || state.hasDnsStarted || endpoints[0]?.address !== dns.address) return { endpoints }
  ctx.tell(dns.supervisor, 'need', { address: dns.actor })
  for (const untilMs = ctx.nowMs + dnsStartMs; ctx.nowMs < untilMs; yield* sleep('real', dnsRetryMs)) {
    const answer = yield* ask(dns.actor, untilMs - ctx.nowMs, 'isListening')
    if (answer.ok && answer.value) break
  }
  state.hasDnsStarted = true
  return { endpoints }
}

/** The apiservers and the page listen as programs of the host do: the table of addresses does not know them. */
const ownServer = (at: SocketAddress): Destination => ({ ...at, allowsHost: true, isOwn: true })

const isSame = (one: SocketAddress, other: SocketAddress): boolean => one.port === other.port && one.address === other.address

/** As a load balancer with a health check: the socket of an apiserver that is paused or has no power takes a connection and says nothing. */
function* toApi(ctx: FabricContext, state: FabricState, apiservers: readonly FabricApiserver[]): Flow<{ endpoints: Destination[] }> {
  const all = inTurn(apiservers, state.nextApi++)
  const isSilent = ({ actor }: FabricApiserver): boolean => (state.silentUntilMs.get(actor) ?? 0) > ctx.nowMs
  for (const { actor } of all.filter(one => !isSilent(one)).slice(0, Math.min(silencesMax, all.length - 1))) {
    if ((yield* ask(actor, decideMs, 'reach', { revision: 0 })).ok) break
    state.silentUntilMs.set(actor, ctx.nowMs + silentMs)
  }
  return { endpoints: [...all.filter(one => !isSilent(one)), ...all.filter(isSilent)].map(({ at }) => ownServer(at)) }
}

/** It is started by the first who comes, and may be starting again. */
function* toPage(
  ctx: FabricContext,
  { dashboard, supervisor }: NonNullable<FabricArgs['page']>
): Flow<{ endpoints: readonly Destination[] }> {
  ctx.tell(supervisor, 'need', { address: dashboard })
  for (const untilMs = ctx.nowMs + pageMs; ctx.nowMs < untilMs; ) {
    const answer = yield* ask(dashboard, untilMs - ctx.nowMs, 'place')
    if (answer.ok) return { endpoints: [ownServer(answer.value)] }
    yield* sleep('real', pageRetryMs)
  }
  return { endpoints: [] }
}

function nodesInTurn({ nowMs }: FabricContext, { args, silentUntilMs }: FabricState, turn: number): FabricNode[] {
  const answering = args.nodes.filter(({ proxy }) => (silentUntilMs.get(proxy) ?? 0) <= nowMs)
  return inTurn(answering.length > 0 ? answering : args.nodes, turn)
}

/** What the kube-proxy of a removed node wanted is forgotten. */
function followNodes(ctx: FabricContext, state: FabricState): void {
  const { args, learning, told } = state
  const proxies = new Set<string>(args.nodes.map(({ proxy }) => proxy))
  for (const [proxy, running] of learning) {
    if (proxies.has(proxy)) continue
    running.cancel()
    learning.delete(proxy)
    told.delete(proxy)
    state.dnsRoutes.report(proxy, [])
  }
  for (const node of args.nodes) if (!learning.has(node.proxy)) learning.set(node.proxy, ctx.run(learn(ctx, state, node)))
}

/** What that kube-proxy has to say: it may have run before this life of the fabric, or its word was lost. */
function* learn(ctx: FabricContext, state: FabricState, { proxy }: FabricNode): Flow<void> {
  for (;;) {
    const before = state.told.get(proxy)
    const answer = yield* ask(proxy, decideMs, 'listeners')
    if (answer.ok && state.told.get(proxy) === before) {
      state.told.set(proxy, answer.value)
      state.dnsRoutes.report(proxy, answer.value)
      // With hundreds of nodes, some poll is always in progress, so merge the listeners only when a node's list changes.
      if (!state.updating && !isSameList(before, answer.value)) yield* keepListening(ctx, state)
    }
    yield* sleep('real', relearnMs)
  }
}

const isSameList = (before: readonly ServiceListener[] | undefined, now: readonly ServiceListener[]): boolean =>
  before?.length === now.length && before.every((listener, at) => reportedText(listener) === reportedText(now[at] as ServiceListener))

/** Opens what should be and closes what should not, until it is so; what cannot be opened is tried again later. */
function* keepListening(ctx: FabricContext, state: FabricState): Flow<void> {
  state.updating = true
  const tried = new Set<string>()
  try {
    for (;;) {
      const wanted = wantedOf(state)
      refuseThose(ctx, state, wanted)
      const missing = [...wanted].filter(([name]) => !state.open.has(name) && !(tried.has(name) && state.failing.has(name)))
      const surplus = [...state.open.values()].filter(listener => !wanted.has(ruleName(listener)))
      for (const [name, listener] of wanted) if (state.open.has(name)) state.open.set(name, listener)
      for (const name of state.failing) if (!wanted.has(name)) state.failing.delete(name)
      if (missing.length === 0 && surplus.length === 0) break
      for (const listener of surplus) yield* close(ctx, state, listener)
      for (const [name, listener] of missing) {
        tried.add(name)
        yield* listen(ctx, state, listener)
      }
    }
  } finally {
    state.updating = false
  }
  show(ctx, state)
  if (state.failing.size > 0) ctx.timer('retry', 'real', retryMs)
}

/** `moved`: what `kabuki status` says of ports, as `127.9.0.5:8080 at 127.9.0.5:58080, …`. */
function show(ctx: FabricContext, { open, failing, moved, exposure }: FabricState): void {
  const shown = [...moved].slice(0, movedShownMax).map(([name, at]) => `${name} at ${at}`)
  if (moved.size > movedShownMax) shown.push(`${moved.size - movedShownMax} more`)
  ctx.show({
    listeners: open.size,
    failing: failing.size,
    ...(moved.size > 0 && { moved: shown.join(', ') }),
    ...(exposure && { isRouted: exposure.isRouted, unexposed: exposure.failing.join(', ') })
  })
}

/** An administrator may add the route at any time. */
function* expose(ctx: FabricContext, state: FabricState, range: string): Flow<void> {
  for (;;) {
    const answer = yield* ask(ctx.port(socketsPort), listenMs, 'expose', { range })
    if (answer.ok && JSON.stringify(answer.value) !== JSON.stringify(state.exposure)) {
      state.exposure = answer.value
      show(ctx, state)
    }
    yield* sleep('real', exposeEveryMs)
  }
}

/** Takes out of what is wanted where nobody is to listen, and has it refused: to no node has it an endpoint. */
function refuseThose(ctx: FabricContext, { refused, open }: FabricState, wanted: Map<string, ServiceListener>): void {
  for (const [name, listener] of refused) {
    if (wanted.get(name)?.isRefused === true) continue
    refused.delete(name)
    ctx.tell(ctx.port(socketsPort), 'moved', { from: listener, to: null })
  }
  for (const [name, listener] of wanted) {
    if (listener.isRefused !== true) continue
    wanted.delete(name)
    if (open.has(name) || refused.has(name)) continue // What is open is closed first.
    refused.set(name, listener)
    ctx.tell(ctx.port(socketsPort), 'moved', { from: listener, to: 'refused' })
  }
}

function wantedOf({ told, args, gate }: FabricState): Map<string, ServiceListener> {
  const wanted = gate.merge([...told.values()].flat())
  for (const own of [args.api?.listen, args.api?.advertised, args.page?.listen]) {
    if (own === undefined) continue
    const place = own === args.api?.advertised ? { promised: false, mayMove: false } : { promised: true }
    const listener = { ...own, transport: 'TCP', ...place } as const
    wanted.set(ruleName(listener), listener)
  }
  return wanted
}

function* listen(ctx: FabricContext, state: FabricState, listener: ServiceListener): Flow<void> {
  const name = ruleName(listener)
  const answer = yield* ask(ctx.port(socketsPort), listenMs, 'listen', listener)
  if (answer.ok) {
    state.failing.delete(name)
    state.open.set(name, listener)
    const { address, port, moved } = answer.value
    // At a node its host port is found under any address of the node's.
    if (!moved || (port === listener.port && nodeOf(state.args.nodes, listener.address) !== undefined)) return
    state.moved.set(name, joinHostPort(address, port))
    ctx.run(announce(ctx, state, listener, { address, port }))
  } else if (!state.failing.has(name)) {
    state.failing.add(name)
    ctx.log('cannot listen', { ...listener, code: answer.error.code, detail: answer.error.detail })
  }
}

/** By whichever kube-proxy answers first. Of a NodePort, which is at every node, it is told once. */
function* announce(ctx: FabricContext, state: FabricState, listener: ServiceListener, at: SocketAddress): Flow<void> {
  const isOfNode = nodeOf(state.args.nodes, listener.address) !== undefined
  if (listener.promised && isOfNode) return
  for (const { proxy } of nodesInTurn(ctx, state, 0).slice(0, silencesMax)) {
    if ((yield* ask(proxy, decideMs, 'servedAt', { listener, at })).ok) return
  }
}

function* close(ctx: FabricContext, state: FabricState, listener: Listener): Flow<void> {
  state.open.delete(ruleName(listener))
  state.moved.delete(ruleName(listener))
  yield* ask(ctx.port(socketsPort), listenMs, 'closeListener', listener)
}

const nodeOf = (nodes: readonly FabricNode[], address: string): FabricNode | undefined =>
  nodes.find(({ prefix }) => prefix === prefixOf(address))

function inTurn<V>(values: readonly V[], turn: number): V[] {
  const first = values.length === 0 ? 0 : turn % values.length
  return [...values.slice(first), ...values.slice(0, first)]
}
