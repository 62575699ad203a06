// The `rollout` benchmark measures the time from the creation of a Deployment until its last pod is available, on a new
// cluster whose controllers have not run yet.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterProcess, warmUpMs, withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { median } from './measurement-rounds.js'
import type { Scenario } from './scenario.js'

const rounds = 3 // Each round uses a new cluster.
const replicas = 3
const pollMs = 10
const timeoutMs = 30_000

export const rollout: Scenario = {
  name: 'rollout',
  description: `a deployment of ${replicas} by API, cold controllers, until every replica is available; median of ${rounds} clusters`,
  targets: [{ measurement: 'create to rolled out', at: 'most', value: 1000 }],
  async run() {
    // This writes the code caches.
    await withCluster(['--ephemeral'], cluster => measureRolloutMs(cluster).then(() => sleep(warmUpMs)))
    const tookMs: number[] = []
    for (let round = 0; round < rounds; round++) tookMs.push(await withCluster(['--ephemeral'], measureRolloutMs))
    return [{ name: 'create to rolled out', unit: 'ms', value: median(tookMs), also: { leastMs: Math.min(...tookMs) } }]
  }
}

async function measureRolloutMs({ kubeconfig }: ClusterProcess): Promise<number> {
  const load = new HttpLoad(credentialsOf(kubeconfig), 1)
  const path = '/apis/apps/v1/namespaces/default/deployments'
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const startMs = performance.now()
  try {
    const created = await load.request('POST', path, {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web' },
      spec: { replicas, selector: { matchLabels: labels }, template }
    })
    if (created.status !== 201) throw new Error(`not created: ${created.body}`)
    for (;;) {
      const { status } = JSON.parse((await load.request('GET', `${path}/web`)).body.toString())
      if (status?.availableReplicas === replicas) return performance.now() - startMs
      if (performance.now() - startMs > timeoutMs)
        throw new Error(`not rolled out after ${timeoutMs / 1000} s: ${JSON.stringify(status)}`)
      await sleep(pollMs)
    }
  } finally {
    load.close()
  }
}
