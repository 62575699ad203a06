// The `clock` benchmark times the advance of the clock in the README's eviction test, and checks the test's outcome.

import * as path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const rounds = 5
const advanceMs = 6 * 60_000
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
  description: `six minutes pass after one of two nodes dies; median of ${rounds} clusters; peer: the checkout of --against`,
  targets: [{ measurement: 'advance 6m', at: 'most', value: 850 }],
  run: ({ against }) =>
    measureInRounds(rounds, () => measure(thisCheckout), against === undefined ? undefined : () => measure(against))
}

async function measure(checkout: string): Promise<Measurement[]> {
  const kabuki: typeof import('../lib/index.js') = await import(
    pathToFileURL(path.resolve(checkout, 'dist/bundle/index.js')).href
  )
  const cluster = await kabuki.startCluster({ nodes: 2 })
  try {
    const web = await cluster.client.create(deployment)
    await cluster.client.until(web, current => current?.status?.readyReplicas === replicas)
    await cluster.chaos.kill('worker-1', { stayDown: true })
    const startMs = performance.now()
    await cluster.clock.advance(advanceMs)
    const tookMs = performance.now() - startMs
    const pods = await cluster.client.list('v1', 'Pod', { fieldSelector: 'spec.nodeName=worker-2' })
    if (pods.length !== replicas)
      throw new Error(`the surviving node has ${pods.length} pods instead of ${replicas} in ${checkout}`)
    return [{ name: 'advance 6m', unit: 'ms', value: tookMs, isCost: true }]
  } finally {
    await cluster.stop()
  }
}
