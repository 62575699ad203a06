// Runs one seed in which actors send requests, reply late, crash and restart. The actors check that each reply belongs
// to its request, as docs/internals/actor-model.md guarantees. Every request is unique, and the reply echoes it.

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
}

interface EchoProtocol {
  question(question: string): string
}

const replyMatchesRequest = 'an answer is to the question that this life asked'
const clients = ['asker-0/talker', 'asker-1/talker']
const server = 'answerer-0/talker' as Ref<EchoProtocol>
const replyDelayMsMax = 100
const askTimeoutMs = 300
const restartMs = 10

const echoActor: Actor<EchoProtocol, boolean, void> = {
  name: 'talker',
  init(ctx, isClient) {
    if (isClient) ctx.run(sendRequests(ctx))
  },
  on: {
    *question(ctx, _state, question): Flow<string> {
      yield* sleep('monotonic', ctx.random() * replyDelayMsMax)
      return question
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

export function runSeed(seed: number, plan: RequestReplyPlan): RunnerResult {
  const world = new World({ seed, ports: storePorts })
  const violations: { guarantee: string; excerpt: string }[] = []
  world.onLog(({ atUs, address, event, fields }) => {
    if (event === 'wrong answer')
      violations.push({
        guarantee: replyMatchesRequest,
        excerpt: `${address} at ${atUs} us: ${JSON.stringify(fields)}`
      })
  })
  world.start(server, echoActor, false)
  for (const client of clients) world.start(client, echoActor, true)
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
  new Nemesis(world, { seed, spec: topLevelSpecOf([server, ...clients]) }).run(faults, plan.forMs)
  return { violations }
}
