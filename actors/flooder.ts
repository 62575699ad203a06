// The flooder actor sends the requests of all `flood` faults, and counts their results. It starts with the first flood.
// The logic is in lib/kubernetes/flood and lib/tools/chaos/service-flood.

import {
  Flood,
  type FlooderProtocol,
  type FloodPlan,
  floodMetrics,
  NodeClients
} from '../lib/kubernetes/flood/index.js'
import { type Actor, type Context, type JoinProtocol, ParallelFlows, reject } from '../lib/runtime/actor/index.js'
import { ServiceFlood } from '../lib/tools/chaos/service-flood/index.js'

export interface FlooderArgs {
  /** Whether the clients on the nodes run in this actor's thread. */
  readonly sharesThread: boolean
  /** The floods that are active when this incarnation starts. The supervisor sets this. */
  readonly faults?: FloodPlan
}

interface FlooderState {
  /** The floods by ID, oldest first. */
  readonly floods: Map<string, Flood | ServiceFlood>
  readonly nodeClients: NodeClients
  readonly joins: ParallelFlows
}

const endedFloodsMax = 100
const noFloods: FloodPlan = { floods: [], stoppedNodes: [] }

export const flooder: Actor<FlooderProtocol & JoinProtocol, FlooderArgs, FlooderState> = {
  name: 'flooder',
  init(ctx, { sharesThread, faults }) {
    const joins = new ParallelFlows(ctx, deferred => ctx.reply(deferred, undefined))
    const state: FlooderState = { floods: new Map(), nodeClients: new NodeClients(ctx, sharesThread), joins }
    // A host reads the results without a message, so looking at them does not change a simulated run.
    ctx.onInspect(report => {
      report.faultResults = Object.fromEntries([...state.floods].map(([id, { tally }]) => [id, tally.results]))
    })
    follow(ctx, state, faults)
    return state
  },
  on: {
    setFaults: (ctx, state, { faults }) => follow(ctx, state, faults),
    join: (ctx, { joins }, id) => joins.join(id, () => ctx.defer()),
    awaitStart(ctx, { floods }, { id }) {
      const flood = floods.get(id)
      if (flood?.hasEnded !== false) return reject('unknown', `the flood ${id} is not active`)
      const reply = ctx.defer()
      flood.start.listen(problem => ctx.reply(reply, { problem }))
      return reply
    }
  },
  scrape: ({ floods }) => floodMetrics([...floods.values()].map(({ meter }) => meter)),
  down: (ctx, { nodeClients }, address) => void ctx.run(nodeClients.handleExit(address))
}

function follow(ctx: Context<unknown>, { floods, nodeClients, joins }: FlooderState, plan = noFloods): void {
  const ids = new Set(plan.floods.map(({ id }) => id))
  for (const [id, flood] of floods) if (!ids.has(id)) flood.end()
  const stopped = new Set(plan.stoppedNodes)
  const senders = plan.floods.flatMap(spec => ('service' in spec ? [] : (spec.nodes ?? [])))
  nodeClients.setNodes(new Set(senders.filter(node => !stopped.has(node))))
  for (const flood of floods.values()) if (flood instanceof ServiceFlood && !flood.hasEnded) flood.follow(plan)
  for (const spec of plan.floods) {
    const earlier = floods.get(spec.id)
    if (earlier?.hasEnded === false) continue
    if (earlier instanceof ServiceFlood) earlier.discard()
    floods.delete(spec.id)
    floods.set(
      spec.id,
      'service' in spec ? new ServiceFlood(ctx, spec, plan, joins) : new Flood(ctx, spec, nodeClients)
    )
  }
  const ended = [...floods.keys()].filter(id => !ids.has(id))
  for (const id of ended.slice(0, -endedFloodsMax)) floods.delete(id)
}
