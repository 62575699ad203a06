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
import { ensurePki } from '../lib/cluster/index.js'
import { ClusterProcess, ownCommand } from './cluster-process.js'
import { bytesOf, revisionOf, writtenBetween } from './etcd-history.js'
import { heapsOf, probing } from './heaps.js'
import { answered, credentialsOf, HttpLoad } from './http-load.js'
import { ImitatedNode } from './imitated-node.js'
import { deployed } from './nodes.js'
import { residentBytes, threadMs } from './processor.js'
import { RealEtcd } from './real-etcd.js'
import type { Figure, Settings } from './scenario.js'

const inFlight = 32
const timeoutMs = 600_000
const pollMs = 5
const nodesUncounted = 100
const renewalsUncounted = 2_000
const renewalsCounted = 2_000
const sliceChanges = 20
const sliceEndpoints = 20
const podsPerNode = 4
/** While these unmeasured pods start, V8 compiles our code and the watch cache's event history fills up. */
const podsUncounted = 600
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

const nodeCount = ({ long }: Settings): number => (long ? 5_000 : 300)
const thread = (name: string, { pid }: ClusterProcess, of = 'apiserver'): Meter => ({
  name,
  unit: 'µs',
  read: () => threadMs(pid, of) * 1e3
})
const resident = (name: string, { pid }: ClusterProcess): Meter => ({ name, unit: 'kB', read: () => residentBytes(pid) / 1e3 })
const heap = (name: string, member: ClusterProcess, of = 'apiserver'): Meter => ({
  name,
  unit: 'kB',
  read: async () => Number((await heapsOf(member))[of]) / 1e3
})

async function until(what: string, holds: () => boolean): Promise<void> {
  for (const untilMs = performance.now() + timeoutMs; !holds(); await sleep(pollMs))
    if (performance.now() > untilMs) throw new Error(`not within ${timeoutMs / 1000} s: ${what}`)
}

/** Returns the change of each meter during `act`, divided by `count`. */
async function metered(what: string, count: number, meters: readonly Meter[], act: () => Promise<unknown>): Promise<Figure[]> {
  const read = async (): Promise<number[]> => {
    const values: number[] = []
    for (const meter of meters) values.push(await meter.read())
    return values
  }
  const before = await read()
  await act()
  const after = await read()
  return meters.map(({ name, unit }, at) => ({ name: `${what}: ${name}`, unit, value: (Number(after[at]) - Number(before[at])) / count }))
}

async function withMembers(use: (members: Members) => Promise<Figure[]>): Promise<Figure[]> {
  const etcd = await RealEtcd.start(1)
  if (etcd === undefined) throw new Error('not on the PATH: etcd')
  const etcdUrl = `http://${etcd.endpoints[0]}`
  const started: ClusterProcess[] = []
  const start = async (...options: readonly string[]): Promise<ClusterProcess> => {
    const shared = ['--etcd-servers', etcdUrl, '--service-cluster-ip-range', '10.96.0.0/16', '--runtime', 'simulated']
    started.push(await ClusterProcess.startBy(ownCommand, [...shared, ...options], { ...process.env, ...probing }))
    return started.at(-1) as ClusterProcess
  }
  try {
    const first = await start('--nodes', '0')
    const keys = path.join(first.dataDir, 'handed-over')
    execFileSync(ownCommand, ['member', 'keys', keys, '--data-dir', first.dataDir], { stdio: 'pipe' })
    const add = (...options: readonly string[]) => start('--member-keys', keys, ...options)
    return await use({ etcdUrl, first, follower: await add('--nodes', '0'), add })
  } finally {
    await Promise.all(started.map(member => member.stop()))
    await etcd.stop()
  }
}

