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
  const turns = new Map<string, Pair<number>[]>(['start', ...Object.keys(verbs)].map(name => [name, []]))
  for (let round = 0; round < rounds; round++) {
    for (let turn = 0; turn < startsPerRound; turn++)
      turns.get('start')?.push(await runAlternating(starts, round + turn, measureReadyMs))
    await runRequestRound(await runAlternating(starts, round, start => start()), turns)
  }
  return [...turns].map(([name, pairs]) => summarizePairs(name, pairs))
}

async function measureReadyMs(start: () => Promise<ClusterProcess>): Promise<number> {
  const cluster = await start()
  await cluster.stop()
  return cluster.readyMs
}

async function runRequestRound(
  clusters: Pair<ClusterProcess>,
  turns: ReadonlyMap<string, Pair<number>[]>
): Promise<void> {
  const loads = await runAlternating(clusters, 0, async ({ kubeconfig }) => new HttpLoad(credentialsOf(kubeconfig)))
  try {
    const targets = await runAlternating(loads, 0, load => prepareApiTarget(load, () => Number.NaN))
    for (const [name, { count, sendRequest }] of Object.entries(verbs))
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
        turns.get(name)?.push(rates)
      }
  } finally {
    for (const load of loads) load.close()
    await Promise.all(clusters.map(cluster => cluster.stop()))
  }
}

/** The peer's value is derived so that the printed ratio equals the median of the per-turn ratios. */
function summarizePairs(name: string, pairs: readonly Pair<number>[]): Measurement {
  const value = median(pairs.map(([ours]) => ours))
  const ratio = median(pairs.map(([ours, theirs]) => ours / theirs))
  return {
    name,
    unit: name === 'start' ? 'ms' : 'per s',
    value,
    peer: value / ratio,
    ...(name === 'start' && { isCost: true }),
    also: { turns: pairs.length }
  }
}
