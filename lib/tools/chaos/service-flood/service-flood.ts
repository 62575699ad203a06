// Runs one flood of a Service, in steps. Each step reads where the nodes' rules send calls, tells the shims how many
// their pods now get, and counts the calls since the last step by what the shims reply.
//
// Its messages and its work depend on the number of nodes and endpoints, and not on the rate. After the flood's end,
// its open calls still finish, but none is retried.

import type { CallOffer, FloodTarget, OfferedCalls, OfferReply } from '../../../containers/cpu/index.js'
import { shimAddress } from '../../../containers/runtime/index.js'
import type { CallSpread, SpreadProtocol } from '../../../kubernetes/fabric/index.js'
import {
  countUntil,
  type FloodPlan,
  FloodStart,
  rateAt,
  type ServiceFloodSpec
} from '../../../kubernetes/flood/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import {
  ask,
  type Context,
  type Flow,
  type FlowHandle,
  outside,
  type ParallelFlows,
  type Ref,
  sleep
} from '../../../runtime/actor/index.js'
import { containersNeededFor, listeningPortsOf } from '../probe/index.js'
import { arrivingShareOf, type Destination, type Division, divideCalls } from './destinations.js'
import { type Batch, callsIn, Ledger } from './ledger.js'
import { Links } from './links.js'
import { type Arrivals, type EndpointState, OpenCalls } from './open-calls.js'
import { ServiceWatch } from './service-watch.js'

interface Endpoint {
  destination: Destination
  readonly open: OpenCalls
  /** A pod is `elsewhere` if this process does not run its node. */
  reply: OfferReply | 'silent' | 'elsewhere'
}

const fabric = 'root/fabric' as Ref<SpreadProtocol>
const stepMs = 250
const replyTimeoutMs = 1_000
/** The pods keep their load through a step that waits for two replies in vain. */
const offerLifetimeMs = 3_000
const listTimeoutMs = 10_000
const listPollMs = 5
const noArrivals: Arrivals = { shares: new Map(), lostShare: 0 }

export class ServiceFlood {
  readonly start = new FloodStart()
  hasEnded = false
  readonly #ctx: Context<unknown>
  readonly #spec: ServiceFloodSpec
  readonly #joins: ParallelFlows
  readonly #flow: FlowHandle
  readonly #ledger: Ledger
  readonly #service: ServiceWatch
  readonly #endpoints = new Map<string, Endpoint>()
  /** The calls that a rule has dropped. */
  readonly #dropped: OpenCalls
  /** The nodes that have had rules. */
  readonly #ownNodes = new Set<string>()
  #links!: Links
  #stoppedNodes!: ReadonlySet<string>
  #silentNodes!: ReadonlySet<string>
  #endedAtMs = Number.POSITIVE_INFINITY
  /** The fraction of a call that was due but has not been sent. */
  #unsentCalls = 0
  #retriesPerSecond = 0

  constructor(ctx: Context<unknown>, spec: ServiceFloodSpec, plan: FloodPlan, joins: ParallelFlows) {
    this.#ctx = ctx
    this.#spec = spec
    this.#joins = joins
    this.#ledger = new Ledger(spec, `${spec.service.name}.${spec.service.namespace}`)
    this.#service = new ServiceWatch(ctx, spec)
    this.#dropped = new OpenCalls(this.#ledger, spec.timeoutMs)
    this.follow(plan)
    this.#flow = ctx.run(this.#run())
  }

  get tally(): Ledger['tally'] {
    return this.#ledger.tally
  }

  get meter(): Ledger['meter'] {
    return this.#ledger.meter
  }

  follow({ stoppedNodes, network }: FloodPlan): void {
    this.#links = new Links(network, this.#spec.timeoutMs)
    this.#stoppedNodes = new Set(stoppedNodes)
    this.#silentNodes = new Set(network?.silentNodes)
  }

  end(): void {
    this.hasEnded = true
    this.#endedAtMs = Math.min(this.#endedAtMs, this.#ctx.nowMs)
    this.#ledger.giveUp()
    this.start.report(undefined)
  }

  /** Forgets the open calls, so that another flood can have this one's ID. */
  discard(): void {
    this.#flow.cancel()
    this.#service.stop()
  }

