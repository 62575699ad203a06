// The `week` benchmark checks that memory, the data directory and the logs level off under a steady workload. It also
// measures the cost of an hour of cluster time.
//
// The store's history and log grow and are compacted in cycles, so each result is the highest hourly sample in a
// quarter of the run.

import * as path from 'node:path'
import { Client } from '../lib/testing/index.js'
import { ClusterProcess, ownCommand } from './cluster-process.js'
import { bytesBelow } from './folder-size.js'
import { heapsOf, probing } from './heaps.js'
import { residentBytes } from './processor.js'
import type { Figure, Scenario } from './scenario.js'
import { web, workload } from './week-workload.js'

const hourMs = 3_600_000
/** With this step, no CronJob misses a run. More frequent tasks, such as renewing a node's Lease, run once per step. */
const coarseStepMs = 60_000
/** The step that `kabuki clock advance 1h` uses. */
const fineStepMs = 1_000
const stepsPerCall = 30
const quarters = 4

/** Memory and disk use in megabytes, by category. */
type Sample = Record<string, number>

interface Cost {
  readonly realMs: number
  readonly cpuMs: number
}

export const week: Scenario = {
  name: 'week',
  what: 'a default cluster with two CronJobs, two crashing pods and a rollout every hour: a day of cluster time, or a week with --long',
  marks: [],
  async run({ long }) {
    const hours = long ? 7 * 24 : 24
    const cluster = await ClusterProcess.startBy(ownCommand, [], { ...process.env, ...probing })
    const client = new Client(cluster.kubeconfig)
    const [costs, samples]: [Cost[], Sample[]] = [[], []]
    try {
      for (const object of workload) await client.apply(object)
      for (let hour = 1; hour <= hours; hour++) {
        await client.apply(web(hour))
        costs.push(await passHour(cluster, coarseStepMs))
        // The probe collects garbage, which lowers the resident memory for a while. So it runs only at the end of a quarter.
        samples.push(await sample(cluster, hour % (hours / quarters) === 0))
        console.error(JSON.stringify({ hour, ...costs.at(-1), ...samples.at(-1) }))
      }
      const done = await workDone(cluster, client)
      await client.apply(web(hours + 1))
      const fine = await passHour(cluster, fineStepMs)
      return [...levels(samples), ...meanCost(costs, coarseStepMs), ...meanCost([fine], fineStepMs), ...done]
    } finally {
      client.close()
      await cluster.stop()
    }
  }
}

async function passHour(cluster: ClusterProcess, stepMs: number): Promise<Cost> {
  const [startMs, cpuMs] = [performance.now(), cluster.cpuMs()]
  for (let doneMs = 0; doneMs < hourMs; doneMs += stepMs * stepsPerCall) await cluster.advance(stepMs * stepsPerCall, stepMs)
  return { realMs: Math.round(performance.now() - startMs), cpuMs: Math.round(cluster.cpuMs() - cpuMs) }
}

async function sample(cluster: ClusterProcess, withHeaps: boolean): Promise<Sample> {
  const bytes: [string, number][] = [
    ['resident memory', residentBytes(cluster.pid)],
    ['data directory', bytesBelow(cluster.dataDir)],
    ['logs', bytesBelow(path.join(cluster.dataDir, 'logs'))]
  ]
  if (withHeaps) for (const [thread, held] of Object.entries(await heapsOf(cluster))) bytes.push([`heap of ${thread}`, held])
  return Object.fromEntries(bytes.map(([name, value]) => [name, Math.round(value / 1e4) / 100]))
}

function levels(samples: readonly Sample[]): Figure[] {
  const length = samples.length / quarters
  return [...new Set(samples.flatMap(Object.keys))].flatMap(name =>
    Array.from({ length: quarters }, (_, quarter) => ({
      name: `${name}, hours ${quarter * length + 1} to ${(quarter + 1) * length}`,
      unit: 'MB',
      value: Math.max(...samples.slice(quarter * length, (quarter + 1) * length).map(one => one[name] ?? 0))
    }))
  )
}

function meanCost(costs: readonly Cost[], stepMs: number): Figure[] {
  const seconds = (of: keyof Cost): number => costs.reduce((sum, cost) => sum + cost[of], 0) / costs.length / 1000
  return [
    { name: `an hour in steps of ${stepMs / 1000} s: real time`, unit: 's', value: seconds('realMs') },
    { name: `an hour in steps of ${stepMs / 1000} s: processor time`, unit: 's', value: seconds('cpuMs') }
  ]
}

/**
 * Counts rollouts and restarts, because memory would also level off if the cluster had stopped working or its
 * components had restarted.
 */
async function workDone(cluster: ClusterProcess, client: Client): Promise<Figure[]> {
  const pods = await client.list('v1', 'Pod', { namespace: 'default' })
  const crashes = pods.reduce((sum, { status }) => sum + (status.containerStatuses?.[0].restartCount ?? 0), 0)
  const { metadata } = await client.read(web(0))
  const { actors } = await cluster.status()
  return [
    { name: 'rollouts', unit: 'count', value: Number(metadata.annotations?.['deployment.kubernetes.io/revision']) },
    { name: 'restarts of containers', unit: 'count', value: crashes },
    { name: 'restarts of components', unit: 'count', value: actors.reduce((sum, { restarts }) => sum + restarts, 0) },
    { name: 'pods at the end', unit: 'count', value: pods.length }
  ]
}
