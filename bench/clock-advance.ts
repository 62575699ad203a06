// The `clock` benchmark times an idle day, and the advance of the clock in the README's eviction test. It checks that
// test's outcome.

import * as path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { RunningCluster } from '../lib/index.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const rounds = 5
const advanceMs = 6 * 60_000
const dayMs = 24 * 60 * 60_000
const replicas = 2
const thisCheckout = fileURLToPath(new URL('../../', import.meta.url))
const labels = { app: 'web' }
const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: { replicas, selector: { matchLabels: labels }, template }
}

export const clock: Scenario = {
  name: 'clock',
  description: `six minutes pass after one of two nodes dies, and a day in an idle cluster; median of ${rounds} clusters; peer: the checkout of --against`,
  targets: [
    { measurement: 'advance 6m', at: 'most', value: 10_000 },
    { measurement: 'advance 24h', at: 'most', value: 10_000 }
  ],
  run: ({ against }) =>
    measureInRounds(rounds, () => measure(thisCheckout), against === undefined ? undefined : () => measure(against))
}

const measure = async (checkout: string): Promise<Measurement[]> => [
  { name: 'advance 6m', unit: 'ms', value: await withDeployment(checkout, timeEviction), isCost: true },
  {
    name: 'advance 24h',
    unit: 'ms',
    value: await withDeployment(checkout, cluster => timeAdvance(cluster, dayMs)),
    isCost: true
  }
]

async function withDeployment(checkout: string, time: (cluster: RunningCluster) => Promise<number>): Promise<number> {
  const kabuki: typeof import('../lib/index.js') = await import(
    pathToFileURL(path.resolve(checkout, 'dist/bundle/index.js')).href
  )
  const cluster = await kabuki.startCluster({ nodes: 2 })
  try {
    const web = await cluster.client.create(deployment)
    await cluster.client.until(web, current => current?.status?.readyReplicas === replicas)
    return await time(cluster)
  } finally {
    await cluster.stop()
  }
}

async function timeEviction(cluster: RunningCluster): Promise<number> {
  await cluster.chaos.kill('worker-1', { stayDown: true })
  const tookMs = await timeAdvance(cluster, advanceMs)
  const pods = await cluster.client.list('v1', 'Pod', { fieldSelector: 'spec.nodeName=worker-2' })
  if (pods.length !== replicas) throw new Error(`the surviving node has ${pods.length} pods instead of ${replicas}`)
  return tookMs
}

async function timeAdvance(cluster: RunningCluster, byMs: number): Promise<number> {
  const startMs = performance.now()
  await cluster.clock.advance(byMs)
  return performance.now() - startMs
}