  *#run(): Flow<void> {
    const problem = yield* this.#prepare()
    this.start.report(problem)
    const startMs = this.#ctx.nowMs
    // A random phase keeps the steps from always missing, or always hitting, a short outage.
    let waitMs = stepMs * (1 - this.#ctx.random() / 2)
    for (let fromMs = startMs; problem === undefined && !this.#isOver(fromMs); waitMs = stepMs) {
      yield* sleep('monotonic', Math.max(0, fromMs + waitMs - this.#ctx.nowMs))
      const nowMs = this.#ctx.nowMs
      yield* this.#step(startMs, fromMs, nowMs)
      fromMs = nowMs
    }
    this.#ledger.giveUp()
    this.#service.stop()
  }

  #isOver(countedUntilMs: number): boolean {
    return countedUntilMs >= this.#endedAtMs && this.#endpoints.size === 0 && this.#dropped.isEmpty
  }

  /** Returns why the flood cannot start, or else gives the pods their first load. */
  *#prepare(): Flow<string | undefined> {
    for (let waitedMs = 0; !this.#service.isSynced; waitedMs += listPollMs) {
      if (this.hasEnded || waitedMs > listTimeoutMs)
        return 'the flood cannot look up its Service: the API does not respond'
      yield* sleep('monotonic', listPollMs)
    }
    const problem = this.#service.findProblem()
    if (problem !== undefined) return problem
    yield* this.#load(0, 0)
    const endpoints = [...this.#endpoints.values()]
    const obstacle = endpoints.map(describeObstacle).find(text => text !== undefined)
    if (obstacle !== undefined) return `${obstacle}, and a flood makes no real calls: use a load generator`
    const [first] = endpoints
    if (first === undefined || endpoints.some(({ reply }) => reply !== 'other port')) {
      yield* this.#load(this.hasEnded ? 0 : this.#spec.load.rate, 0)
      return undefined
    }
    const { pod, port } = first.destination
    return `nothing shows that pod/${pod.metadata.name} listens on port ${port}: correct the Service's targetPort, or declare that containerPort`
  }

  *#step(startMs: number, fromMs: number, nowMs: number): Flow<void> {
    const { load } = this.#spec
    const { division, senders } = yield* this.#load(this.hasEnded ? 0 : rateAt(load, nowMs - startMs), nowMs - fromMs)
    const dueBy = (atMs: number): number => countUntil(load, Math.max(0, Math.min(atMs, this.#endedAtMs) - startMs))
    const dueCalls = this.#unsentCalls + senders * (dueBy(nowMs) - dueBy(fromMs))
    const newCalls = Math.floor(dueCalls)
    this.#unsentCalls = dueCalls - newCalls
    const batch = this.#count(this.#ledger.send(newCalls, nowMs), division, fromMs, nowMs)
    this.#retriesPerSecond = (1000 * (callsIn(batch) - newCalls)) / (nowMs - fromMs)
    if (this.hasEnded) this.#ledger.giveUp()
    else this.#ledger.scheduleRetries(nowMs)
  }

  /** Gives each endpoint its share of the calls, if each sender has this rate. */
  *#load(rate: number, sinceMs: number): Flow<{ readonly division: Division; readonly senders: number }> {
    const { spreads, triesOthers } = yield* this.#readRules()
    const podAt = (address: string): Pod | undefined => this.#service.podAt(address)
    const division = divideCalls(spreads, this.#links, podAt)
    if (triesOthers) this.#passOverRefusals(division)
    for (const [key, endpoint] of this.#endpoints)
      if (!division.destinations.has(key))
        endpoint.destination = { ...endpoint.destination, shares: new Map(), lostShare: 0 }
    for (const [key, destination] of division.destinations) {
      const create = (): Endpoint => ({
        destination,
        open: new OpenCalls(this.#ledger, this.#spec.timeoutMs),
        reply: 'silent'
      })
      this.#endpoints.getOrInsertComputed(key, create).destination = destination
    }
    const senders = this.#spec.nodes === undefined ? 1 : spreads.reduce((sum, { nodes }) => sum + nodes.length, 0)
    const totalRate = this.hasEnded ? 0 : rate * senders + this.#retriesPerSecond
    const byNode = Map.groupBy(this.#endpoints.values(), ({ destination }) => destination.pod.spec.nodeName ?? '')
    const { id: flood, timeoutMs } = this.#spec
    const terms = { flood, sinceMs, forMs: offerLifetimeMs, timeoutMs, losses: this.#service.losses }
    yield* this.#joins.all([...byNode].map(([node, endpoints]) => this.#offer(node, endpoints, totalRate, terms)))
    return { division, senders }
  }

  /** Without `nodes`, the calls come through all nodes that a load balancer would use. */
  *#readRules(): Flow<{ readonly spreads: readonly CallSpread[]; readonly triesOthers: boolean }> {
    const reply = yield* ask(fabric, replyTimeoutMs, 'spreadCalls', { rule: this.#service.rule })
    const { spreads: written = [], triesOthers = false } = reply.ok ? reply.value : {}
    for (const { nodes } of written) for (const node of nodes) this.#ownNodes.add(node)
    const clients = this.#spec.nodes && new Set(this.#spec.nodes)
    const sends = (node: string): boolean =>
      !this.#stoppedNodes.has(node) && (clients?.has(node) ?? !this.#links.isIsolated(node))
    const spreads = written.length > 0 ? written : this.#service.spreadFrom(this.#spec.nodes ?? [outside])
    return { spreads: spreads.map(spread => ({ ...spread, nodes: spread.nodes.filter(sends) })), triesOthers }
  }

  /** A proxy in user space passes the calls that an endpoint refuses on to the others. */
  #passOverRefusals(division: Division): void {
    const { refusing = [], others = [] } = Object.groupBy(division.destinations, ([key]) =>
      isRefusal(this.#endpoints.get(key)?.reply) ? 'refusing' : 'others'
    )
    if (others.length === 0) return
    const freedShare = refusing.reduce((sum, [, each]) => sum + arrivingShareOf(each), division.refusedShare)
    division.refusedShare = 0
    for (const [, { shares }] of refusing) shares.clear()
    for (const [, { shares }] of others) shares.set(0, (shares.get(0) ?? 0) + freedShare / others.length)
  }

  *#offer(node: string, endpoints: readonly Endpoint[], rate: number, terms: Omit<CallOffer, 'calls'>): Flow<void> {
    const calls = endpoints.map(endpoint => offeredCallsOf(endpoint, rate))
    const replies = yield* this.#askShim(node, { ...terms, calls })
    for (const [index, endpoint] of endpoints.entries())
      endpoint.reply = typeof replies === 'string' ? replies : (replies[index] as OfferReply)
  }

  *#askShim(node: string, offer: CallOffer): Flow<readonly OfferReply[] | 'silent' | 'refused' | 'elsewhere'> {
    if (this.#silentNodes.has(node)) return 'silent'
    if (this.#stoppedNodes.has(node)) return 'refused'
    const reply = yield* ask(shimAddress<FloodTarget>(node), replyTimeoutMs, 'offerCalls', offer)
    if (reply.ok) return reply.value
    if (reply.error.code === 'timeout') return 'silent'
    return this.#ownNodes.size === 0 || this.#ownNodes.has(node) ? 'refused' : 'elsewhere'
  }

  /** Returns the batch together with the retries that followed at once. */
  #count(sent: Batch, division: Division, fromMs: number, nowMs: number): Batch {
    const refusing = this.#endpoints.values().filter(({ reply }) => isRefusal(reply))
    const refusedShare = refusing.reduce((sum, each) => sum + arrivingShareOf(each.destination), division.refusedShare)
    const batch = this.#ledger.refuse(sent, refusedShare)
    const step = { fromMs, nowMs, batch }
    this.#dropped.advance(step, 'silent', { ...noArrivals, lostShare: division.droppedShare })
    for (const [key, endpoint] of this.#endpoints) {
      const { destination, open, reply } = endpoint
      const obstacle = describeObstacle(endpoint)
      if (obstacle !== undefined) this.#ledger.skip(batch, arrivingShareOf(destination), `the model: ${obstacle}`)
      open.advance(step, stateOf(reply), destination)
      if (open.isEmpty && (this.hasEnded || !division.destinations.has(key))) this.#endpoints.delete(key)
    }
    return batch
  }
}

const isRefusal = (reply: Endpoint['reply'] | undefined): boolean => reply === 'refused' || reply === 'other port'

const stateOf = (reply: Endpoint['reply']): EndpointState =>
  typeof reply === 'string' && reply !== 'silent' ? 'refused' : reply

function describeObstacle({ destination: { pod }, reply }: Endpoint): string | undefined {
  if (reply === 'program') return `pod/${pod.metadata.name} runs your own code`
  return reply === 'elsewhere' ? `pod/${pod.metadata.name} runs outside this process` : undefined
}

function offeredCallsOf({ destination, open }: Endpoint, rate: number): OfferedCalls {
  const { pod, address, port } = destination
  const ports = listeningPortsOf(pod)
  return {
    podUid: pod.metadata.uid ?? '',
    containers: containersNeededFor(pod, port).map(({ name }) => name),
    address,
    port,
    isPortLikely: ports.length === 0 || ports.includes(port),
    callsPerSecond: rate * arrivingShareOf(destination),
    lateCalls: open.lateCalls
  }
}
