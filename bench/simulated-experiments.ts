// The `experiments` benchmark measures the CPU time of whole simulated experiments, without a trace, in a warm pool
// thread. With `--against`, the other checkout gets a thread of its own, and both take short turns with the same seeds.
//
// The `experiment-heap` benchmark checks that a thread keeps nothing of the runs that it has finished.

import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SeedPool } from '../lib/runtime/threads/seed-pool.js'
import type { RunsRequest, RunsResponse } from './experiment-runs.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const thisCheckout = fileURLToPath(new URL('../..', import.meta.url))
const module = new URL('./experiment-runs.js', import.meta.url).href

const turns = 9
/** V8 optimizes the code during these unmeasured turns. */
const warmUpTurns = 6
const firstHeapRuns = 100
const heapRuns = 2_000
const longHeapRuns = 10_000

const failoverOf = (nodes: number): string => `
cluster: { nodes: ${nodes} }
steps:
  - wait: 5s
  - fault: { action: kill, targets: [store:leader], stayDown: true }
  - wait: { parts: store, where: { leads: true }, count: 1 }
`

/** Six pods with probes can serve 3,000 calls a second, and lose a node. */
const serviceUnder = (fields: string, firstSteps = ''): string => `
cluster: { nodes: 3 }
manifests:
  - { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80 }] } }
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web }
    spec:
      replicas: 6
      selector: { matchLabels: { app: web } }
      template:
        metadata: { labels: { app: web } }
        spec:
          containers:
            - { name: web, image: nginx, resources: { limits: { cpu: 500m } }, livenessProbe: { httpGet: { port: 80 } } }
${fields}
steps:
  ${firstSteps}
  - fault: { action: kill, targets: [worker-2], power: true, for: 1m }
  - wait: 90s
  - expect: { get: nodes, count: 3 }
`
const floodOf = (rate: number): string =>
  serviceUnder('readyWithin: 10m', `- fault: { action: flood, targets: [service/web], rate: ${rate}, retries: 1 }`)

const cases = [
  { name: 'a failover without nodes', text: failoverOf(0), count: 15 },
  { name: 'a failover with three nodes', text: failoverOf(3), count: 8 },
  {
    name: 'ten idle minutes of three nodes',
    text: 'cluster: { nodes: 3 }\nsteps: [{ wait: 10m }, { expect: { get: nodes } }]',
    count: 1
  },
  { name: 'a Service loses a node', text: serviceUnder(''), count: 1 },
  { name: 'the same with a probe', text: serviceUnder('probes: [{ call: service/web }]'), count: 1 }
]
type Case = (typeof cases)[number]

/** A thread that runs the experiments of one checkout. */
class Runner {
  readonly #pool = new SeedPool({ threads: 1 })
  readonly #checkout: string

  constructor(checkout: string) {
    this.#checkout = resolve(checkout)
  }

  run(seed: number, request: Omit<RunsRequest, 'checkout'>): Promise<RunsResponse> {
    return this.#pool.run({ module, seed, order: { ...request, checkout: this.#checkout } })
  }

  /** The CPU time includes V8's background threads, which compile code and collect garbage. */
  async measureTurn({ name, text, count }: Case, turn: number): Promise<Measurement[]> {
    const before = process.cpuUsage()
    await this.run(1 + turn * count, { text, count })
    const { user, system } = process.cpuUsage(before)
    return [{ name, unit: 'ms of processor', value: (user + system) / 1000 / count, isCost: true }]
  }

  close(): Promise<void> {
    return this.#pool.close()
  }
}

export const experiments: Scenario = {
  name: 'experiments',
  description: 'processor time of one warm simulated experiment; peer: the checkout of --against',
  targets: [],
  async run({ against }) {
    const ours = new Runner(thisCheckout)
    const theirs = against === undefined ? undefined : new Runner(against)
    const measure = (experiment: Case, firstTurn: number, count: number): Promise<Measurement[]> =>
      measureInRounds(
        count,
        turn => ours.measureTurn(experiment, firstTurn + turn),
        theirs && (turn => theirs.measureTurn(experiment, firstTurn + turn))
      )
    try {
      const measurements: Measurement[] = []
      for (const experiment of cases) {
        await measure(experiment, 0, warmUpTurns)
        measurements.push(...(await measure(experiment, warmUpTurns, turns)))
      }
      return measurements
    } finally {
      await ours.close()
      await theirs?.close()
    }
  }
}

export const floodRates: Scenario = {
  name: 'flood-rates',
  description: 'processor time of a simulated experiment with 100,000 calls a second; peer: the same with 100',
  targets: [{ measurement: 'a flooded Service', at: 'least', value: 0.5, of: 'ratio' }],
  async run() {
    const runner = new Runner(thisCheckout)
    const turnAt = (rate: number) => (turn: number) =>
      runner.measureTurn({ name: 'a flooded Service', text: floodOf(rate), count: 1 }, turn)
    try {
      await measureInRounds(warmUpTurns, turnAt(100_000), turnAt(100))
      return await measureInRounds(turns, turnAt(100_000), turnAt(100))
    } finally {
      await runner.close()
    }
  }
}

export const experimentHeap: Scenario = {
  name: 'experiment-heap',
  description: 'the heap of a thread that repeats a simulated experiment, after a full garbage collection',
  targets: [],
  async run({ long }) {
    const runner = new Runner(thisCheckout)
    const lastRuns = long ? longHeapRuns : heapRuns
    const measurements: Measurement[] = []
    try {
      let finished = 0
      for (const total of [firstHeapRuns, lastRuns / 2, lastRuns]) {
        const request = { text: failoverOf(0), count: total - finished, measuresHeap: true }
        const { heapBytes = Number.NaN } = await runner.run(finished + 1, request)
        measurements.push({ name: `heap after ${total} runs`, unit: 'MB', value: heapBytes / 1e6 })
        finished = total
      }
      return measurements
    } finally {
      await runner.close()
    }
  }
}