export const measureImitated = (settings: Settings): Promise<Figure[]> =>
  withMembers(async ({ first, follower }) => {
    const count = nodeCount(settings)
    const credentials = credentialsOf(first.kubeconfig)
    const directory = path.join(first.dataDir, 'pki-copy') // We use a copy, because `ensurePki` may write to the directory.
    fs.cpSync(path.join(first.dataDir, 'pki'), directory, { recursive: true })
    const pki = ensurePki({ directory, nowMs: Date.now() })
    const admin = new HttpLoad(credentials, 1)
    const nodes: ImitatedNode[] = []
    const register = async () => {
      const node = new ImitatedNode(`far-${nodes.length}`, credentials.server, pki)
      nodes.push(node)
      await node.register()
      return node.renew()
    }
    const renew = (times: number) => admin.pump(inFlight, timeoutMs, n => (nodes[n % count] as ImitatedNode).renew(), times)
    const serving = thread('API thread', first)
    try {
      await admin.pump(inFlight, timeoutMs, register, nodesUncounted)
      const held = [heap('heap of the API thread', first), resident('resident memory', first)]
      const arriving: Figure[] = []
      const holding = await metered('it stays', count - nodesUncounted, held, async () => {
        const act = () => admin.pump(inFlight, timeoutMs, register, count - nodesUncounted)
        arriving.push(...(await metered('an imitated node arrives', count - nodesUncounted, [serving], act)))
      })
      await renew(renewalsUncounted)
      const meters = [serving, thread('etcd thread', first, 'etcd-storage'), thread('API thread of a follower', follower)]
      const renewing = await metered('it renews its Lease', renewalsCounted, meters, () => renew(renewalsCounted))
      answered(await admin.request('POST', slices, sliceOf(0)))
      await changeSlice(admin, nodes, 1)
      const told = await metered('it is told of an EndpointSlice', count * sliceChanges, [serving], () =>
        changeSlice(admin, nodes, 1 + sliceChanges)
      )
      return [...arriving, ...holding, ...renewing, ...told]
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

/** Makes each change only after all nodes have received the previous one, so that no two events share a socket write. */
async function changeSlice(admin: HttpLoad, nodes: readonly ImitatedNode[], firstChange: number): Promise<void> {
  for (let change = firstChange; change < firstChange + sliceChanges; change++) {
    const before = nodes.map(node => node.sliceEvents)
    answered(await admin.request('PUT', `${slices}/web`, sliceOf(change)))
    await until('all nodes are told', () => nodes.every((node, at) => node.sliceEvents !== before[at]))
  }
}

export const measureSimulated = (settings: Settings): Promise<Figure[]> =>
  withMembers(async members => {
    const { etcdUrl, first, follower, add } = members
    const count = nodeCount(settings)
    const own = await add('--nodes', String(count))
    const memory = (residentBytes(own.pid) - residentBytes(follower.pid)) / count / 1e3
    await deployed(first, podsUncounted, 'uncounted')
    const pods = await podCosts(members, own, count * podsPerNode)
    const meters = [thread('API thread', own), { name: 'its whole process', unit: 'µs', read: () => own.cpuMs() * 1e3 }]
    const idle = await withWrites(etcdUrl, /\/leases\/kube-node-lease\//, 'a simulated node, in 10 s', count, meters, () => sleep(renewMs))
    return [{ name: 'a simulated node: resident memory', unit: 'kB', value: memory }, ...idle, ...pods]
  })

/** `own` is the member that runs the nodes. */
async function podCosts({ etcdUrl, first, follower }: Members, own: ClusterProcess, count: number): Promise<Figure[]> {
  const threads = [
    thread("API thread of its node's member", own),
    thread('API thread of the leaders', first),
    thread('API thread of a follower', follower),
    thread('scheduler', first, 'scheduler'),
    thread('controller manager', first, 'controller-manager')
  ]
  const heaps = [
    heap('heap of the API thread', first),
    heap('heap of the scheduler', first, 'scheduler'),
    heap('heap of the controller manager', first, 'controller-manager')
  ]
  const figures: Figure[] = []
  const running = await metered('a pod runs', count, heaps, async () => {
    figures.push(...(await withWrites(etcdUrl, /\/(pods|events)\//, 'a pod starts', count, threads, () => deployed(first, count))))
  })
  const load = new HttpLoad(credentialsOf(first.kubeconfig), 1)
  const list = () => load.pump(inFlight, timeoutMs, () => load.request('GET', podsOfNoNode).then(answered), lists)
  try {
    await list()
    const thousands = (lists * (count + podsUncounted)) / 1e3
    const listing = await metered('a node lists its pods, for each 1,000 of the cluster', thousands, [thread('API thread', first)], list)
    return [...figures, ...running, ...listing]
  } finally {
    load.close()
  }
}

/** Like `metered`, but also measures the writes to the etcd keys that match `keys`. */
async function withWrites(etcdUrl: string, keys: RegExp, ...measured: Parameters<typeof metered>): Promise<Figure[]> {
  const [what, count] = measured
  const from = await revisionOf(etcdUrl)
  const figures = await metered(...measured)
  const written = (await writtenBetween(etcdUrl, from, await revisionOf(etcdUrl))).filter(({ key }) => keys.test(key))
  return [
    { name: `${what}: writes to etcd`, unit: 'keys', value: written.length / count },
    { name: `${what}: bytes to etcd`, unit: 'bytes', value: bytesOf(written) / count },
    ...figures
  ]
}
