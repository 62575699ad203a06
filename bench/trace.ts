// The `trace` benchmark measures the overhead of tracing, with and without a client that watches the trace. It also
// measures the cost of loading the playground.
//
// One load sends asks between two threads. The other creates objects through the API of a whole cluster, whose
// dashboard is open in the watched mode. Each load is set up in all three modes at once, and the modes are measured in
// turns, in random order. On a busy machine, compare the CPU time.

import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterRuntime } from '../lib/cluster/index.js'
import { callControl, controlSocketPath } from '../lib/io/control/node/index.js'
import type { Ref } from '../lib/runtime/actor/index.js'
import { startCluster } from '../lib/testing/index.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { median } from './measure.js'
import { configMap, createNamespace } from './objects.js'
import { openingMarks, pageOpening } from './page-opening.js'
import { processorMs } from './processor.js'
import type { Figure, Mark, Scenario } from './scenario.js'
import type { WatcherProtocol } from './trace-actors.js'
import type { DriverProtocol } from './wire-actors.js'

const ways = ['not traced', 'traced', 'watched'] as const
type Way = (typeof ways)[number]

/** One load in one tracing mode. */
interface Contender {
  readonly way: Way
  /** Runs and measures one turn. */
  readonly run: () => Promise<Turn>
  readonly stop: () => Promise<void>
}

interface Turn {
  readonly perSecond: number
  readonly done: number
  readonly cpuMs: number
}

const askRounds = 60
const askWarmUps = 10
const asks = 10_000
const inFlight = 64
const createRounds = 12
const createWarmUps = 3
const createsMs = 1_000
const createsInFlight = 32
const timeoutMs = 60_000
const settleMs = 1_000
const pagePort = 21_400

const marks: readonly Mark[] = [
  ...['asks', 'creates'].flatMap((what): Mark[] => [
    { figure: `${what}, traced`, at: 'least', value: 0.95, of: 'ratio' },
    { figure: `${what}, watched`, at: 'least', value: 0.9, of: 'ratio' }
  ]),
  ...openingMarks
]

export const trace: Scenario = {
  name: 'trace',
  what: `asks between two threads, ${inFlight} in flight, and creates over the API, ${createsInFlight} in flight; peer: the same without traces; the playground in a browser`,
  marks,
  run: async () => [
    ...(await compared('asks', asking, askWarmUps, askRounds)),
    ...(await compared('creates', creating, createWarmUps, createRounds)),
    ...(await pageOpening())
  ]
}

async function compared(what: string, start: (way: Way) => Promise<Contender>, warmUps: number, rounds: number): Promise<Figure[]> {
  const contenders: Contender[] = []
  try {
    for (const way of ways) contenders.push(await start(way))
    await sleep(settleMs)
    const turns = new Map(ways.map((way): [Way, Turn[]] => [way, []]))
    for (let round = -warmUps; round < rounds; round++) {
      for (const { way, run } of shuffled(contenders)) {
        const turn = await run()
        if (round >= 0) turns.get(way)?.push(turn)
      }
    }
    const rateOf = (way: Way): number => median((turns.get(way) ?? []).map(({ perSecond }) => perSecond))
    const cpuUsOf = (way: Way): number => (sumOf(turns.get(way), 'cpuMs') / sumOf(turns.get(way), 'done')) * 1e3
    return (['traced', 'watched'] as const).map(way => ({
      name: `${what}, ${way}`,
      unit: 'per s',
      value: rateOf(way),
      peer: rateOf('not traced'),
      also: { cpuUs: cpuUsOf(way), peerCpuUs: cpuUsOf('not traced') }
    }))
  } finally {
    for (const { stop } of contenders) await stop()
  }
}

const sumOf = (turns: readonly Turn[] = [], of: keyof Turn): number => turns.reduce((sum, turn) => sum + turn[of], 0)

/** The order is randomized, because each run leaves the CPU caches in a state that affects the next. */
const shuffled = <V>(values: readonly V[]): V[] =>
  values
    .map(value => ({ value, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ value }) => value)

async function asking(way: Way): Promise<Contender> {
  const runtime = await ClusterRuntime.start({
    rosterUrl: new URL('./trace-actors.js', import.meta.url).href,
    isTraced: way !== 'not traced'
  })
  const driver = 'm1/driver' as Ref<DriverProtocol>
  const watcher = 'm3/watcher' as Ref<WatcherProtocol>
  await runtime.startActor(driver, 'driver', undefined, driver)
  await runtime.startActor('m2/peer', 'peer', undefined, 'm2/peer')
  if (way === 'watched') {
    await runtime.startActor(watcher, 'watcher', undefined, watcher)
    await runtime.call(watcher, timeoutMs, 'watch')
  }
  return {
    way,
    async run() {
      const before = process.cpuUsage()
      const took = await runtime.call(driver, timeoutMs, 'asks', { to: 'm2/peer', count: asks, inFlight })
      if (!took.ok) throw new Error(took.error.detail)
      const { user, system } = process.cpuUsage(before)
      return { perSecond: (asks / took.value) * 1e3, done: asks, cpuMs: (user + system) / 1e3 }
    },
    stop: () => runtime.stop()
  }
}

async function creating(way: Way): Promise<Contender> {
  const cluster = await startCluster({ stores: 3, nodes: 3, ...(way === 'not traced' ? {} : { pagePort }) })
  const { pid } = (await callControl(controlSocketPath(cluster.dataDir), { method: 'ping', params: {} }, timeoutMs)) as { pid: number }
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
  const base = await createNamespace(load, 'load')
  const page = new AbortController()
  if (way === 'watched') void read(`${cluster.page}stream`, page.signal)
  let created = 0
  return {
    way,
    async run() {
      const beforeMs = processorMs(pid)
      const { perSecond, done } = await load.pump(createsInFlight, createsMs, () => load.request('POST', base, configMap(created++)))
      return { perSecond, done, cpuMs: processorMs(pid) - beforeMs }
    },
    async stop() {
      page.abort()
      load.close()
      await cluster.stop()
    }
  }
}

/** Reads the dashboard's stream like a browser, and discards the data. */
async function read(url: string, signal: AbortSignal): Promise<void> {
  try {
    const { body } = await fetch(url, { signal })
    for await (const _ of body ?? []);
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
