// Passes each call of a probe to the prober actor of a simulated cluster. The first call starts that actor.

import type { ProberArgs, ProberProtocol } from '../../../../actors/catalog.js'
import { rootSupervisor } from '../../../kubernetes/topology/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { SimClient, World } from '../../../runtime/sim/index.js'
import type { PendingResult } from '../../../tools/chaos/experiment/index.js'
import {
  type ChosenCaller,
  chooseCallerNode,
  failedCall,
  type Probe,
  type ProbeCallResult,
  probeTimeoutMs,
  withCaller
} from '../../../tools/chaos/probe/index.js'
import type { NodeStates } from './node-states.js'
import type { CallDestination, PodServers } from './pod-servers.js'
import type { ServerEvidence } from './server-evidence.js'

const proberAddress = 'root/prober' as Ref<ProberProtocol>
const supervisor: Ref<{ add(child: { address: string; actor: string; args: ProberArgs; thread: string }): void }> =
  rootSupervisor
const startMsMax = 20_000
const retryMs = 5
/** A call that meets no fault ends within this time. */
const quickCallMs = 3

type PendingCall = { -readonly [Field in keyof PendingResult<ProbeCallResult>]: PendingResult<ProbeCallResult>[Field] }

export class ProbeRelay {
  readonly #world: World
  readonly #nodes: NodeStates
  readonly #servers: PodServers
  readonly #evidence: ServerEvidence
  readonly #client: SimClient
  #isReady = false
  #lastCaller: string | undefined
  #lastTag = 0

  constructor(world: World, nodes: NodeStates, servers: PodServers, evidence: ServerEvidence, args: ProberArgs) {
    this.#world = world
    this.#nodes = nodes
    this.#servers = servers
    this.#evidence = evidence
    this.#client = world.newClient(`${proberAddress}-relay`, proberAddress)
    this.#client.tell(supervisor, 'add', { address: proberAddress, actor: 'prober', args, thread: proberAddress })
  }

  call(probe: Probe): PendingResult<ProbeCallResult> {
    const { nodes, faultyLinks } = this.#nodes.current
    const caller = chooseCallerNode(probe.node, nodes, faultyLinks, this.#lastCaller)
    if (typeof caller === 'string') return { done: true, value: failedCall(caller) }
    if (probe.node === undefined) this.#lastCaller = caller.node
    const pending: PendingCall = { done: false, value: undefined }
    this.#client.perform(ctx => void ctx.run(this.#call(probe, caller, pending)))
    return pending
  }

  /**
   * Gives the calls that were just made the moment that they need, so that a fault which follows them does not overtake
   * them.
   */
  finishCalls(): void {
    this.#world.runUntil(() => this.#servers.destinations.size === 0, this.#world.nowMs + quickCallMs)
  }

  *#call(probe: Probe, caller: ChosenCaller, pending: PendingCall): Flow<void> {
    const tag = ++this.#lastTag
    const podPrefix = this.#nodes.current.podPrefixes.get(caller.node) ?? ''
    const destination: CallDestination = {}
    this.#servers.destinations.set(tag, destination)
    if (!this.#isReady) yield* this.#awaitProber()
    const waitMs = (probe.timeoutMs ?? probeTimeoutMs) + startMsMax
    const reply = this.#isReady
      ? yield* ask(proberAddress, waitMs, 'callService', { probe, podPrefix, tag })
      : undefined
    this.#servers.destinations.delete(tag)
    const { server, ...route } = destination
    const portProblem = server && this.#evidence.portProblemOf(server.pod, server.port)
    if (reply === undefined) pending.error = 'the probe cannot read Services from the API'
    else if (portProblem !== undefined) pending.error = portProblem
    else if (reply.ok) {
      const startupDoubts = server === undefined ? [] : this.#evidence.startupDoubtsOf(server.pod, server.port)
      const doubts = [...(reply.value.doubts ?? []), ...startupDoubts]
      pending.value = withCaller(probe, { ...reply.value, ...route, doubts }, caller)
    } else pending.error = `${proberAddress} failed (${reply.error.code}): ${reply.error.detail}`
    pending.done = true
  }

  *#awaitProber(): Flow<void> {
    for (let waitedMs = 0; waitedMs < startMsMax && !this.#isReady; waitedMs += retryMs) {
      yield* sleep('monotonic', retryMs)
      const prepared = yield* ask(proberAddress, startMsMax, 'prepare', {})
      this.#isReady ||= prepared.ok && prepared.value
    }
  }
}
