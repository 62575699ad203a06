import t from 'tap'
import { ApiClient, type ApiRef, LeaderElector, resources } from '../../../../lib/kubernetes/client/index.js'
import type { Lease } from '../../../../lib/kubernetes/kinds/index.js'
import { candidateOf } from '../../../../lib/kubernetes/names/index.js'
import type { Actor } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { integerBelow } from '../../../../lib/runtime/std/index.js'
import { FakeStore, fakeApiserver } from './fake-api.js'

const apiservers = ['control-0/apiserver', 'control-1/apiserver'] as unknown as ApiRef[]

interface Candidate {
  readonly address: string
  elector: LeaderElector
  incarnation: number
  terms: number
}

type EmptyProtocol = Record<never, never>

/**
 * Returns an actor that runs for election. Each incarnation registers its elector in `candidates`. The elector of a
 * dead actor does not count as a leader.
 */
function candidate(candidates: Map<string, Candidate>): Actor<EmptyProtocol, void, LeaderElector> {
  return {
    name: 'candidate',
    init(ctx) {
      const client = new ApiClient(ctx, { apiservers })
      const elector: LeaderElector = new LeaderElector(ctx, client, {
        namespace: 'kube-system',
        name: 'prize',
        candidate: candidateOf(ctx.self, { restarts: candidates.has(ctx.self) ? ctx.incarnation : 0 }),
        onStartedLeading: () => {
          ctx.log('started')
          candidates.get(ctx.self).terms++
        },
        onStoppedLeading: reason => {
          ctx.log('stopped', { reason })
          elector.start()
        }
      })
      candidates.set(ctx.self, { address: ctx.self, elector, incarnation: ctx.incarnation, terms: 0 })
      elector.start()
      return elector
    },
    on: {},
    stopping: (_, elector) => elector.stop()
  }
}

function startElection(seed: number, count: number) {
  const world = new World({ seed })
  const history = new FakeStore()
  const candidates = new Map<string, Candidate>()
  for (const address of apiservers) world.start(address, fakeApiserver(history))
  const addresses = Array.from({ length: count }, (_, i) => `machine-${i}/candidate`)
  for (const address of addresses) world.start(address, candidate(candidates))
  const leaders = (): string[] =>
    [...candidates.values()]
      .filter(({ address, elector }) => world.isRunning(address) && elector.leading)
      .map(({ address }) => address)
  return { world, history, living: candidates, addresses, leaders }
}

t.test('one candidate becomes the leader, and holds and renews the Lease', async t => {
  const { world, history, leaders } = startElection(1, 3)
  t.ok(
    world.runUntil(() => leaders().length === 1, 500),
    'a free Lease is acquired immediately'
  )
  const [leader] = leaders()
  world.run(60_000)
  t.strictSame(leaders(), [leader])
  const lease = history.all<Lease>(resources.leases)[0]
  t.hasStrict(lease?.spec, { leaseDurationSeconds: 15, leaseTransitions: 0 })
  t.ok(lease?.spec?.holderIdentity?.startsWith(leader as string))
  const renewals = history.events.length
  t.ok(renewals >= 28 && renewals <= 32, `the leader renews once per retry period (${renewals} times in a minute)`)
})

t.test('creating the Lease is retried quickly only while the cluster starts', async t => {
  const world = new World({ seed: 7 })
  const history = new FakeStore()
  const candidates = new Map<string, Candidate>()
  const notFoundResponse = {
    status: 404,
    body: new TextEncoder().encode(
      JSON.stringify({ kind: 'Status', code: 404, reason: 'NotFound', message: 'no namespace' })
    )
  }
  history.intercept = ({ method }) => (method === 'POST' ? notFoundResponse : undefined)
  for (const address of apiservers) world.start(address, fakeApiserver(history))
  world.start('machine-0/candidate', candidate(candidates))
  const isLeading = (): boolean => candidates.get('machine-0/candidate')?.elector.leading === true
  world.run(300)
  history.intercept = undefined
  t.ok(
    world.runUntil(isLeading, 1000),
    `the candidate leads soon after the Lease becomes writable (${world.nowMs - 300} ms)`
  )
  world.killThread('machine-0/candidate')
  history.objects.clear()
  history.requests = []
  history.intercept = ({ method }) => (method === 'POST' ? notFoundResponse : undefined)
  world.restart(() => true)
  world.run(world.nowMs + 20_000)
  const tries = history.requests.filter(line => line.startsWith('POST')).length
  t.ok(tries >= 5 && tries <= 10, `a restarted candidate tries every 2 to 4.4 s (${tries} attempts in 20 s)`)
})

t.test(
  'a released Lease is taken over at the next attempt, but that of a dead leader only after it expires',
  async t => {
    const { world, history, addresses, leaders } = startElection(2, 2)
    world.runUntil(() => leaders().length === 1, 500)
    world.run(5000)
    const first = leaders()[0] as string
    const other = addresses.find(address => address !== first) as string
    world.stop(first, 'test')
    const stoppedMs = world.nowMs
    t.ok(world.runUntil(() => leaders().includes(other), stoppedMs + 5000))
    t.ok(
      world.nowMs - stoppedMs < 4_500,
      `a clean handover takes at most one retry period with jitter (actual: ${world.nowMs - stoppedMs} ms)`
    )
    t.equal(
      history.all<Lease>(resources.leases)[0]?.spec?.leaseTransitions,
      1,
      'the takeover counts as a transition, but the release does not'
    )

    world.restart(() => true)
    world.run(world.nowMs + 5000)
    world.killThread(other)
    const killedMs = world.nowMs
    t.ok(world.runUntil(() => leaders().length > 0, killedMs + 60_000))
    const tookMs = world.nowMs - killedMs
    t.ok(tookMs >= 12_900 && tookMs <= 15_000 + 2 * 4_400, `the takeover waits for the Lease to expire (${tookMs} ms)`)
  }
)

