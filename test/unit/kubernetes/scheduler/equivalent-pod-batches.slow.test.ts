// Tests that caching plugin results for equivalent pods changes no filter result and no score.

import t from 'tap'
import type { Taint } from '../../../../lib/kubernetes/kinds/index.js'
import { Batches } from '../../../../lib/kubernetes/scheduler/equivalent-pod-batches.js'
import { findNodes, scoreNodes } from '../../../../lib/kubernetes/scheduler/filter-and-score.js'
import { Cluster, defaultPlugins } from '../../../../lib/kubernetes/scheduler/index.js'
import { integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'
import { clusterOf, info, node, type PodOptions, pod } from './fixtures.js'

const zone = 'topology.kubernetes.io/zone'
const labels = { app: 'web' }
const inZone = { matchExpressions: [{ key: zone, operator: 'In', values: ['a'] }] }
const spread = { maxSkew: 1, topologyKey: zone, labelSelector: { matchLabels: labels } }
const podVariants: readonly PodOptions[] = [
  {},
  { requests: { cpu: '0', memory: '0' } },
  { requests: { cpu: '1' } },
  { requests: { cpu: '1', 'example.com/gpu': '1' } },
  { spec: { containers: [{ name: 'c', ports: [{ containerPort: 80, hostPort: 80 }] }] } },
  { spec: { tolerations: [{ operator: 'Exists' }] } },
  { spec: { nodeSelector: { [zone]: 'b' } } },
  {
    spec: {
      affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [inZone] } } }
    }
  },
  {
    spec: {
      affinity: {
        nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 5, preference: inZone }] }
      }
    }
  },
  { spec: { topologySpreadConstraints: [{ ...spread, whenUnsatisfiable: 'DoNotSchedule' }] } },
  { spec: { topologySpreadConstraints: [{ ...spread, whenUnsatisfiable: 'ScheduleAnyway' }] } }
]
const taints: readonly Taint[][] = [
  [],
  [],
  [{ key: 'k', effect: 'NoSchedule' }],
  [{ key: 'k', effect: 'PreferNoSchedule' }]
]

function verdicts(name: string, options: PodOptions, cluster: Cluster, batch: number) {
  const incoming = info(pod(name, options))
  const { nodes, diagnosis } = findNodes(incoming, cluster, { start: 0, batch })
  const scores = scoreNodes(incoming, cluster, nodes, defaultPlugins, batch)
  const rows = nodes.map((item, at) => `${item.name} ${scores[at]}`)
  return [...rows, ...[...diagnosis().rejections].map(([nodeName, { reasons }]) => `${nodeName} ${reasons}`)]
    .sort()
    .join('\n')
}

/** Returns a cluster with the same nodes and pods, but without cached results. */
function copyOf(cluster: Cluster): Cluster {
  const copy = clusterOf(cluster.nodes.flatMap(item => item.node ?? []))
  for (const { name, pods } of cluster.nodes) for (const item of pods.values()) copy.setPod(item, name)
  copy.workloads.setService('default', 'web', labels)
  return copy
}

t.test('scheduling results that are cached for equivalent pods equal those computed from scratch', async t => {
  const differences: string[] = []
  for (let seed = 1; seed <= 10; seed++) {
    const random = seededRandom(seed)
    const pick = <T>(list: readonly T[]): T => list[integerBelow(random, list.length)] as T
    const cluster = copyOf(new Cluster())
    const batches = new Batches()
    let variant = pick(podVariants)
    for (let step = 0; step < 200; step++) {
      const name = `n${integerBelow(random, 6)}`
      const allocatable = { cpu: pick(['2', '4']), 'example.com/gpu': pick(['0', '2']) }
      const spec = { taints: pick(taints), unschedulable: random() < 0.1 }
      if (random() < 0.4)
        cluster.setNode(node(name, { labels: pick([{}, { [zone]: 'a' }, { [zone]: 'b' }]), allocatable, spec }))
      if (random() < 0.05) cluster.deleteNode(name)
      if (random() < 0.6) cluster.deletePod(`uid-p${integerBelow(random, step + 1)}`)
      if (random() < 0.3) variant = pick(podVariants)
      const options = { ...variant, metadata: { labels } }
      const incoming = info(pod(`p${step}`, options))
      if (verdicts('new', options, cluster, batches.next(incoming)) !== verdicts('new', options, copyOf(cluster), 0))
        differences.push(`seed ${seed}, step ${step}`)
      if (random() < 0.3) cluster.setPod(incoming, name)
    }
  }
  t.strictSame(differences, [])
})
