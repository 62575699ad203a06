// Runs one seed in which actors send requests, reply late, crash and restart. The actors check that each reply belongs
// to its request, as docs/internals/actor-model.md guarantees. Every request is unique, and the reply echoes it. Over
// connections, they also check that numbered messages arrive in order.

import { planFaults, variantsOf } from '../../lib/faults/index.js'
import { Nemesis } from '../../lib/faults/sim/index.js'
import { storePorts } from '../../lib/io/simulated/index.js'
import { type Actor, ask, type Context, type Flow, type Ref, sleep } from '../../lib/runtime/actor/index.js'
import { World } from '../../lib/runtime/sim/index.js'
import { topLevelSpecOf } from '../support/top-level-actors.js'
import type { RunnerResult } from './workloads.js'

export interface RequestReplyPlan {
  readonly forMs: number
  readonly troubleEveryMs: number
  readonly troubleLastsMsMax: number
  readonly troubles: readonly string[]
  readonly hasConnections?: boolean
}

interface EchoProtocol {
  question(question: string): string
  note(note: { readonly sender: string; readonly count: number }): void
}

/** The count of the last note from each incarnation of a sender. */
type LastCounts = Map<string, number>

const replyMatchesRequest = 'an answer is to the question that this life asked'
const messagesInOrder = 'over a connection, messages arrive once and in order'
const clients = ['asker-0/talker', 'asker-1/talker']
const server = 'answerer-0/talker' as Ref<EchoProtocol>
const replyDelayMsMax = 100
const askTimeoutMs = 300
const restartMs = 10
const noteEveryMs = 20

const echoActor: Actor<EchoProtocol, RequestReplyPlan, LastCounts> = {
  name: 'talker',
  init(ctx, { hasConnections }) {
    const isClient = clients.includes(ctx.self)
    if (isClient) ctx.run(sendRequests(ctx))
    if (isClient && hasConnections) ctx.run(sendNotes(ctx))
    return new Map()
  },
  on: {
    *question(ctx, _state, question): Flow<string> {
      yield* sleep('monotonic', ctx.random() * replyDelayMsMax)
      return question
    },
    note(ctx, lastCounts, { sender, count }) {
      const last = lastCounts.get(sender) ?? 0
      if (count <= last) ctx.log('out of order', { sender, count, last })
      lastCounts.set(sender, count)
    }
  }
}

function* sendRequests(ctx: Context<EchoProtocol>): Flow<void> {
  for (let count = 1; ; count++) {
    const question = `${ctx.self} ${ctx.incarnation} ${count}`
    const reply = yield* ask(server, askTimeoutMs, 'question', question)
    if (reply.ok && reply.value !== question) ctx.log('wrong answer', { question, answer: reply.value })
  }
}

function* sendNotes(ctx: Context<EchoProtocol>): Flow<void> {
  for (let count = 1; ; count++) {
    ctx.tell(server, 'note', { sender: `${ctx.self} ${ctx.incarnation}`, count })
    yield* sleep('monotonic', noteEveryMs)
  }
}

export function runSeed(seed: number, plan: RequestReplyPlan): RunnerResult {
  const world = new World({ seed, ports: storePorts })
  const violations: { guarantee: string; excerpt: string }[] = []
  world.onLog(({ atUs, address, event, fields }) => {
    const guarantee = { 'wrong answer': replyMatchesRequest, 'out of order': messagesInOrder }[event]
    if (guarantee !== undefined)
      violations.push({ guarantee, excerpt: `${address} at ${atUs} us: ${JSON.stringify(fields)}` })
  })
  world.start(server, echoActor, plan)
  for (const client of clients) world.start(client, echoActor, plan)
  const supervise = (): void => {
    world.restart(() => true)
    world.at(world.nowMs + restartMs, supervise)
  }
  supervise()
  const { faults } = planFaults(seed, {
    variants: variantsOf(plan.troubles),
    everyMs: plan.troubleEveryMs,
    rateSpread: 5,
    durationMs: { min: 0, max: plan.troubleLastsMsMax },
    forMs: plan.forMs
  })
  const spec = { ...topLevelSpecOf([server, ...clients]), sendsDatagrams: plan.hasConnections ? undefined : true }
  new Nemesis(world, { seed, spec }).run(faults, plan.forMs)
  return { violations }
}
