// Measures the cost of a node and of a pod in a cluster of several kabuki instances that share one etcd.
// docs/reference/machines.md computes its limits from these results.
//
// "API thread" is the CPU time of the single thread that serves a member's API. A "follower" is a member that has no
// clients and only keeps its caches up to date. The results include the cluster's idle work, which is comparatively
// small.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ensurePki } from '../lib/hosts/threads/index.js'
import { ClusterProcess, kabukiCommand, quickTiming } from './cluster-process.js'
import { heapProbeEnv, measureHeaps } from './heap-probe-client.js'
import { credentialsOf, HttpLoad, requireSuccess } from './http-load.js'
import { ImitatedNode } from './imitated-node.js'
import { residentBytes, threadCpuMs } from './process-usage.js'
import { readRevision, readWritesBetween, totalBytes } from './read-past-etcd-writes.js'
import { RealEtcd } from './real-etcd.js'
import type { BenchmarkSettings, Measurement } from './scenario.js'
import { deployAndWait } from './thousand-nodes.js'

const inFlight = 32
const timeoutMs = 600_000
const pollMs = 5
const warmUpNodes = 100
const warmUpRenewals = 2_000
const measuredRenewals = 2_000
const sliceChanges = 20
const sliceEndpoints = 20
const podsPerNode = 4
/** While these unmeasured pods start, V8 compiles our code and the watch cache's event history fills up. */
const warmUpPods = 600
const lists = 300
/** The interval at which a kubelet renews its Lease. */
const renewMs = 10_000
const podsOfNoNode = '/api/v1/pods?resourceVersion=0&fieldSelector=spec.nodeName%3Dnone'
const slices = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices'

interface Members {
  readonly etcdUrl: string
  /** The member that holds the leader leases. It has no nodes. */
  readonly first: ClusterProcess
  readonly follower: ClusterProcess
  add(...options: readonly string[]): Promise<ClusterProcess>
}

/** A cumulative quantity, such as a thread's CPU time. */
interface Meter {
  readonly name: string
  readonly unit: string
  read(): number | Promise<number>
}

const nodeCount = ({ long }: BenchmarkSettings): number => (long ? 5_000 : 300)
const threadCpuMeter = (name: string, { pid }: ClusterProcess, threadName = 'apiserver'): Meter => ({
  name,
  unit: 'µs',
  read: () => threadCpuMs(pid, threadName) * 1e3
})
const residentMemoryMeter = (name: string, { pid }: ClusterProcess): Meter => ({
  name,
  unit: 'kB',
  read: () => residentBytes(pid) / 1e3
})
const heapMeter = (name: string, member: ClusterProcess, threadName = 'apiserver'): Meter => ({
  name,
  unit: 'kB',
  read: async () => Number((await measureHeaps(member))[threadName]) / 1e3
})

async function until(label: string, condition: () => boolean): Promise<void> {
  for (const untilMs = performance.now() + timeoutMs; !condition(); await sleep(pollMs))
    if (performance.now() > untilMs) throw new Error(`not within ${timeoutMs / 1000} s: ${label}`)
}

/** Returns the change of each meter during `action`, divided by `count`. */
async function measurePerItem(
  label: string,
  count: number,
  meters: readonly Meter[],
  action: () => Promise<unknown>
): Promise<Measurement[]> {
  const read = async (): Promise<number[]> => {
    const values: number[] = []
    for (const meter of meters) values.push(await meter.read())
    return values
  }
  const before = await read()
  await action()
  const after = await read()
  return meters.map(({ name, unit }, index) => ({
    name: `${label}: ${name}`,
    unit,
    value: (Number(after[index]) - Number(before[index])) / count
  }))
}

