// Tells the flooder actor which floods are active, and reads their results. Both hosts use this. The actor
// starts with the first flood, so a cluster without floods gets no message from here.

import type { FloodPlan, FloodResults } from '../kubernetes/flood/index.js'
import { flooderActor as flooder } from '../kubernetes/names/index.js'
import { type ActorInspection, ask, type Flow, machineOf, type Ref } from '../runtime/actor/index.js'
import type { FaultConditions } from './combined-fault-effects.js'
import type { FaultHitCounts } from './injector-backend-interface.js'

interface Supervisor {
  add(child: {
    readonly address: string
    readonly actor: string
    readonly args: unknown
    readonly thread: string
  }): void
  setFaults(child: { readonly address: string; readonly faults: FloodPlan }): void
}

const supervisor = 'root/root' as Ref<Supervisor>
const replyTimeoutMs = 5_000

export class FloodControl {
  readonly address: string = flooder
  readonly #sharesThread: boolean
  #plan: FloodPlan = { floods: [], stoppedNodes: [] }
  #results: Readonly<Record<string, FloodResults>> = {}

  /** With `sharesThread`, the clients on the nodes run in the flooder's thread. */
  constructor({ sharesThread }: { readonly sharesThread: boolean }) {
    this.#sharesThread = sharesThread
  }

  /** Returns the flow that applies the conditions, or undefined if they change nothing for any flood. */
  enforce(conditions: FaultConditions): Flow<void> | undefined {
    const plan = planOf(conditions)
    if (JSON.stringify(plan) === JSON.stringify(this.#plan)) return undefined
    this.#plan = plan
    return this.#send()
  }

  /** The supervisor passes the plan on, and keeps it for a restart. */
  *#send(): Flow<void> {
    const args = { sharesThread: this.#sharesThread }
    yield* ask(supervisor, replyTimeoutMs, 'setFaults', { address: flooder, faults: this.#plan })
    yield* ask(supervisor, replyTimeoutMs, 'add', { address: flooder, actor: 'flooder', args, thread: flooder })
  }

  /** Takes an inspection of the flooder. Without one, the results are those that it reported last. */
  hitCountsOf(inspection: ActorInspection | undefined): FaultHitCounts {
    this.#results = (inspection?.faultResults as Record<string, FloodResults> | undefined) ?? this.#results
    return Object.fromEntries(Object.entries(this.#results).map(([id, flood]) => [id, { hits: flood.sent, flood }]))
  }
}

/** A client on a node stands for a pod, so it runs while the shim that holds the node's containers does. */
function planOf({ floods, parts, unpowered, links, traffic }: FaultConditions): FloodPlan {
  if (!floods.some(flood => 'service' in flood)) {
    const nodes = new Set(floods.flatMap(flood => flood.nodes ?? []))
    return { floods, stoppedNodes: [...nodes].filter(node => parts[`${node}/shim`] !== undefined) }
  }
  const stoppedNodes = Object.keys(parts).flatMap(address => (address.endsWith('/shim') ? machineOf(address) : []))
  const pausedNodes = stoppedNodes.filter(node => parts[`${node}/shim`]?.isDown !== true)
  return { floods, stoppedNodes, network: { silentNodes: [...pausedNodes, ...unpowered], links, traffic } }
}
