// The nodes and pods on a simulated cluster's network. They tell the sockets which link faults apply to an address, and
// they stand in for the programs: a pod that listens accepts every connection, and responds to HTTP with 200 once its
// node's cores have served the call.

import type { CpuService } from '../../../containers/cpu/index.js'
import { shimAddress } from '../../../containers/runtime/index.js'
import type { ContainerTable } from '../../../containers/simulated/index.js'
import { podInfoOf, routeBetween, type TrafficPeer } from '../../../faults/index.js'
import type { SimulatedCluster } from '../../../faults/sim/index.js'
import type { SimulatedConnection, SimulatedPeers, SimulatedRoute } from '../../../io/sockets/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { PodFaults } from '../../../kubernetes/kubelet/index.js'
import { nodeAddressOf, prefixOf } from '../../../kubernetes/network/index.js'
import { rootSupervisor } from '../../../kubernetes/topology/index.js'
import { ask, type Flow, machineOf, outside } from '../../../runtime/actor/index.js'
import type { World } from '../../../runtime/sim/index.js'
import type { ProbeCallResult } from '../../../tools/chaos/probe/index.js'
import type { NodeStates } from './node-states.js'
import { PodAddresses } from './pod-addresses.js'
import type { SimulatedNodes } from './simulated-nodes.js'
import type { StoredObjects } from './stored-objects.js'
import { respondAsWebhook } from './webhook-server.js'

/** Where a call went, which a real client cannot see. */
export type CallDestination = { -readonly [Field in 'endpoint' | 'refusal']?: ProbeCallResult[Field] } & {
  /** The pod that accepted the call, and on which port. */
  server?: { readonly pod: Pod; readonly port: number }
}

/** What follows from the active faults, and is computed only once for them. */
interface FaultEffects {
  readonly snapshot: NodeStates['current']
  readonly podFaults: PodFaults
  readonly routes: Map<Pod | string, Map<Pod | string, SimulatedRoute>>
}

const success = { status: 200, headers: {}, body: new Uint8Array(0) }

export class PodServers implements SimulatedPeers {
  /** The calls to follow, by their tag. */
  readonly destinations = new Map<number | undefined, CallDestination>()
  readonly #nodes: NodeStates
  readonly #ranges: Pick<SimulatedNodes, 'nameAt'>
  readonly #dnsAddress: string
  readonly #addresses: PodAddresses
  readonly #world: World
  #effects: FaultEffects | undefined

  constructor(
    cluster: SimulatedCluster,
    objects: StoredObjects,
    nodes: NodeStates,
    { ranges, dnsAddress }: { readonly ranges: Pick<SimulatedNodes, 'nameAt'>; readonly dnsAddress: string }
  ) {
    this.#nodes = nodes
    this.#ranges = ranges
    this.#dnsAddress = dnsAddress
    this.#addresses = new PodAddresses(objects)
    this.#world = cluster.world
  }

