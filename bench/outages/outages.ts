// The `outages` benchmark counts the failed calls to a Service during five disruptions. It compares upstream Kubernetes
// with kabuki's stand-ins, runc containers and simulator.
//
// The clusters mostly wait, so they run concurrently. Each result is the mean over its rounds.

import type { Measurement, PerformanceTarget, Scenario } from '../scenario.js'
import { type Disruption, disruptions, type Trial, type TrialCluster } from './disruptions.js'
import { withRunc, withSimulator, withStandIns } from './kabuki-trials.js'
import { UpstreamCluster } from './upstream-cluster.js'
import { withUpstreamCluster } from './upstream-trials.js'

const hosts = { 'stand-ins': withStandIns, runc: withRunc, simulator: withSimulator }
/** The shorter disruptions lose calls in races, so their results vary more. */
const roundsOf = ({ stopsHeartbeats }: Disruption, long: boolean): number => (stopsHeartbeats ? 2 : 12) * (long ? 3 : 1)

const failedShareTarget: PerformanceTarget = {
  measurement: 'node faults: largest difference in failed calls',
  at: 'most',
  value: 10
}
const outageTarget: PerformanceTarget = {
  measurement: 'node faults: largest difference in the outage',
  at: 'most',
  value: 20
}
const failedFactorTarget: PerformanceTarget = {
  measurement: 'kills, drains and rollouts: largest factor in failed calls',
  at: 'most',
  value: 2
}

type Results = ReadonlyMap<Disruption, readonly Trial[]>

export const outages: Scenario = {
  name: 'outages',
  description: 'failed calls to a Service with two pods, beside upstream’s control plane, kubelets and kube-proxies',
  targets: [failedShareTarget, outageTarget, failedFactorTarget],
  async run({ long }) {
    const skipReason = UpstreamCluster.skipReason()
    if (skipReason !== undefined) throw new Error(skipReason)
    const sides = Object.entries({ upstream: withUpstreamCluster, ...hosts })
    const running = sides.map(([name, side]) => measure(name, side, long))
    await Promise.allSettled(running) // Every cluster stops before a failure is reported.
    const results = await Promise.all(running)
    const rows = disruptions.map(disruption => [
      disruption.name,
      ...results.map(result => formatCell(result.get(disruption) ?? []))
    ])
    const titles = ['disruption', ...sides.map(([name]) => name)]
    console.log(`\n${[titles, titles.map(() => '---'), ...rows].map(row => `| ${row.join(' | ')} |\n`).join('')}`)
    return differences(results[0] as Results, results.slice(1))
  }
}

async function measure(name: string, side: TrialCluster, long: boolean): Promise<Results> {
  const results = new Map(disruptions.map(disruption => [disruption, [] as Trial[]]))
  await side(async runTrial => {
    for (const [disruption, trials] of results) {
      const rounds = roundsOf(disruption, long)
      while (trials.length < rounds) {
        trials.push(await runTrial(disruption, trials.length, rounds))
        console.log(JSON.stringify({ side: name, disruption: disruption.name, ...trials.at(-1) }))
      }
    }
  })
  return results
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length
const failedPercent = (trials: readonly Trial[]): number =>
  mean(trials.map(({ failed, calls }) => (100 * failed) / calls))
/** Counts the failed calls of all rounds. One more keeps a ratio finite, because a drain often loses none. */
const failedCalls = (trials: readonly Trial[]): number => trials.reduce((sum, { failed }) => sum + failed, 1)
const outageSeconds = (trials: readonly Trial[]): number => mean(trials.map(({ outageMs }) => outageMs / 1000))

function formatCell(trials: readonly Trial[]): string {
  return `${failedPercent(trials).toFixed(1)}%, ${outageSeconds(trials).toFixed(1)} s`
}

function differences(upstreamResults: Results, kabukiResults: readonly Results[]): Measurement[] {
  const pairs = kabukiResults.flatMap(results =>
    [...results].map(([disruption, ours]) => ({ disruption, ours, theirs: upstreamResults.get(disruption) ?? [] }))
  )
  const nodeFaults = pairs.filter(({ disruption }) => disruption.stopsHeartbeats)
  const shares = nodeFaults.map(({ ours, theirs }) => Math.abs(failedPercent(ours) - failedPercent(theirs)))
  const lengths = nodeFaults.map(({ ours, theirs }) => 100 * Math.abs(outageSeconds(ours) / outageSeconds(theirs) - 1))
  const ratios = pairs
    .filter(pair => !nodeFaults.includes(pair))
    .map(({ ours, theirs }) => failedCalls(ours) / failedCalls(theirs))
  return [
    { name: failedShareTarget.measurement, unit: 'points', value: Math.max(...shares) },
    { name: outageTarget.measurement, unit: '%', value: Math.max(...lengths) },
    {
      name: failedFactorTarget.measurement,
      unit: 'times',
      value: Math.max(...ratios.flatMap(ratio => [ratio, 1 / ratio]))
    }
  ]
}
