// The `trace` benchmark measures the overhead of tracing, with and without a client that watches the trace. It also
// measures the cost of loading the playground.
//
// One load sends asks between two threads. The other creates objects through the API of a whole cluster, whose
// dashboard is open in the watched mode. Each load is set up in all three modes at once, and the modes are measured in
// turns, in random order. On a busy machine, compare the CPU time.

import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterRuntime } from '../lib/hosts/threads/index.js'
import { callControl, controlSocketPath } from '../lib/io/control/node/index.js'
import type { Ref } from '../lib/runtime/actor/index.js'
import { startCluster } from '../lib/testing/index.js'
import type { WatcherProtocol } from './actors-for-tracing-overhead.js'
import type { DriverProtocol } from './cross-thread-actors.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { median } from './measurement-rounds.js'
import { measurePlaygroundLoad, playgroundTargets } from './playground-page-load.js'
import { processCpuMs } from './process-usage.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement, PerformanceTarget, Scenario } from './scenario.js'

const modes = ['not traced', 'traced', 'watched'] as const
type TraceMode = (typeof modes)[number]

/** One load in one tracing mode. */
interface Contender {
  readonly mode: TraceMode
  /** Runs and measures one turn. */
  readonly run: () => Promise<TurnResult>
  readonly stop: () => Promise<void>
}

interface TurnResult {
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
const dashboardPort = 21_400

const targets: readonly PerformanceTarget[] = [
  ...['asks', 'creates'].flatMap((operation): PerformanceTarget[] => [
    { measurement: `${operation}, traced`, at: 'least', value: 0.95, of: 'ratio' },
    { measurement: `${operation}, watched`, at: 'least', value: 0.9, of: 'ratio' }
  ]),
  ...playgroundTargets
]

export const trace: Scenario = {
  name: 'trace',
  description: `asks between two threads, ${inFlight} in flight, and creates over the API, ${createsInFlight} in flight; peer: the same without traces; the playground in a browser`,
  targets,
  run: async () => [
    ...(await compareModes('asks', startAskContender, askWarmUps, askRounds)),
    ...(await compareModes('creates', startCreateContender, createWarmUps, createRounds)),
    ...(await measurePlaygroundLoad())
  ]
}

async function compareModes(
  operation: string,
  start: (mode: TraceMode) => Promise<Contender>,
  warmUps: number,
  rounds: number
): Promise<Measurement[]> {
  const contenders: Contender[] = []
  try {
    for (const mode of modes) contenders.push(await start(mode))
    await sleep(settleMs)
    const turns = new Map(modes.map((mode): [TraceMode, TurnResult[]] => [mode, []]))
    for (let round = -warmUps; round < rounds; round++) {
      for (const { mode, run } of shuffled(contenders)) {
        const turn = await run()
        if (round >= 0) turns.get(mode)?.push(turn)
      }
    }
    const rateOf = (mode: TraceMode): number => median((turns.get(mode) ?? []).map(({ perSecond }) => perSecond))
    const cpuUsOf = (mode: TraceMode): number =>
      (sumOf(turns.get(mode), 'cpuMs') / sumOf(turns.get(mode), 'done')) * 1e3
    return (['traced', 'watched'] as const).map(mode => ({
      name: `${operation}, ${mode}`,
      unit: 'per s',
      value: rateOf(mode),
      peer: rateOf('not traced'),
      also: { cpuUs: cpuUsOf(mode), peerCpuUs: cpuUsOf('not traced') }
    }))
  } finally {
    for (const { stop } of contenders) await stop()
  }
}

const sumOf = (turns: readonly TurnResult[] = [], field: keyof TurnResult): number =>
  turns.reduce((sum, turn) => sum + turn[field], 0)

/** The order is randomized, because each run leaves the CPU caches in a state that affects the next. */
const shuffled = <V>(values: readonly V[]): V[] =>
  values
    .map(value => ({ value, sortKey: Math.random() }))
    .sort((a, b) => a.sortKey - b.sortKey)
    .map(({ value }) => value)

async function startAskContender(mode: TraceMode): Promise<Contender> {
  const runtime = await ClusterRuntime.start({
    catalogUrl: new URL('./actors-for-tracing-overhead.js', import.meta.url).href,
    isTraced: mode !== 'not traced'
  })
  const driver = 'm1/driver' as Ref<DriverProtocol>
  const watcher = 'm3/watcher' as Ref<WatcherProtocol>
  await runtime.startActor(driver, 'driver', undefined, driver)
  await runtime.startActor('m2/peer', 'peer', undefined, 'm2/peer')
  if (mode === 'watched') {
    await runtime.startActor(watcher, 'watcher', undefined, watcher)
    await runtime.call(watcher, timeoutMs, 'watch')
  }
  return {
    mode,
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

async function startCreateContender(mode: TraceMode): Promise<Contender> {
  const cluster = await startCluster({
    stores: 3,
    nodes: 3,
    ...(mode === 'not traced' ? {} : { pagePort: dashboardPort })
  })
  const { pid } = (await callControl(
    controlSocketPath(cluster.dataDir),
    { method: 'ping', params: {} },
    timeoutMs
  )) as { pid: number }
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
  const base = await createNamespace(load, 'load')
  const dashboardAbort = new AbortController()
  if (mode === 'watched') void drainStream(`${cluster.page}stream`, dashboardAbort.signal)
  let created = 0
  return {
    mode,
    async run() {
      const beforeMs = processCpuMs(pid)
      const { perSecond, done } = await load.runRequests(createsInFlight, createsMs, () =>
        load.request('POST', base, configMap(created++))
      )
      return { perSecond, done, cpuMs: processCpuMs(pid) - beforeMs }
    },
    async stop() {
      dashboardAbort.abort()
      load.close()
      await cluster.stop()
    }
  }
}

/** Reads the dashboard's stream like a browser, and discards the data. */
async function drainStream(url: string, signal: AbortSignal): Promise<void> {
  try {
    const { body } = await fetch(url, { signal })
    for await (const _ of body ?? []);
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
