// The `checkout` and `versions` benchmarks compare startup and the requests of the API benchmark with another checkout
// or Kubernetes version. They are designed to detect differences of a few percent.
//
// On a shared machine, whole runs of the same commit differ by a quarter. Both clusters therefore run at the same time
// and take short turns. Each turn yields one ratio, and the result is the median ratio. Each round starts new clusters,
// because the JIT compiles the code a little differently in each process.

import { prepareApiTarget } from './api.js'
import { ClusterProcess, commandOfCheckout } from './cluster-process.js'
import { credentialsOf, HttpLoad, type HttpResponse } from './http-load.js'
import { median, type Pair, runAlternating } from './measurement-rounds.js'
import type { Measurement, Scenario } from './scenario.js'

const rounds = 8
const turnsPerRound = 10
const startsPerRound = 3
const requestsPerTurn = 400
const listsPerTurn = 20
const inFlight = 32
const turnMsMax = 30_000

type Target = Awaited<ReturnType<typeof prepareApiTarget>>

interface Sample {
  readonly name: string
  readonly unit: 'ms' | 'µs' | 'per s'
  readonly pair: Pair<number>
}

const verbs: Readonly<
  Record<string, { readonly count: number; sendRequest(target: Target, n: number): Promise<HttpResponse> }>
> = {
  create: { count: requestsPerTurn, sendRequest: (target, n) => target.create(n) },
  get: { count: requestsPerTurn, sendRequest: (target, n) => target.get(n) },
  'merge-patch': { count: requestsPerTurn, sendRequest: (target, n) => target.patch(n) },
  apply: { count: requestsPerTurn, sendRequest: (target, n) => target.apply(n) },
  'list of 2 MB': { count: listsPerTurn, sendRequest: target => target.list() }
}

export const checkout: Scenario = {
  name: 'checkout',
  description: 'starts and requests in short turns; peer: the checkout of --against',
  targets: [],
  async run({ against }) {
    if (against === undefined) throw new Error('name a checkout that is built: npm run bench -- --against ../before')
    return compareClusters([
      () => ClusterProcess.start(),
      () => ClusterProcess.startWithCommand(commandOfCheckout(against), [])
    ])
  }
}

export const versions: Scenario = {
  name: 'versions',
  description: 'starts and requests of the latest Kubernetes, in short turns; peer: 1.34',
  targets: [],
  run: () =>
    compareClusters([
      () => ClusterProcess.start('--kubernetes-version=latest'),
      () => ClusterProcess.start('--kubernetes-version=1.34')
    ])
}

async function compareClusters(starts: Pair<() => Promise<ClusterProcess>>): Promise<Measurement[]> {
  const samples: Sample[] = []
  for (let round = 0; round < rounds; round++) {
    for (let turn = 0; turn < startsPerRound; turn++) {
      const [ours, theirs] = await runAlternating(starts, round + turn, measureStart)
      samples.push({ name: 'start', unit: 'ms', pair: [ours.readyMs, theirs.readyMs] })
      samples.push({ name: 'start, CPU time', unit: 'ms', pair: [ours.cpuMs, theirs.cpuMs] })
    }
    samples.push(...(await runRequestRound(await runAlternating(starts, round, start => start()))))
  }
  const firstOfEach = samples.filter((sample, at) => samples.findIndex(({ name }) => name === sample.name) === at)
  return firstOfEach.map(first => summarize(first, samples))
}

async function measureStart(start: () => Promise<ClusterProcess>): Promise<{ readyMs: number; cpuMs: number }> {
  const cluster = await start()
  const cpuMs = cluster.cpuMs()
  await cluster.stop()
  return { readyMs: cluster.readyMs, cpuMs }
}

async function runRequestRound(clusters: Pair<ClusterProcess>): Promise<Sample[]> {
  const samples: Sample[] = []
  const loads = await runAlternating(clusters, 0, async ({ kubeconfig }) => new HttpLoad(credentialsOf(kubeconfig)))
  try {
    const targets = await runAlternating(loads, 0, load => prepareApiTarget(load, () => Number.NaN))
    for (const [name, { count, sendRequest }] of Object.entries(verbs)) {
      // Linux counts CPU time in steps of 10 ms, which is too coarse for a single turn.
      const startCpuMs = [clusters[0].cpuMs(), clusters[1].cpuMs()] as const
      const cpuUsEach = (side: 0 | 1): number =>
        ((clusters[side].cpuMs() - startCpuMs[side]) * 1e3) / (turnsPerRound * count)
      for (let turn = 0; turn < turnsPerRound; turn++) {
        const rates = await runAlternating(targets, turn, async target => {
          const { perSecond, failed } = await target.load.runRequests(
            inFlight,
            turnMsMax,
            n => sendRequest(target, turn * count + n),
            count
          )
          if (failed > 0) throw new Error(`${failed} of ${count} requests failed: ${name}`)
          return perSecond
        })
        samples.push({ name, unit: 'per s', pair: rates })
      }
      samples.push({ name: `${name}, CPU time`, unit: 'µs', pair: [cpuUsEach(0), cpuUsEach(1)] })
    }
    return samples
  } finally {
    for (const load of loads) load.close()
    await Promise.all(clusters.map(cluster => cluster.stop()))
  }
}

/** The peer's value is derived so that the printed ratio equals the median of the per-turn ratios. */
function summarize({ name, unit }: Sample, samples: readonly Sample[]): Measurement {
  const pairs = samples.filter(sample => sample.name === name).map(({ pair }) => pair)
  const value = median(pairs.map(([ours]) => ours))
  const ratio = median(pairs.map(([ours, theirs]) => ours / theirs))
  return {
    name,
    unit,
    value,
    peer: value / ratio,
    ...(unit !== 'per s' && { isCost: true }),
    also: { turns: pairs.length }
  }
}