  /**
   * The address of a Service or an Ingress is not an end of any link. DNS is outside the cluster, as it is on threads.
   */
  route(from: string, to: string): SimulatedRoute | undefined {
    const { conditions, faultyLinks } = this.#nodes.current
    if (faultyLinks.length + conditions.traffic.length === 0 || from === to) return undefined
    const receiver = to === this.#dnsAddress ? outside : this.#endAt(to)
    if (receiver === undefined) return undefined
    const isAddress = /[.:]/.test(from)
    const sender = isAddress ? (this.#endAt(from) ?? outside) : linkEndOf(from)
    const { routes } = this.#currentEffects
    const fromSender = routes.getOrInsertComputed(sender, () => new Map())
    return fromSender.getOrInsertComputed(receiver, () => routeBetween(conditions, peerOf(sender), peerOf(receiver)))
  }

  isNode(address: string): boolean {
    return this.#nodeAt(address) !== undefined && address === nodeAddressOf(address)
  }

  unavailableNodes(): ReturnType<SimulatedPeers['unavailableNodes']> {
    return this.#nodes.current.unavailable
  }

  onAttempt({ listener: { address }, caller }: SimulatedConnection): void {
    const destination = this.destinations.get(caller.tag)
    if (destination === undefined || this.#nodeAt(address) === undefined) return
    destination.endpoint = address
    destination.refusal = undefined
  }

  *accept(connection: SimulatedConnection): ReturnType<SimulatedPeers['accept']> {
    const { listener, payload, caller } = connection
    const { address, port } = listener
    const name = this.#nodeAt(address)
    const node = this.#nodes.current.nodes.find(each => each.name === name)
    const isRemoved = name !== undefined && node === undefined
    if (isRemoved || node?.isSilent === true) return 'silent'
    const pod = this.#addresses.podAt(address, port)
    if (pod === undefined) return 'refused'
    const state = node?.isRunning === true ? this.#stateOf(pod, port) : 'stopped'
    if (state === 'paused') return state
    const destination = this.destinations.get(caller.tag)
    if (state === 'listening') {
      if (destination !== undefined) destination.server = { pod, port }
      const failure = payload.kind === 'bytes' ? undefined : yield* this.#waitInQueue(pod, connection)
      return failure ?? (payload.kind === 'fetch' ? respondAsWebhook(payload.request) : undefined) ?? success
    }
    if (destination !== undefined) destination.refusal = { uid: pod.metadata.uid, state }
    return 'refused'
  }

  #stateOf(pod: Pod, port: number): 'starting' | 'listening' | 'paused' | 'stopped' | 'other port' {
    const containers = this.#addresses.containersFor(pod, port)
    if (containers.length === 0) return 'other port'
    const table = this.#tableOf(pod)
    for (const container of containers) {
      const state = table?.stateOf(pod.metadata.uid, container.name) ?? 'stopped'
      if (state !== 'listening') return state
      if (this.#currentEffects.podFaults.pauses(pod, container)) return 'paused'
    }
    return 'listening'
  }

  /** Returns nothing if the pod's container has served the call in time. */
  *#waitInQueue(pod: Pod, connection: SimulatedConnection): Flow<'silent' | 'reset' | undefined> {
    // A message from the API server's machine would add a third round trip over a faulty link.
    const { links } = this.#nodes.current.conditions
    const { nodeName = '' } = pod.spec
    if ((links[`${connection.origin}>${nodeName}`] ?? links[`${nodeName}>${connection.origin}`]) !== undefined)
      return undefined
    const [server] = this.#addresses.containersFor(pod, connection.listener.port)
    const id = this.#tableOf(pod)?.idOf(pod.metadata.uid, server?.name ?? '') ?? ''
    const shim = shimAddress<CpuService>(nodeName)
    const timeoutMs = connection.remainingMs()
    if (connection.payload.kind === 'dial') {
      const turn = yield* ask(shim, timeoutMs, 'awaitTurn', { id, timeoutMs, isDial: true })
      return turn.ok && turn.value.overload === undefined ? undefined : 'silent'
    }
    const served = yield* ask(shim, timeoutMs, 'serveCall', { id })
    if (served.ok) return served.value ? undefined : 'reset'
    return served.error.code === 'timeout' ? 'silent' : 'reset'
  }

  #tableOf({ spec }: Pod): ContainerTable | undefined {
    const shim = shimAddress(spec.nodeName ?? '')
    return this.#world.threadOf(shim)?.dispatcher?.stateOf(shim) as ContainerTable | undefined
  }

  #nodeAt(address: string): string | undefined {
    return this.#ranges.nameAt(prefixOf(address))
  }

  /** Returns the pod that has the address, or else the name of its node. */
  #endAt(address: string): Pod | string | undefined {
    return this.#addresses.ownerOf(address) ?? this.#nodeAt(address)
  }

  get #currentEffects(): FaultEffects {
    const snapshot = this.#nodes.current
    if (this.#effects?.snapshot !== snapshot)
      this.#effects = { snapshot, podFaults: new PodFaults(snapshot.conditions.pods), routes: new Map() }
    return this.#effects
  }
}

/** A client on `root` is outside the cluster. */
const linkEndOf = (machine: string): string => (machine === machineOf(rootSupervisor) ? outside : machine)
const peerOf = (end: Pod | string): TrafficPeer => (typeof end === 'string' ? end : podInfoOf(end))
