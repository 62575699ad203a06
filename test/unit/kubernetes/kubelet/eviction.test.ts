// Tests node-pressure eviction and graceful node shutdown: the order in which pods are terminated, and the statuses and
// events that report it.

import t from 'tap'
import type { Node, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { NodePressure } from '../../../../lib/kubernetes/kubelet/eviction/node-pressure.js'
import {
  evictionMessage,
  type PodConsumption,
  rankForEviction
} from '../../../../lib/kubernetes/kubelet/eviction/ranking.js'
import { findShortfalls, type Pressure, thresholds } from '../../../../lib/kubernetes/kubelet/eviction/thresholds.js'
import { type ShutdownGrace, shutdownGroups } from '../../../../lib/kubernetes/kubelet/node/shutdown.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

const gibi = 2 ** 30
const mebi = 2 ** 20

function podOf(
  name: string,
  { priority = 0, memory = '', spec = {} }: { priority?: number; memory?: string; spec?: Partial<Pod['spec']> } = {}
): Pod {
  const resources = memory === '' ? {} : { resources: { requests: { memory } } }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', uid: name },
    spec: { priority, containers: [{ name: 'app', ...resources }], ...spec }
  }
}

const consumption = (pod: Pod, memory: number, pids = 1, disk = 0): PodConsumption => ({
  pod,
  used: { memory, disk, pids },
  containers: new Map([['app', { memory, disk }]])
})

t.test('eviction ranks pods by usage above their requests and by priority', t => {
  const modest = consumption(podOf('modest', { memory: '1Gi' }), 900 * mebi, 9)
  const greedy = consumption(podOf('greedy', { memory: '100Mi' }), 300 * mebi, 1)
  const greedier = consumption(podOf('greedier', { memory: '100Mi' }), 500 * mebi, 2)
  const highPriority = consumption(podOf('dear', { memory: '100Mi', priority: 1000 }), 800 * mebi, 3)
  const idle = consumption(podOf('idle', { priority: -1 }), 0, 1, 5)
  const all = [modest, highPriority, idle, greedy, greedier]
  const order = (name: string): string[] => {
    const threshold = thresholds.find(candidate => candidate.name === name)
    return threshold === undefined ? [] : rankForEviction(all, threshold).map(({ pod }) => pod.metadata.name ?? '')
  }
  t.strictSame(order('memory'), ['greedier', 'greedy', 'dear', 'idle', 'modest'])
  t.strictSame(order('pids'), ['idle', 'modest', 'greedier', 'greedy', 'dear'])
  t.equal(order('disk')[0], 'idle', 'the only pod that uses disk is evicted first')
  t.end()
})

t.test("crossing a threshold causes node pressure and an eviction message with the pod's usage", t => {
  const capacity = { memory: 16 * gibi, disk: 100 * gibi, pids: 1000 }
  const pressuresAt = (used: Partial<typeof capacity>): string[] =>
    findShortfalls(capacity, { memory: 0, disk: 0, pids: 0, ...used }).map(({ threshold }) => threshold.pressure)
  t.strictSame(pressuresAt({}), [])
  t.strictSame(pressuresAt({ memory: 16 * gibi - 100 * mebi }), [])
  t.strictSame(pressuresAt({ memory: 16 * gibi - 99 * mebi }), ['MemoryPressure'])
  t.strictSame(pressuresAt({ disk: 86 * gibi, pids: 901 }), ['DiskPressure', 'PIDPressure'])
  const [shortfall] = findShortfalls(capacity, { memory: 16 * gibi - 50 * mebi, disk: 0, pids: 0 })
  t.ok(shortfall)
  if (shortfall === undefined) return t.end()
  const low = 'The node was low on resource: memory. Threshold quantity: 100Mi, available: 50Mi. '
  const rows: [pod: Pod, usedBytes: number, more: string][] = [
    [podOf('a', { memory: '64Mi' }), 64 * mebi, ''],
    [
      podOf('a', { memory: '64Mi' }),
      65 * mebi,
      'Container app was using 65Mi, request is 64Mi, has larger consumption of memory. '
    ],
    [podOf('a'), mebi, 'Container app was using 1Mi, request is 0, has larger consumption of memory. ']
  ]
  for (const [pod, usedBytes, suffix] of rows)
    t.equal(evictionMessage(consumption(pod, usedBytes), shortfall), low + suffix)
  t.end()
})

t.test('a node under pressure rejects new pods depending on their QoS class, tolerations and priority', t => {
  const tolerations = [{ key: 'node.kubernetes.io/memory-pressure', operator: 'Exists' }]
  const rows: [pressures: Pressure[], pod: Pod, message: string | undefined][] = [
    [[], podOf('plain'), undefined],
    [['MemoryPressure'], podOf('plain'), 'The node had condition: [MemoryPressure]. '],
    [['MemoryPressure'], podOf('burstable', { memory: '1Mi' }), undefined],
    [['MemoryPressure'], podOf('tolerant', { spec: { tolerations } }), undefined],
    [
      ['PIDPressure', 'MemoryPressure'],
      podOf('tolerant', { spec: { tolerations } }),
      'The node had condition: [MemoryPressure PIDPressure]. '
    ],
    [['DiskPressure'], podOf('burstable', { memory: '1Mi' }), 'The node had condition: [DiskPressure]. '],
    [['DiskPressure'], podOf('critical', { priority: 2_000_000_000 }), undefined]
  ]
  for (const [pressures, pod, message] of rows) {
    const pressure = new NodePressure()
    pressure.observe(pressures, 1_000)
    t.equal(pressure.checkAdmission(pod, 2_000)?.message, message, `${pressures} ${pod.metadata.name}`)
    t.equal(pressure.checkAdmission(pod, 302_000), undefined, 'the pressure ends after five minutes')
    pressure.isShuttingDown = true
    t.equal(pressure.checkAdmission(pod, 2_000)?.reason, 'NodeShutdown')
  }
  t.end()
})

