// The `binding` benchmark measures how many pods are bound to nodes through the API per second of CPU time. It counts
// the CPU time of the scheduler, the API server, the stores and all watchers. The scheduler starts only after the pods
// have been created.
//
// If upstream's binaries are on the PATH, it also measures upstream's control plane, and kube-scheduler running against
// kabuki's API.

import type { ChildProcess } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterProcess, quickTiming } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { processCpuMs } from './process-usage.js'
import { createNamespace } from './sample-config-maps.js'
import type { Measurement, Scenario } from './scenario.js'
import {
  isInstalled,
  killAndWait,
  startScheduler,
  UpstreamControlPlane,
  upstreamScheduler
} from './upstream-control-plane.js'

const nodeCounts = [100, 1000]
const pods = 2000
const warmUpPods = 1000
const inFlight = 32
const pollMs = 50
const timeoutMs = 120_000
const namespace = 'binding'
const path = `/api/v1/namespaces/${namespace}/pods`

/** A control plane whose scheduler can be stopped and restarted. */
interface ControlPlane {
  readonly kubeconfig: string
  readonly cpuMs: () => number
  readonly stopScheduler: () => Promise<void>
  readonly startScheduler: () => Promise<void>
  readonly stop: () => Promise<void>
}

interface Rate {
  readonly perCpuSecond: number
  readonly perSecond: number
}

export const binding: Scenario = {
  name: 'binding',
  liftsLimits: true,
  description: `${pods} pods that wait for a node, through the API: by processor time, of all; beside upstream's etcd, kube-apiserver and ${upstreamScheduler}`,
  targets: nodeCounts.map(nodes => ({ measurement: `at ${nodes} nodes`, at: 'least', value: 3, of: 'ratio' })),
  async run() {
    const measurements: Measurement[] = []
    for (const nodes of nodeCounts) {
      const ours = (await measureBindingRate(nodes, startKabuki)) as Rate
      const peers = [
        { name: `at ${nodes} nodes`, peer: await measureBindingRate(nodes, startUpstream) },
        {
          name: `at ${nodes} nodes, ${upstreamScheduler} on our API`,
          peer: await measureBindingRate(nodes, startKabukiWithUpstreamScheduler)
        }
      ]
      for (const [index, { name, peer }] of peers.entries()) {
        if (index > 0 && peer === undefined) continue
        const details = { perSecond: ours.perSecond, ...(peer && { peerPerSecond: peer.perSecond }) }
        measurements.push({
          name,
          unit: 'pods/s',
          value: ours.perCpuSecond,
          ...(peer && { peer: peer.perCpuSecond }),
          also: details
        })
      }
    }
    return measurements
  }
}

/** The node grace period is long, because no kubelet sends heartbeats for the benchmark's nodes. */
const startKabukiProcess = (): Promise<ClusterProcess> =>
  ClusterProcess.start(...quickTiming, '--ephemeral', '--nodes', '0', '--node-grace', '1h')
const ourScheduler = 'control-0/scheduler'

async function startKabuki(): Promise<ControlPlane> {
  const cluster = await startKabukiProcess()
  return {
    kubeconfig: cluster.kubeconfig,
    cpuMs: () => cluster.cpuMs(),
    stopScheduler: () => cluster.kill(ourScheduler, { stayDown: true }),
    startScheduler: () => cluster.resume(ourScheduler),
    stop: () => cluster.stop()
  }
}

async function startKabukiWithUpstreamScheduler(): Promise<ControlPlane | undefined> {
  if (!isInstalled(upstreamScheduler)) return undefined
  const controlPlane = await startKabuki()
  let peer: ChildProcess | undefined
  return {
    ...controlPlane,
    cpuMs: () => controlPlane.cpuMs() + (peer?.pid === undefined ? 0 : processCpuMs(peer.pid)),
    async startScheduler() {
      peer = startScheduler(controlPlane.kubeconfig)
    },
    async stop() {
      if (peer !== undefined) await killAndWait(peer)
      await controlPlane.stop()
    }
  }
}

async function startUpstream(): Promise<ControlPlane | undefined> {
  const upstream = isInstalled(upstreamScheduler) ? await UpstreamControlPlane.start() : undefined
  if (upstream === undefined) return undefined
  let scheduler = upstream.startScheduler()
  return {
    kubeconfig: upstream.kubeconfig,
    cpuMs: () => upstream.cpuMs(),
    stopScheduler: () => killAndWait(scheduler),
    async startScheduler() {
      scheduler = upstream.startScheduler()
    },
    stop: () => upstream.stop()
  }
}

