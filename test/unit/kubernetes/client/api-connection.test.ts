// Tests for how long the client waits for a server that is slow, silent or down.

import t from 'tap'
import { ApiClient, type ApiRef } from '../../../../lib/kubernetes/client/index.js'
import { sleep } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'

const servers = ['control-0/apiserver', 'control-1/apiserver'] as unknown as ApiRef[]
const single = { apiservers: servers.slice(0, 1) }
const linksTo = (machines: string[], condition: object) =>
  Object.fromEntries(
    machines.flatMap(machine => [`worker-1>${machine}`, `${machine}>worker-1`]).map(link => [link, condition])
  )
const partitioned = linksTo(['control-0'], { cut: true, silent: true })
const isolated = linksTo(['control-0', 'control-1'], { cut: true, silent: true })
const cut = linksTo(['control-0'], { cut: true })

const slowServer = (delayMs: number, handled: string[]) => ({
  name: 'apiserver',
  init: () => ({}),
  on: {
    *request(_ctx, _state, { path }) {
      handled.push(path)
      if (path !== '/first') yield* sleep('monotonic', delayMs)
      return { status: 200, body: new Uint8Array() }
    },
    *watch(ctx) {
      ctx.stream()
      yield* sleep('monotonic', 600_000)
    }
  }
})

function* send(client: ApiClient, method) {
  if (method !== 'WATCH') {
    const result = yield* client.call(method, '/')
    return result.ok ? 'ok' : result.error.reason
  }
  const opened = yield* client.watchPath('/')
  if (!opened.ok) return opened.error.reason
  const batch = yield* opened.value.source.next(100_000)
  opened.value.source.close()
  return batch.kind === 'failed' ? batch.error.code : batch.kind
}

/**
 * Connects, starts a fault, and makes calls one after the other in virtual time. Each gives `ok` or the error's reason,
 * and the whole seconds since the fault began.
 */
function call({ methods = ['POST'], delayMs = 0, links = {}, healMs = 600_000, kills = 0, ...options }) {
  const world = new World({ seed: 1 })
  const handled: string[] = []
  const outcomes: string[] = []
  for (const address of servers) world.start(address, slowServer(delayMs, handled))
  const run = function* (ctx) {
    const client = new ApiClient(ctx, { apiservers: servers, ...options })
    yield* client.call('GET', '/first')
    const startedMs = ctx.nowMs
    world.at(world.nowMs, () => {
      world.network.setConditions(links)
      for (const address of servers.slice(0, kills)) world.killThread(address)
    })
    world.at(world.nowMs + healMs, () => world.network.setConditions({}))
    yield* sleep('monotonic', 10)
    for (const method of methods)
      outcomes.push(`${yield* send(client, method)} ${Math.round((ctx.nowMs - startedMs) / 1000)}`)
  }
  world.run(100)
  world.start('worker-1/caller', { name: 'caller', init: ctx => ctx.run(run(ctx)), on: {} })
  world.run(900_000)
  return { outcomes, handled }
}

for (const [title, situation, expected] of [
  ['a write waits for a server that takes a minute', { delayMs: 60_000 }, ['ok 60']],
  ['a watch stays open while the server answers pings', { methods: ['WATCH'] }, ['idle 100']],
  ["a caller's timeout ends the wait", { delayMs: 60_000, timeoutMs: 12_000 }, ['timeout 12']],
  ['a write arrives at the first retransmission after a heal', { links: partitioned, healMs: 7_000 }, ['ok 13']],
  ['a silent connection is given up after 45 s', { links: partitioned, ...single }, ['connection lost 45']],
  ['a watch fails with its connection', { links: partitioned, methods: ['WATCH'] }, ['connection lost 45']],
  ['a read is then repeated at another server', { links: partitioned, methods: ['GET'] }, ['ok 46']],
  [
    'a timeout does not end the connection',
    { links: partitioned, timeoutMs: 20_000, methods: ['POST', 'POST', 'POST', 'GET'] },
    ['timeout 20', 'timeout 40', 'connection lost 45', 'ok 46']
  ],
  [
    'a balancer without a server fails a write at once, and a read after ten retries',
    { links: isolated, methods: ['POST', 'POST', 'GET'] },
    ['connection lost 45', 'unreachable 45', 'unreachable 55']
  ],
  [
    'a new connection inherits no back-off from the last one',
    { links: partitioned, healMs: 46_000, methods: ['POST', 'POST'], ...single },
    ['connection lost 45', 'ok 46']
  ],
  [
    'a cut stalls an open connection, and refuses a new one',
    { links: cut, methods: ['POST', 'POST'], ...single },
    ['connection lost 45', 'unreachable 45']
  ],
  [
    'the only server refuses a read at once if it is down',
    { kills: 1, methods: ['GET'], ...single },
    ['unreachable 0']
  ],
  ['a balancer sends a refused write to the next server', { kills: 1 }, ['ok 0']],
  ['a tool leaves a silent server after 10 s', { links: partitioned, methods: ['GET'], failsOver: true }, ['ok 10']]
] as const)
  t.test(title, async t => t.strictSame(call(situation).outcomes, expected))

t.test('a write whose connection was given up does not arrive after the heal', async t =>
  t.strictSame(call({ links: partitioned, healMs: 50_000, ...single }).handled, ['/first'])
)
