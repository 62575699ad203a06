// Generates a cluster's nodes and workloads, and the fault that it suffers, from its number.

import { integerBelow, pick, type Random, seededRandom } from '../../../lib/runtime/std/index.js'
import { drawWorkload, poolLabel, priorityClasses, storageObjects, zoneLabel } from './random-workload.js'

export interface ClusterFault {
  /** A lost node never returns. Nodes are drained one after another, and stay cordoned. */
  readonly action: 'lose' | 'drain'
  readonly nodes: string[]
}

const between = (random: Random, min: number, max: number): number => min + integerBelow(random, max - min + 1)
const workloadsPerPoolMax = 7

export function drawCluster(number: number): { nodes: any[]; objects: any[]; fault: ClusterFault } {
  const random = seededRandom(number)
  const zones = ['a', 'b', 'c'].slice(0, pick(random, [2, 3, 3, 3]))
  const pools = ['general', 'large', 'special'].slice(0, between(random, 1, 3)).map(name => ({
    name,
    zones,
    size: name === 'general' ? between(random, 3, 8) : between(random, 2, 4),
    cores: pick(random, name === 'general' ? [2, 4] : [4, 8]),
    isTainted: name === 'special',
    usedShare: pick(random, [0.4, 0.55, 0.7, 0.8, 0.9])
  }))
  const nodes = pools.flatMap(pool => Array.from({ length: pool.size }, (_, index) => nodeOf(pool, index)))
  const workloads = pools.flatMap(pool => fillPool(random, pool, nodes))
  // As in a cluster that has run for long, no important pod waits behind a less important one.
  workloads.sort((a, b) => b.priority - a.priority)
  const objects = [...priorityClasses, ...storageObjects, agent, ...workloads.flatMap(each => each.objects)]
  return { nodes, objects, fault: drawFault(random, nodes) }
}

function nodeOf({ name: pool, zones, cores, isTainted }, index: number) {
  const name = `${pool}-${index + 1}`
  const labels = { 'kubernetes.io/hostname': name, [poolLabel]: pool, [zoneLabel]: zones[index % zones.length] }
  const capacity = { cpu: String(cores), memory: `${4 * cores}Gi`, pods: '110' }
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels },
    spec: isTainted ? { taints: [{ key: 'dedicated', value: pool, effect: 'NoSchedule' }] } : {},
    status: {
      capacity,
      allocatable: { ...capacity, cpu: `${1000 * cores - 100}m`, memory: `${4096 * cores - 700}Mi` },
      nodeInfo: { kubeletVersion: 'v1.34.3' }
    }
  }
}

/** Adds workloads until they request the pool's share of its cores. */
function fillPool(random: Random, pool, allNodes: any[]) {
  const nodes = allNodes.filter(({ metadata }) => metadata.labels[poolLabel] === pool.name)
  const count = between(random, 3, workloadsPerPoolMax)
  const weights = Array.from({ length: count }, () => between(random, 1, 4))
  const milliCoresPerWeight = (1000 * pool.cores * pool.size * pool.usedShare) / weights.reduce((a, b) => a + b)
  return weights.map((weight, index) =>
    drawWorkload(random, { pool, nodes, index, milliCores: weight * milliCoresPerWeight })
  )
}

const agent = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'agent' },
  spec: {
    selector: { matchLabels: { app: 'agent' } },
    template: {
      metadata: { labels: { app: 'agent' } },
      spec: {
        priorityClassName: 'high',
        tolerations: [{ operator: 'Exists' }],
        containers: [{ name: 'agent', image: 'example.com/agent', resources: { requests: { cpu: '50m' } } }]
      }
    }
  }
}

function drawFault(random: Random, nodes: any[]): ClusterFault {
  const { labels } = pick(random, nodes).metadata
  const namesLike = (label: string): string[] =>
    nodes.filter(({ metadata }) => metadata.labels[label] === labels[label]).map(({ metadata }) => metadata.name)
  return pick<ClusterFault>(random, [
    { action: 'lose', nodes: namesLike(zoneLabel) },
    { action: 'lose', nodes: namesLike(zoneLabel) },
    { action: 'lose', nodes: namesLike('kubernetes.io/hostname') },
    { action: 'drain', nodes: namesLike('kubernetes.io/hostname') },
    { action: 'drain', nodes: namesLike(poolLabel).slice(0, between(random, 2, 3)) }
  ])
}