async function measureBindingRate(
  nodes: number,
  start: () => Promise<ControlPlane | undefined>
): Promise<Rate | undefined> {
  const controlPlane = await start()
  if (controlPlane === undefined) return undefined
  const load = new HttpLoad(credentialsOf(controlPlane.kubeconfig))
  try {
    await createNamespace(load, namespace)
    await runConcurrently(load, nodes, createNode)
    // The warm-up is not measured, because the JIT compiles code during it.
    await runConcurrently(load, warmUpPods, index => create(load, path, pod(pods + index)))
    await until(async () => (await countPodsUpToOne(load, 'spec.nodeName=')) === 0)
    await controlPlane.stopScheduler()
    await runConcurrently(load, pods, index => create(load, path, pod(index)))
    await controlPlane.startScheduler()
    await until(async () => (await countPodsUpToOne(load, 'spec.nodeName!=', '&labelSelector=counts')) > 0)
    const [startMs, startCpuMs] = [performance.now(), controlPlane.cpuMs()]
    await until(async () => (await countPodsUpToOne(load, 'spec.nodeName=')) === 0)
    return {
      perCpuSecond: Math.round((pods * 1000) / (controlPlane.cpuMs() - startCpuMs)),
      perSecond: Math.round((pods * 1000) / (performance.now() - startMs))
    }
  } finally {
    load.close()
    await controlPlane.stop()
  }
}

async function countPodsUpToOne(load: HttpLoad, fieldSelector: string, extraQuery = ''): Promise<number> {
  const { status, body } = await load.request(
    'GET',
    `${path}?limit=1&fieldSelector=${encodeURIComponent(fieldSelector)}${extraQuery}`
  )
  if (status !== 200) throw new Error(`pods are not listed: ${status} ${body}`)
  return (JSON.parse(body.toString()) as { readonly items: readonly unknown[] }).items.length
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + timeoutMs; !(await condition()); await sleep(pollMs)) {
    if (performance.now() > endMs) throw new Error(`the pods have no nodes after ${timeoutMs / 1000} s`)
  }
}

async function runConcurrently(
  load: HttpLoad,
  count: number,
  make: (index: number, load: HttpLoad) => Promise<unknown>
): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    for (let index = next++; index < count; index = next++) await make(index, load)
  }
  await Promise.all(Array.from({ length: inFlight }, work))
}

async function create(
  load: HttpLoad,
  url: string,
  object: object
): Promise<{ readonly spec?: { readonly taints?: readonly unknown[] } }> {
  for (let tries = 1; ; tries++) {
    const { status, body } = await load.request('POST', url, object)
    if (status === 201) return JSON.parse(body.toString())
    // Pods are rejected until the default ServiceAccount exists, which is shortly after the namespace is created.
    if (tries === 100) throw new Error(`not made: ${status} ${body}`)
    await sleep(50)
  }
}

/**
 * Creates a node without taints. kube-apiserver taints each new node as not ready, and the controller that would remove
 * the taint does not run here.
 */
async function createNode(index: number, load: HttpLoad): Promise<void> {
  const { spec } = await create(load, '/api/v1/nodes', node(index))
  if (spec?.taints === undefined) return
  await load.request('PATCH', `/api/v1/nodes/n${index}`, { spec: { taints: null } }, 'application/merge-patch+json')
}

const node = (index: number): object => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: {
    name: `n${index}`,
    labels: { 'kubernetes.io/hostname': `n${index}`, 'topology.kubernetes.io/zone': `z${index % 3}` }
  },
  status: {
    allocatable: { cpu: '64', memory: '256Gi', pods: '500' },
    capacity: { cpu: '64', memory: '256Gi', pods: '500' },
    conditions: [{ type: 'Ready', status: 'True' }]
  }
})

const pod = (index: number): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: `p${index}`, labels: { app: `a${index % 20}`, ...(index < pods && { counts: '' }) } },
  spec: { containers: [{ name: 'c', image: 'nginx:1', resources: { requests: { cpu: '100m', memory: '100Mi' } } }] }
})
