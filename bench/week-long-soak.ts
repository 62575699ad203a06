// The `week` benchmark checks that memory, the data directory and the logs level off under a steady workload. It also
// measures the cost of an hour of cluster time.
//
// The store's history and log grow and are compacted in cycles, so each result is the highest hourly sample in a
// quarter of the run.

import * as path from 'node:path'
import { Client } from '../lib/testing/index.js'
import { ClusterProcess, kabukiCommand } from './cluster-process.js'
import { diskUsageBytes } from './folder-size.js'
import { heapProbeEnv, measureHeaps } from './heap-probe-client.js'
import { residentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'
import { steadyWorkload, webDeployment } from './week-workload.js'

const hourMs = 3_600_000
/**
 * If the time of day moves in steps of this size, no CronJob misses a run. More frequent tasks, such as renewing a
 * node's Lease, run once per step.
 */
const coarseStepMs = 60_000
/** In steps of this size, those tasks keep their periods. */
const fineStepMs = 1_000
const quarters = 4

/** Memory and disk use in megabytes, by category. */
type Sample = Record<string, number>

interface Cost {
  readonly realMs: number
  readonly cpuMs: number
}

export const week: Scenario = {
  name: 'week',
  description:
    'a default cluster with two CronJobs, two crashing pods and a rollout every hour: a day of cluster time, or a week with --long',
  targets: [],
  async run({ long }) {
    const hours = long ? 7 * 24 : 24
    const cluster = await ClusterProcess.startWithCommand(kabukiCommand, [], { ...process.env, ...heapProbeEnv })
    const client = new Client(cluster.kubeconfig)
    const [costs, samples]: [Cost[], Sample[]] = [[], []]
    try {
      for (const object of steadyWorkload) await client.apply(object)
      for (let hour = 1; hour <= hours; hour++) {
        await client.apply(webDeployment(hour))
        costs.push(await advanceOneHour(cluster, coarseStepMs))
        // The probe collects garbage, which lowers the resident memory for a while. So it runs only at the end of a
        // quarter.
        samples.push(await sample(cluster, hour % (hours / quarters) === 0))
        console.error(JSON.stringify({ hour, ...costs.at(-1), ...samples.at(-1) }))
      }
      const activity = await measureActivity(cluster, client)
      await client.apply(webDeployment(hours + 1))
      const fine = await advanceOneHour(cluster, fineStepMs)
      return [
        ...peaksPerQuarter(samples),
        ...meanCost(costs, coarseStepMs),
        ...meanCost([fine], fineStepMs),
        ...activity
      ]
    } finally {
      client.close()
      await cluster.stop()
    }
  }
}

async function advanceOneHour(cluster: ClusterProcess, stepMs: number): Promise<Cost> {
  const [startMs, cpuMs] = [performance.now(), cluster.cpuMs()]
  for (let doneMs = 0; doneMs < hourMs; doneMs += stepMs) await cluster.jumpTimeOfDay(stepMs)
  return { realMs: Math.round(performance.now() - startMs), cpuMs: Math.round(cluster.cpuMs() - cpuMs) }
}

async function sample(cluster: ClusterProcess, withHeaps: boolean): Promise<Sample> {
  const bytes: [string, number][] = [
    ['resident memory', residentBytes(cluster.pid)],
    ['data directory', diskUsageBytes(cluster.dataDir)],
    ['logs', diskUsageBytes(path.join(cluster.dataDir, 'logs'))]
  ]
  if (withHeaps)
    for (const [thread, heapBytes] of Object.entries(await measureHeaps(cluster)))
      bytes.push([`heap of ${thread}`, heapBytes])
  return Object.fromEntries(bytes.map(([name, value]) => [name, Math.round(value / 1e4) / 100]))
}

function peaksPerQuarter(samples: readonly Sample[]): Measurement[] {
  const length = samples.length / quarters
  return [...new Set(samples.flatMap(Object.keys))].flatMap(name =>
    Array.from({ length: quarters }, (_, quarter) => ({
      name: `${name}, hours ${quarter * length + 1} to ${(quarter + 1) * length}`,
      unit: 'MB',
      value: Math.max(...samples.slice(quarter * length, (quarter + 1) * length).map(hourly => hourly[name] ?? 0))
    }))
  )
}

function meanCost(costs: readonly Cost[], stepMs: number): Measurement[] {
  const seconds = (field: keyof Cost): number => costs.reduce((sum, cost) => sum + cost[field], 0) / costs.length / 1000
  return [
    { name: `an hour in steps of ${stepMs / 1000} s: real time`, unit: 's', value: seconds('realMs') },
    { name: `an hour in steps of ${stepMs / 1000} s: processor time`, unit: 's', value: seconds('cpuMs') }
  ]
}

/**
 * Counts rollouts and restarts, because memory would also level off if the cluster had stopped working or its
 * components had restarted.
 */
async function measureActivity(cluster: ClusterProcess, client: Client): Promise<Measurement[]> {
  const pods = await client.list('v1', 'Pod', { namespace: 'default' })
  const crashes = pods.reduce((sum, { status }) => sum + (status.containerStatuses?.[0].restartCount ?? 0), 0)
  const { metadata } = await client.read(webDeployment(0))
  const { actors } = await cluster.status()
  return [
    { name: 'rollouts', unit: 'count', value: Number(metadata.annotations?.['deployment.kubernetes.io/revision']) },
    { name: 'restarts of containers', unit: 'count', value: crashes },
    { name: 'restarts of components', unit: 'count', value: actors.reduce((sum, { restarts }) => sum + restarts, 0) },
    { name: 'pods at the end', unit: 'count', value: pods.length }
  ]
}