async function withMembers(use: (members: Members) => Promise<Measurement[]>): Promise<Measurement[]> {
  const etcd = await RealEtcd.start(1)
  if (etcd === undefined) throw new Error('not on the PATH: etcd')
  const etcdUrl = `http://${etcd.endpoints[0]}`
  const started: ClusterProcess[] = []
  const start = async (...options: readonly string[]): Promise<ClusterProcess> => {
    const shared = ['--etcd-servers', etcdUrl, '--service-cluster-ip-range', '10.96.0.0/16', '--runtime', 'simulated']
    started.push(
      await ClusterProcess.startWithCommand(kabukiCommand, [...quickTiming, ...shared, ...options], {
        ...process.env,
        ...heapProbeEnv
      })
    )
    return started.at(-1) as ClusterProcess
  }
  try {
    const first = await start('--nodes', '0')
    const keys = path.join(first.dataDir, 'handed-over')
    execFileSync(kabukiCommand, ['member', 'keys', keys, '--data-dir', first.dataDir], { stdio: 'pipe' })
    const add = (...options: readonly string[]) => start('--member-keys', keys, ...options)
    return await use({ etcdUrl, first, follower: await add('--nodes', '0'), add })
  } finally {
    await Promise.all(started.map(member => member.stop()))
    await etcd.stop()
  }
}

export const measureImitatedNodes = (settings: BenchmarkSettings): Promise<Measurement[]> =>
  withMembers(async ({ first, follower }) => {
    const count = nodeCount(settings)
    const credentials = credentialsOf(first.kubeconfig)
    // We use a copy, because `ensurePki` may write to the directory.
    const directory = path.join(first.dataDir, 'pki-copy')
    fs.cpSync(path.join(first.dataDir, 'pki'), directory, { recursive: true })
    const pki = ensurePki({ directory, nowMs: Date.now() })
    const admin = new HttpLoad(credentials, 1)
    const nodes: ImitatedNode[] = []
    const register = async () => {
      const node = new ImitatedNode(`far-${nodes.length}`, credentials.server, pki)
      nodes.push(node)
      await node.register()
      return node.renewLease()
    }
    const renew = (times: number) =>
      admin.runRequests(inFlight, timeoutMs, n => (nodes[n % count] as ImitatedNode).renewLease(), times)
    const apiThreadMeter = threadCpuMeter('API thread', first)
    try {
      await admin.runRequests(inFlight, timeoutMs, register, warmUpNodes)
      const memoryMeters = [heapMeter('heap of the API thread', first), residentMemoryMeter('resident memory', first)]
      const registrationCosts: Measurement[] = []
      const memoryCosts = await measurePerItem('it stays', count - warmUpNodes, memoryMeters, async () => {
        const action = () => admin.runRequests(inFlight, timeoutMs, register, count - warmUpNodes)
        registrationCosts.push(
          ...(await measurePerItem('an imitated node arrives', count - warmUpNodes, [apiThreadMeter], action))
        )
      })
      await renew(warmUpRenewals)
      const meters = [
        apiThreadMeter,
        threadCpuMeter('etcd thread', first, 'etcd-storage'),
        threadCpuMeter('API thread of a follower', follower)
      ]
      const renewalCosts = await measurePerItem('it renews its Lease', measuredRenewals, meters, () =>
        renew(measuredRenewals)
      )
      requireSuccess(await admin.request('POST', slices, sliceOf(0)))
      await changeSlice(admin, nodes, 1)
      const sliceEventCosts = await measurePerItem(
        'it is told of an EndpointSlice',
        count * sliceChanges,
        [apiThreadMeter],
        () => changeSlice(admin, nodes, 1 + sliceChanges)
      )
      return [...registrationCosts, ...memoryCosts, ...renewalCosts, ...sliceEventCosts]
    } finally {
      for (const load of [admin, ...nodes]) load.close()
    }
  })

/** Builds an EndpointSlice as the controller would for a Service with `sliceEndpoints` pods. */
const sliceOf = (change: number) => ({
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: { name: 'web', labels: { 'kubernetes.io/service-name': 'web' } },
  addressType: 'IPv4',
  ports: [{ port: 80 }],
  endpoints: Array.from({ length: sliceEndpoints }, (_, n) => ({
    addresses: [`10.244.${change}.${n + 2}`],
    conditions: { ready: true, serving: true, terminating: false },
    nodeName: `far-${n}`,
    targetRef: { kind: 'Pod', namespace: 'default', name: `web-6799fc88d8-${10_000 + n}`, uid: crypto.randomUUID() }
  }))
})