t.test('node shutdown groups pods by ascending priority', t => {
  const graces: ShutdownGrace[] = [
    { priority: 2_000_000_000, seconds: 10 },
    { priority: 0, seconds: 20 },
    { priority: 1000, seconds: 5 }
  ]
  const pods = [
    podOf('low', { priority: -5 }),
    podOf('none'),
    podOf('edge', { priority: 1000 }),
    podOf('system', { priority: 2_000_001_000 })
  ]
  const groups = shutdownGroups(graces, pods).map(group => [
    group.seconds,
    ...group.pods.map(({ metadata }) => metadata.name)
  ])
  t.strictSame(groups, [
    [20, 'low', 'none'],
    [5, 'edge'],
    [10, 'system']
  ])
  t.strictSame(shutdownGroups(graces, []), [], 'groups without pods are skipped')
  t.end()
})

const web = { containers: [{ name: 'web', image: 'nginx' }] }
const conditionsOf = (cluster: Cluster): Record<string, string> =>
  Object.fromEntries(
    (cluster.get<Node>('/api/v1/nodes/worker-1')?.status?.conditions ?? []).map(({ type, status, reason }) => [
      type,
      `${status} ${reason}`
    ])
  )

/** Its container ignores SIGTERM, and so exits with 137. */
const stubborn = { containers: [{ name: 'web', image: 'busybox', command: ['sleep', '1000'] }] }

t.test('a node that runs out of memory evicts only as many pods as needed, and then recovers', async t => {
  const cluster = new Cluster({ args: { runtime: 'simulated' } })
  cluster.create('small', web, { annotations: { 'kabuki.dev/memory-usage': '10Mi' } })
  cluster.create('large', stubborn, { annotations: { 'kabuki.dev/memory-usage': '500Mi' } })
  cluster.until('both run', () => cluster.ready('small') && cluster.ready('large'))
  const exhaust = (resources: readonly 'memory'[]) =>
    cluster.world.client.call(kubeletAddress, 5_000, 'exhaust', { resources })
  t.ok(exhaust(['memory']).ok)
  cluster.until('one is evicted', () => cluster.pod('large')?.status?.phase === 'Failed')
  t.match(cluster.pod('large')?.status, {
    reason: 'Evicted',
    message: /^The node was low on resource: memory\. .*Container web was using 500Mi, request is 0/
  })
  t.hasStrict(
    cluster.pod('large')?.status?.conditions?.find(({ type }) => type === 'DisruptionTarget'),
    { type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet' }
  )
  cluster.until(
    'the node reports memory pressure',
    () => conditionsOf(cluster).MemoryPressure === 'True KubeletHasInsufficientMemory'
  )
  t.match(cluster.events('worker-1').join('\n'), /EvictionThresholdMet: Attempting to reclaim memory/)
  cluster.create('late', web)
  cluster.until('the late pod is rejected', () => cluster.pod('late')?.status?.reason === 'Evicted')
  cluster.advance(60_000)
  t.ok(cluster.ready('small'), 'the small pod keeps running because enough memory was freed')
  exhaust([])
  cluster.advance(200_000)
  t.match(conditionsOf(cluster).MemoryPressure, /True/)
  cluster.advance(120_000)
  cluster.until(
    'the memory pressure clears',
    () => conditionsOf(cluster).MemoryPressure === 'False KubeletHasSufficientMemory'
  )
})

t.test('a node that shuts down terminates its pods in priority order', async t => {
  const cluster = new Cluster({ args: { runtime: 'simulated' } })
  cluster.create('web', stubborn)
  cluster.create('critical', { ...web, priority: 2_000_000_000 })
  cluster.until('both run', () => cluster.ready('web') && cluster.ready('critical'))
  const graces = [
    { priority: 0, seconds: 20 },
    { priority: 2_000_000_000, seconds: 10 }
  ]
  const shutDown = () => cluster.world.client.call(kubeletAddress, 5_000, 'shutDown', { graces })
  t.hasStrict(shutDown(), { ok: true, value: false })
  cluster.until('web has ended', () => cluster.pod('web')?.status?.phase === 'Failed')
  const message = 'Pod was terminated in response to imminent node shutdown.'
  t.hasStrict(cluster.pod('web')?.status, { reason: 'Terminated', message })
  cluster.until('all pods have terminated', () => (shutDown() as { readonly value?: boolean }).value === true)
  t.equal(cluster.pod('critical')?.status?.phase, 'Succeeded', 'a pod that exits with 0 has succeeded')
  t.equal(cluster.pod('critical')?.status?.reason, undefined)
  t.equal(conditionsOf(cluster).Ready, 'False KubeletNotReady')
  cluster.create('late', web)
  cluster.until('the late pod is rejected', () => cluster.pod('late')?.status?.reason === 'NodeShutdown')
  cluster.world.client.call(kubeletAddress, 5_000, 'shutDown', { graces: undefined })
  cluster.until(
    'the node is ready after the shutdown is cancelled',
    () => conditionsOf(cluster).Ready === 'True KubeletReady'
  )
  t.match(cluster.events('worker-1').join('\n'), /Shutdown: Shutdown manager detected shutdown cancellation/)
})
