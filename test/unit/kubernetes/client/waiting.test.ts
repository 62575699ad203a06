// Tests for how long the client waits for a slow server, a silent server and a lost message.

import t from 'tap'
import { ApiClient, type ApiRef } from '../../../../lib/kubernetes/client/index.js'
import { sleep } from '../../../../lib/runtime/actor/index.js'
import { setLinkConditions, World } from '../../../../lib/runtime/sim/index.js'

const servers = ['control-0/apiserver', 'control-1/apiserver'] as unknown as ApiRef[]
const cutRequests = { 'worker-1>control-0': { cut: true } } as const
const cutReplies = { 'control-0>worker-1': { cut: true } } as const

const slowServer = (delayMs: number) => ({
  name: 'apiserver',
  init: () => ({}),
  on: {
    *request() {
      yield* sleep('monotonic', delayMs)
      return { status: 200, body: new Uint8Array() }
    },
    *watch(ctx) {
      yield* sleep('monotonic', delayMs)
      ctx.stream()
      yield* sleep('monotonic', 600_000)
    }
  }
})

/** Makes one call in virtual time. Returns `ok` or the error's message, and the whole seconds that have passed. */
function call({ method = 'POST', delayMs = 0, links = {}, healMs = 600_000, ...options }) {
  const world = new World({ seed: 1 })
  for (const address of servers) world.start(address, slowServer(delayMs))
  setLinkConditions(world, links)
  world.at(healMs, () => setLinkConditions(world, {}))
  let outcome: unknown
  const run = function* (ctx) {
    const client = new ApiClient(ctx, { apiservers: servers, ...options })
    const startedMs = ctx.nowMs
    const result = yield* method === 'WATCH' ? client.watchPath('/') : client.call(method, '/')
    outcome = [result.ok ? 'ok' : result.error.message, Math.round((ctx.nowMs - startedMs) / 1000)]
  }
  world.run(100)
  world.start('worker-1/caller', { name: 'caller', init: ctx => ctx.run(run(ctx)), on: {} })
  world.runUntil(() => outcome !== undefined, 300_000)
  return outcome
}

const silent = 'no answer from control-0/apiserver in time'
const lost = 'the request to control-0/apiserver or its reply was lost'

for (const [title, situation, expected] of [
  ['a write waits for a server that takes a minute', { delayMs: 60_000 }, ['ok', 60]],
  ['a watch waits for a server that takes a minute', { method: 'WATCH', delayMs: 60_000 }, ['ok', 60]],
  ["a caller's timeout ends the wait", { delayMs: 60_000, timeoutMs: 12_000 }, [silent, 12]],
  ['the only server may be silent for 45 s', { links: cutRequests, apiservers: servers.slice(0, 1) }, [silent, 45]],
  ['a client that keeps its connection waits as long', { links: cutRequests, keepsConnection: true }, [silent, 45]],
  ['a read moves from a silent server to the next', { method: 'GET', links: cutRequests }, ['ok', 10]],
  ['a write to a silent server is not repeated', { links: cutRequests }, [silent, 10]],
  ['the next ping finds a lost request', { links: cutRequests, healMs: 1_000 }, [lost, 5]],
  ['the next ping finds a lost reply', { links: cutReplies, healMs: 1_000 }, [lost, 5]],
  [
    'the next ping finds the lost acceptance of a watch',
    { method: 'WATCH', links: cutReplies, healMs: 1_000 },
    [lost, 5]
  ]
] as const)
  t.test(title, async t => t.strictSame(call(situation), expected))
