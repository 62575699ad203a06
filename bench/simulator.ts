// The `simulator` benchmark measures how fast simulated time passes on one core. It runs the workloads of `kabuki sim`
// without faults, including their recording and checking, in the same kind of pool thread that the command uses.

import { seedModuleUrlOf } from '../lib/hosts/simulator/node/index.js'
import { SeedPool } from '../lib/runtime/threads/seed-pool.js'
import {
  type ClusterRunConfig,
  type SeedRequest,
  type SeedResponse,
  type StoreRunConfig,
  type WorkloadName,
  workloads
} from '../lib/tools/sim-command/workloads/index.js'
import { median } from './measurement-rounds.js'
import type { Measurement, Scenario } from './scenario.js'

const rounds = 7 // Each round has its own seed, because seeds generate different work.
// The fastest repeat counts. Other processes can slow a run down through shared CPU caches, but never speed it up.
const repeats = 2
/**
 * The number of unmeasured runs that let V8 optimize the code, as it does early in a real search. Optimization takes
 * about ten runs, and the first run reaches only a third of full speed.
 */
const warmUps = 12
const storeDurationMs = 60_000
const clusterDurationMs = 60_000

/** The requested rate is slightly above the intended rate, because clients wait for a response between requests. */
const storePlan: Partial<StoreRunConfig> = {
  members: ['control-0/store', 'control-1/store', 'control-2/store'],
  clients: 8,
  readers: 0,
  watchers: 0,
  keys: 32,
  valueBytesMax: 256,
  perSecond: 215,
  args: { clusterId: 'bench' }
}

/**
 * Runs six Deployments of five pods, which change occasionally. Most writes go to config maps. The stores use their
 * production limits.
 */
const clusterPlan: Partial<ClusterRunConfig> = {
  users: 6,
  deploymentsMax: 1,
  replicasMin: 5,
  replicasMax: 5,
  mix: { deployment: 0.3, service: 0.7, own: 14, count: 4, share: 3, list: 0.5, get: 0.5 },
  thinkMs: 110,
  timeoutMs: 10_000,
  syncUs: 500,
  args: {}
}
const clusterConfig: Partial<ClusterRunConfig['shape']> = {
  nodes: 3,
  stores: 3,
  apiservers: 1,
  controllerManagers: 1,
  schedulers: 1,
  runtime: 'simulated',
  unknownImages: 'simulate',
  nodeGraceMs: 50_000
}

interface Round {
  readonly ratio: number
  readonly seedResult: SeedResponse
  readonly eventsPerSecond: number
}

async function runRounds(workload: WorkloadName, durationMs: number, plan: object): Promise<Round[]> {
  const module = seedModuleUrlOf(workloads[workload].scope)
  const request: SeedRequest = { workload, options: { forMs: durationMs, faults: [], plan } }
  const pool = new SeedPool({ threads: 1 })
  const runSeed = async (seed: number): Promise<Round> => {
    const before = process.cpuUsage()
    const seedResult = await pool.run<SeedResponse>({ module, seed, order: request })
    const { user, system } = process.cpuUsage(before)
    const seconds = (user + system) / 1e6 // This is the CPU time of all threads.
    if (seedResult.violations.length > 0)
      throw new Error(`seed ${seed} breaks a promise: ${seedResult.violations[0]?.guarantee}`)
    return { seedResult, ratio: seedResult.virtualMs / 1e3 / seconds, eventsPerSecond: seedResult.envelopes / seconds }
  }
  const results: Round[] = []
  for (let seed = 1; seed <= warmUps; seed++) await runSeed(seed)
  for (let seed = warmUps + 1; seed <= warmUps + rounds; seed++) {
    let best = await runSeed(seed)
    for (let repeat = 1; repeat < repeats; repeat++) {
      const round = await runSeed(seed)
      if (round.ratio > best.ratio) best = round
    }
    results.push(best)
  }
  await pool.close()
  return results
}

const toMeasurement = (
  name: string,
  all: readonly Round[],
  detailsOf: (seedResult: SeedResponse, seconds: number) => Record<string, number>
): Measurement => {
  const { seedResult } = all.at(-1) as Round
  return {
    name,
    unit: ': 1',
    value: median(all.map(({ ratio }) => ratio)),
    also: detailsOf(seedResult, seedResult.virtualMs / 1e3)
  }
}

export const simulator: Scenario = {
  name: 'simulator',
  description:
    'virtual time to processor time, one core: kv at 200 operations, a whole cluster at 20 writes a virtual second and 30 pods',
  targets: [
    { measurement: 'kv', at: 'least', value: 100 },
    { measurement: 'whole cluster', at: 'least', value: 30 }
  ],
  async run() {
    const kv = await runRounds('kv', storeDurationMs, storePlan)
    const cluster = await runRounds('kubernetes', clusterDurationMs, { ...clusterPlan, shape: clusterConfig })
    return [
      toMeasurement('kv', kv, seedResult => ({
        operationsPerVirtualSecond: seedResult.operations / (storeDurationMs / 1e3),
        members: seedResult.members
      })),
      {
        name: 'events of kv',
        unit: 'per s of processor',
        value: median(kv.map(({ eventsPerSecond }) => eventsPerSecond))
      },
      toMeasurement('whole cluster', cluster, (seedResult, seconds) => ({
        userWritesPerVirtualSecond: seedResult.acknowledged / seconds,
        storeWritesPerVirtualSecond: seedResult.revisionLast / seconds,
        pods: seedResult.podsMax
      })),
      {
        name: 'events of a whole cluster',
        unit: 'per s of processor',
        value: median(cluster.map(({ eventsPerSecond }) => eventsPerSecond))
      }
    ]
  }
}