/**
 * Makes each change only after all nodes have received the previous one, so that no two events share a socket write.
 */
async function changeSlice(admin: HttpLoad, nodes: readonly ImitatedNode[], firstChange: number): Promise<void> {
  for (let change = firstChange; change < firstChange + sliceChanges; change++) {
    const before = nodes.map(node => node.sliceEvents)
    requireSuccess(await admin.request('PUT', `${slices}/web`, sliceOf(change)))
    await until('all nodes are told', () => nodes.every((node, index) => node.sliceEvents !== before[index]))
  }
}

export const measureSimulatedNodes = (settings: BenchmarkSettings): Promise<Measurement[]> =>
  withMembers(async members => {
    const { etcdUrl, first, follower, add } = members
    const count = nodeCount(settings)
    const nodeHost = await add('--nodes', String(count))
    const memory = (residentBytes(nodeHost.pid) - residentBytes(follower.pid)) / count / 1e3
    await deployAndWait(first, warmUpPods, 'uncounted')
    const pods = await measurePodCosts(members, nodeHost, count * podsPerNode)
    const meters = [
      threadCpuMeter('API thread', nodeHost),
      { name: 'its whole process', unit: 'µs', read: () => nodeHost.cpuMs() * 1e3 }
    ]
    const idle = await measureWithWrites(
      etcdUrl,
      /\/leases\/kube-node-lease\//,
      'a simulated node, in 10 s',
      count,
      meters,
      () => sleep(renewMs)
    )
    return [{ name: 'a simulated node: resident memory', unit: 'kB', value: memory }, ...idle, ...pods]
  })

/** `nodeHost` is the member that runs the nodes. */
async function measurePodCosts(
  { etcdUrl, first, follower }: Members,
  nodeHost: ClusterProcess,
  count: number
): Promise<Measurement[]> {
  const threads = [
    threadCpuMeter("API thread of its node's member", nodeHost),
    threadCpuMeter('API thread of the leaders', first),
    threadCpuMeter('API thread of a follower', follower),
    threadCpuMeter('scheduler', first, 'scheduler'),
    threadCpuMeter('controller manager', first, 'controller-manager')
  ]
  const heaps = [
    heapMeter('heap of the API thread', first),
    heapMeter('heap of the scheduler', first, 'scheduler'),
    heapMeter('heap of the controller manager', first, 'controller-manager')
  ]
  const measurements: Measurement[] = []
  const running = await measurePerItem('a pod runs', count, heaps, async () => {
    measurements.push(
      ...(await measureWithWrites(etcdUrl, /\/(pods|events)\//, 'a pod starts', count, threads, () =>
        deployAndWait(first, count)
      ))
    )
  })
  const load = new HttpLoad(credentialsOf(first.kubeconfig), 1)
  const list = () =>
    load.runRequests(inFlight, timeoutMs, () => load.request('GET', podsOfNoNode).then(requireSuccess), lists)
  try {
    await list()
    const thousands = (lists * (count + warmUpPods)) / 1e3
    const listing = await measurePerItem(
      'a node lists its pods, for each 1,000 of the cluster',
      thousands,
      [threadCpuMeter('API thread', first)],
      list
    )
    return [...measurements, ...running, ...listing]
  } finally {
    load.close()
  }
}

/** Like `measurePerItem`, but also measures the writes to the etcd keys that match `keys`. */
async function measureWithWrites(
  etcdUrl: string,
  keys: RegExp,
  ...args: Parameters<typeof measurePerItem>
): Promise<Measurement[]> {
  const [label, count] = args
  const from = await readRevision(etcdUrl)
  const measurements = await measurePerItem(...args)
  const written = (await readWritesBetween(etcdUrl, from, await readRevision(etcdUrl))).filter(({ key }) =>
    keys.test(key)
  )
  return [
    { name: `${label}: writes to etcd`, unit: 'keys', value: written.length / count },
    { name: `${label}: bytes to etcd`, unit: 'bytes', value: totalBytes(written) / count },
    ...measurements
  ]
}
