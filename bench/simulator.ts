// The `simulator` benchmark measures how fast simulated time passes on one core. It runs the workloads of `kabuki sim`
// without faults, including their recording and checking, in the same kind of pool thread that the command uses.

import { SeedPool } from '../lib/runtime/threads/seed-pool.js'
import { seedsUrlOf } from '../lib/simulation/node/index.js'
import {
  type ClusterRunPlan,
  type SeedAnswer,
  type SeedOrder,
  type StorePlan,
  type WorkloadName,
  workloads
} from '../lib/workloads/index.js'
import { median } from './measure.js'
import type { Figure, Scenario } from './scenario.js'

const rounds = 7 // Each round has its own seed, because seeds generate different work.
const repeats = 2 // The fastest repeat counts. Other processes can slow a run down through shared CPU caches, but never speed it up.
/** In a real search, V8 has long since optimized the code. That takes about ten runs, and the first runs at a third of full speed. */
const warmUps = 12
const storeForMs = 60_000
const clusterForMs = 60_000

/** The requested rate is slightly above the intended rate, because clients wait for a response between requests. */
const storePlan: Partial<StorePlan> = {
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
const clusterPlan: Partial<ClusterRunPlan> = {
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
const shape: Partial<ClusterRunPlan['shape']> = {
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
  readonly answer: SeedAnswer
  readonly events: number
}

async function roundsOf(workload: WorkloadName, forMs: number, plan: object): Promise<Round[]> {
  const module = seedsUrlOf(workloads[workload].cast)
  const order: SeedOrder = { workload, options: { forMs, faults: [], plan } }
  const pool = new SeedPool({ threads: 1 })
  const one = async (seed: number): Promise<Round> => {
    const before = process.cpuUsage()
    const answer = await pool.run<SeedAnswer>({ module, seed, order })
    const { user, system } = process.cpuUsage(before)
    const seconds = (user + system) / 1e6 // This is the CPU time of all threads.
    if (answer.violations.length > 0) throw new Error(`seed ${seed} breaks a promise: ${answer.violations[0]?.guarantee}`)
    return { answer, ratio: answer.virtualMs / 1e3 / seconds, events: answer.envelopes / seconds }
  }
  const done: Round[] = []
  for (let seed = 1; seed <= warmUps; seed++) await one(seed)
  for (let seed = warmUps + 1; seed <= warmUps + rounds; seed++) {
    let best = await one(seed)
    for (let again = 1; again < repeats; again++) {
      const round = await one(seed)
      if (round.ratio > best.ratio) best = round
    }
    done.push(best)
  }
  await pool.close()
  return done
}

const figureOf = (name: string, all: readonly Round[], also: (answer: SeedAnswer, seconds: number) => Record<string, number>): Figure => {
  const { answer } = all.at(-1) as Round
  return { name, unit: ': 1', value: median(all.map(({ ratio }) => ratio)), also: also(answer, answer.virtualMs / 1e3) }
}

export const simulator: Scenario = {
  name: 'simulator',
  what: 'virtual time to processor time, one core: kv at 200 operations, a whole cluster at 20 writes a virtual second and 30 pods',
  marks: [
    { figure: 'kv', at: 'least', value: 100 },
    { figure: 'whole cluster', at: 'least', value: 30 }
  ],
  async run() {
    const kv = await roundsOf('kv', storeForMs, storePlan)
    const cluster = await roundsOf('kubernetes', clusterForMs, { ...clusterPlan, shape })
    return [
      figureOf('kv', kv, answer => ({ operationsPerVirtualSecond: answer.operations / (storeForMs / 1e3), members: answer.members })),
      { name: 'events of kv', unit: 'per s of processor', value: median(kv.map(({ events }) => events)) },
      figureOf('whole cluster', cluster, (answer, seconds) => ({
        userWritesPerVirtualSecond: answer.acknowledged / seconds,
        storeWritesPerVirtualSecond: answer.revisionLast / seconds,
        pods: answer.podsMax
      })),
      { name: 'events of a whole cluster', unit: 'per s of processor', value: median(cluster.map(({ events }) => events)) }
    ]
  }
}
