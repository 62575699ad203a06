// The `decisions` benchmark measures how many pods the scheduler places per second of CPU time. It covers only the
// scheduling algorithm, and excludes the more expensive binding through the API.

import type { Node, Pod } from '../lib/kubernetes/kinds/index.js'
import { Scheduler } from '../lib/kubernetes/scheduler/index.js'
import { seededRandom } from '../lib/runtime/std/index.js'
import type { Scenario } from './scenario.js'

const warmUpPods = 300
const pods = 2000
const workloads = 20

export const decisions: Scenario = {
  name: 'decisions',
  description: `${pods} pods of ${workloads} workloads that spread over zones, each placed on its node: by processor time, without the API`,
  targets: [
    { measurement: 'at 100 nodes', at: 'least', value: 1000 },
    { measurement: 'at 1000 nodes', at: 'least', value: 500 }
  ],
  run: async () => [100, 1000].map(nodes => ({ name: `at ${nodes} nodes`, unit: 'pods/s', value: measureRate(nodes) }))
}

function measureRate(nodes: number): number {
  const scheduler = new Scheduler({ random: seededRandom(1) })
  for (let i = 0; i < nodes; i++) scheduler.nodeSet(node(i), 0)
  let beforeMicros = 0
  for (let i = 0; i < warmUpPods + pods; i++) {
    if (i === warmUpPods) beforeMicros = cpuMicros()
    const object = pod(i)
    scheduler.podSet(object, 0)
    const decision = scheduler.next(0)
    if (decision?.kind !== 'bind') throw new Error(`not placed: ${decision?.kind}`)
    scheduler.bound(decision.pod.uid)
    scheduler.podSet({ ...object, spec: { ...object.spec, nodeName: decision.nodeName } }, 0)
  }
  return Math.round(pods / ((cpuMicros() - beforeMicros) / 1e6))
}

function cpuMicros(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}

const node = (index: number): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: {
    name: `n${index}`,
    labels: { 'kubernetes.io/hostname': `n${index}`, 'topology.kubernetes.io/zone': `z${index % 3}` }
  },
  spec: {},
  status: { allocatable: { cpu: '64', memory: '256Gi', pods: '500' } }
})

function pod(index: number): Pod {
  const labels = { app: `a${index % workloads}` }
  const zones = {
    topologyKey: 'topology.kubernetes.io/zone',
    maxSkew: 1,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: labels }
  }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `p${index}`, namespace: 'default', uid: `p${index}`, labels },
    spec: {
      containers: [{ name: 'c', image: 'nginx:1', resources: { requests: { cpu: '100m', memory: '100Mi' } } }],
      topologySpreadConstraints: [zones]
    }
  }
}
