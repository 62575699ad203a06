// nodes: a cluster of a thousand nodes whose containers are simulated: its start, its memory, ten pods on each, and what it costs idle.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterProcess, withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { residentBytes } from './processor.js'
import type { Figure, Scenario, Settings } from './scenario.js'

const podsPerNode = 10
const pollMs = 250
const timeoutMs = 900_000
const settleMs = 30_000
const measureMs = 30_000
const path = '/apis/apps/v1/namespaces/default/deployments'

export const nodes: Scenario = {
  name: 'nodes',
  what: `1,000 simulated nodes (--long: 5,000) until all are Ready; a Deployment of ${podsPerNode} pods a node until all run; then nothing`,
  marks: [
    { figure: 'start to ready', at: 'most', value: 20 },
    { figure: 'memory', at: 'most', value: 1500 },
    { figure: 'pods running', at: 'most', value: 30 },
    { figure: 'processor', at: 'most', value: 50 }
  ],
  run({ long }: Settings) {
    const count = long ? 5000 : 1000
    return withCluster(['--ephemeral', '--runtime', 'simulated', '--nodes', String(count)], async cluster => {
      const start = { name: 'start to ready', unit: 's', value: cluster.readyMs / 1e3, also: { cpuS: cluster.cpuMs() / 1e3 } }
      const memory = { name: 'memory', unit: 'MB resident', value: residentBytes(cluster.pid) / 1e6 }
      const pods = await deployed(cluster, count * podsPerNode)
      await sleep(settleMs)
      const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
      await sleep(measureMs)
      const share = (100 * (cluster.cpuMs() - cpuMs)) / (performance.now() - startMs)
      const full = { name: 'memory with pods', unit: 'MB resident', value: residentBytes(cluster.pid) / 1e6 }
      return [start, memory, pods, full, { name: 'processor', unit: '% of a core', value: share }]
    })
  }
}

export async function deployed(cluster: ClusterProcess, replicas: number, name = 'web'): Promise<Figure> {
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  const labels = { app: name }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
  try {
    const spec = { replicas, selector: { matchLabels: labels }, template }
    const created = await load.request('POST', path, { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec })
    if (created.status !== 201) throw new Error(`not created: ${created.body}`)
    for (;;) {
      const { status } = JSON.parse((await load.request('GET', `${path}/${name}`)).body.toString())
      if (status?.readyReplicas === replicas) break
      if (performance.now() - startMs > timeoutMs) throw new Error(`not running after ${timeoutMs / 1000} s: ${JSON.stringify(status)}`)
      await sleep(pollMs)
    }
  } finally {
    load.close()
  }
  const tookS = (performance.now() - startMs) / 1e3
  return { name: 'pods running', unit: 's', value: tookS, also: { cpuS: (cluster.cpuMs() - cpuMs) / 1e3 } }
}