t.test('a leader that cannot renew stops leading before anyone else may start', async t => {
  const { world, leaders } = startElection(3, 2)
  world.runUntil(() => leaders().length === 1, 500)
  world.run(5000)
  const first = leaders()[0] as string
  for (const apiserver of apiservers) world.killThread(apiserver)
  const outageStartMs = world.nowMs
  t.ok(world.runUntil(() => leaders().length === 0, outageStartMs + 60_000))
  const lostMs = world.nowMs - outageStartMs
  t.ok(
    lostMs >= 9_900 && lostMs <= 12_100,
    `the leader steps down at renewDeadline after its first failed attempt (${lostMs} ms)`
  )
  world.restart(() => true)
  t.ok(world.runUntil(() => leaders().length === 1, world.nowMs + 60_000))
  t.ok(first)
})

t.test('a leader keeps its Lease while each response takes less than half of the renew deadline', async t => {
  const { world, history, leaders } = startElection(4, 1)
  world.runUntil(() => leaders().length === 1, 500)
  history.requests = []
  const [first] = apiservers as unknown as string[]
  for (let ms = 1000; ms < 60_000; ms += 4_500) {
    world.at(ms, () => world.setThreadPaused(first as string, true))
    world.at(ms + 4_499.9, () => world.setThreadPaused(first as string, false))
  }
  t.notOk(world.runUntil(() => leaders().length === 0, 60_000))
  t.strictSame(
    new Set(history.requests.map(line => line.split(' ')[0])),
    new Set(['PUT']),
    'the leader renews without reading the Lease'
  )
})

t.test('a leader that was paused past its Lease works beside its successor until its renew deadline', async t => {
  const { world, leaders } = startElection(1, 2)
  world.runUntil(() => leaders().length === 1, 500)
  world.run(5000)
  const [thread] = leaders()
  world.setThreadPaused(thread, true)
  world.run(world.nowMs + 30_000)
  world.setThreadPaused(thread, false)
  world.run(world.nowMs + 9_500)
  t.equal(leaders().length, 2)
  world.run(world.nowMs + 1_000)
  t.equal(leaders().length, 1)
  t.not(leaders()[0], thread)
})

t.test('a leader without a rival keeps its Lease through a long pause', async t => {
  const { world, living, addresses, leaders } = startElection(1, 1)
  const [thread] = addresses
  world.run(5000)
  world.setThreadPaused(thread, true)
  world.run(world.nowMs + 60_000)
  world.setThreadPaused(thread, false)
  world.run(world.nowMs + 20_000)
  t.strictSame([living.get(thread).terms, leaders()], [1, [thread]])
})

t.test('two running candidates lead at once only briefly, and only after a late response', async t => {
  for (let seed = 100; seed < 115; seed++) {
    const { world, addresses, leaders } = startElection(seed, 3)
    const { random } = world
    const pausesServers = seed % 2 === 0
    // The clocks drift by up to 5%. A Lease cannot guarantee a single leader if one clock runs 50% faster than another.
    for (const address of addresses)
      world.machine(address.split('/')[0] as string).real.setRate(0.95 + random() / 10, world.timeline.nowUs)
    for (let ms = 1000; ms < 300_000; ms += 2000 + integerBelow(random, 8000)) {
      const victim = (random() < 0.3 ? apiservers : addresses)[integerBelow(random, 2)] as string
      const durationMs = integerBelow(random, 30_000)
      const mayPause = pausesServers && !addresses.includes(victim)
      const kind = mayPause ? integerBelow(random, 3) : 2 * integerBelow(random, 2)
      world.at(ms, () => {
        if (kind === 0) world.killThread(victim)
        else if (kind === 1) world.setThreadPaused(victim, true)
        else world.stop(victim, 'test')
      })
      world.at(ms + durationMs, () => {
        if (kind === 1) world.setThreadPaused(victim, false)
        else world.restart(() => true)
      })
    }
    let overlapSinceMs: number | undefined
    let overlapMsMax = 0
    let stepsWithLeader = 0
    world.runUntil(() => {
      const { length } = leaders()
      if (length > 0) stepsWithLeader++
      if (overlapSinceMs !== undefined) overlapMsMax = Math.max(overlapMsMax, world.nowMs - overlapSinceMs)
      overlapSinceMs = length > 1 ? (overlapSinceMs ?? world.nowMs) : undefined
      return false
    }, 300_000)
    // A leader works for 12 s after a response, which can be 5 s late. Its successor waits 15 s. The drift adds up to
    // 1.6 s.
    t.ok(overlapMsMax <= (pausesServers ? 3_600 : 0), `seed ${seed}: two candidates led for ${overlapMsMax} ms`)
    for (const machine of world.machines.values()) for (const thread of machine.threads.values()) thread.resume()
    world.restart(() => true)
    t.ok(
      stepsWithLeader > 0 && world.runUntil(() => leaders().length === 1, world.nowMs + 60_000),
      `seed ${seed}: there is exactly one leader after the faults are healed`
    )
  }
})
