// The `idle` benchmark measures the memory and CPU use of a cluster that has no work.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterProcess, commandOfCheckout, withCluster } from './cluster-process.js'
import { residentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'

const firstSampleMs = 5_000
/**
 * After this time, V8 has compiled the code that an idle cluster runs, and has released the memory used during startup.
 */
const secondSampleMs = 60_000
const measureMs = 20_000

export const idle: Scenario = {
  name: 'idle',
  description: `3 stores, 3 nodes, no work: over ${measureMs / 1000} s, ${firstSampleMs / 1000} s and ${secondSampleMs / 1000} s after it was ready; peer: the checkout of --against`,
  targets: [
    { measurement: '--node-threads one: memory', at: 'most', value: 200 },
    { measurement: 'processor', at: 'most', value: 3 }
  ],
  // The clusters are measured concurrently, because idle clusters do not compete for resources.
  async run({ against }) {
    const [ours, shared, theirs] = await Promise.all([
      measure([]),
      measure(['--node-threads', 'one']),
      against === undefined ? undefined : measure([], commandOfCheckout(against))
    ])
    return [
      ...ours.map(
        (measurement, index): Measurement =>
          theirs?.[index] === undefined ? measurement : { ...measurement, peer: theirs[index].value, isCost: true }
      ),
      ...shared.map(measurement => ({ ...measurement, name: `--node-threads one: ${measurement.name}` }))
    ]
  }
}

const measure = (options: readonly string[], command?: string): Promise<Measurement[]> =>
  withCluster(['--ephemeral', ...options], measureIdle, command)

async function measureIdle(cluster: ClusterProcess): Promise<Measurement[]> {
  const readyMs = performance.now()
  const cpuPercentAfter = async (afterMs: number): Promise<number> => {
    await sleep(readyMs + afterMs - performance.now())
    const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
    await sleep(measureMs)
    return (100 * (cluster.cpuMs() - cpuMs)) / (performance.now() - startMs)
  }
  const first = await cpuPercentAfter(firstSampleMs)
  const firstBytes = residentBytes(cluster.pid)
  const settled = await cpuPercentAfter(secondSampleMs)
  return [
    { name: 'memory, at first', unit: 'MB resident', value: firstBytes / 1e6 },
    { name: 'memory', unit: 'MB resident', value: residentBytes(cluster.pid) / 1e6 },
    { name: 'processor, at first', unit: '% of a core', value: first },
    { name: 'processor', unit: '% of a core', value: settled }
  ]
}
