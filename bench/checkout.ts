// The `checkout` and `versions` benchmarks compare startup and the requests of the API benchmark with another checkout
// or Kubernetes version. They are designed to detect differences of a few percent.
//
// On a shared machine, whole runs of the same commit differ by a quarter. Both clusters therefore run at the same time
// and take short turns. Each turn yields one ratio, and the result is the median ratio. Each round starts new clusters,
// because the JIT compiles the code a little differently in each process.

import { targetOf } from './api.js'
import { ClusterProcess, commandOf } from './cluster-process.js'
import { type Answer, credentialsOf, HttpLoad } from './http-load.js'
import { inTurn, median, type Pair } from './measure.js'
import type { Figure, Scenario } from './scenario.js'

const rounds = 8
const turnsPerRound = 10
const startsPerRound = 3
const requestsPerTurn = 400
const listsPerTurn = 20
const inFlight = 32
const turnMsMax = 30_000

type Target = Awaited<ReturnType<typeof targetOf>>

const verbs: Readonly<Record<string, { readonly count: number; ask(target: Target, n: number): Promise<Answer> }>> = {
  create: { count: requestsPerTurn, ask: (target, n) => target.create(n) },
  get: { count: requestsPerTurn, ask: (target, n) => target.get(n) },
  'merge-patch': { count: requestsPerTurn, ask: (target, n) => target.patch(n) },
  apply: { count: requestsPerTurn, ask: (target, n) => target.apply(n) },
  'list of 2 MB': { count: listsPerTurn, ask: target => target.list() }
}

export const checkout: Scenario = {
  name: 'checkout',
  what: 'starts and requests in short turns; peer: the checkout of --against',
  marks: [],
  async run({ against }) {
    if (against === undefined) throw new Error('name a checkout that is built: npm run bench -- --against ../before')
    return sideBySide([() => ClusterProcess.start(), () => ClusterProcess.startBy(commandOf(against), [])])
  }
}

export const versions: Scenario = {
  name: 'versions',
  what: 'starts and requests of the latest Kubernetes, in short turns; peer: 1.34',
  marks: [],
  run: () =>
    sideBySide([() => ClusterProcess.start('--kubernetes-version=latest'), () => ClusterProcess.start('--kubernetes-version=1.34')])
}

async function sideBySide(starts: Pair<() => Promise<ClusterProcess>>): Promise<Figure[]> {
  const turns = new Map<string, Pair<number>[]>(['start', ...Object.keys(verbs)].map(name => [name, []]))
  for (let round = 0; round < rounds; round++) {
    for (let turn = 0; turn < startsPerRound; turn++) turns.get('start')?.push(await inTurn(starts, round + turn, readyMs))
    await requestRound(await inTurn(starts, round, start => start()), turns)
  }
  return [...turns].map(([name, pairs]) => figureOf(name, pairs))
}

async function readyMs(start: () => Promise<ClusterProcess>): Promise<number> {
  const cluster = await start()
  await cluster.stop()
  return cluster.readyMs
}

async function requestRound(clusters: Pair<ClusterProcess>, turns: ReadonlyMap<string, Pair<number>[]>): Promise<void> {
  const loads = await inTurn(clusters, 0, async ({ kubeconfig }) => new HttpLoad(credentialsOf(kubeconfig)))
  try {
    const targets = await inTurn(loads, 0, load => targetOf(load, () => Number.NaN))
    for (const [name, { count, ask }] of Object.entries(verbs))
      for (let turn = 0; turn < turnsPerRound; turn++) {
        const rates = await inTurn(targets, turn, async target => {
          const { perSecond, failed } = await target.load.pump(inFlight, turnMsMax, n => ask(target, turn * count + n), count)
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
function figureOf(name: string, pairs: readonly Pair<number>[]): Figure {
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
