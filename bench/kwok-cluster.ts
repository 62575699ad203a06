// Runs kwok's simulated nodes on upstream's control plane, as the peer of the `nodes` benchmark.
//
// Install it with `go install sigs.k8s.io/kwok/cmd/kwok@v0.8.0`. That also puts its default stages, which say how nodes
// and pods behave, into Go's module cache. Nodes renew their Leases every 10 s, as kubelets do. kwok opens no port.

import { type ChildProcess, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { credentialsOf, HttpLoad } from './http-load.js'
import { hasUpstream, isInstalled, UpstreamControlPlane, upstreamScheduler } from './upstream-control-plane.js'

type Labels = Readonly<Record<string, string>>

const stagesFolder = 'sigs.k8s.io/kwok@v0.8.0/kustomize/stage'
const nodeStages = ['node/fast/node-initialize', 'node/heartbeat-with-lease/node-heartbeat-with-lease']
const podStage = 'pod/fast/pod-ready'
const kwokOptions = ['--manage-all-nodes', '--cidr=10.128.0.0/14']
/**
 * Under full load, kwok's nodes miss the default grace period. Their pods are then marked as not ready, and stay so.
 */
const controllerOptions = ['--node-monitor-grace-period=1h']
const inFlight = 32
const timeoutMs = 300_000
const pollMs = 1_000

let moduleCache: string | undefined

export function stageFileOf(stage: string): string {
  moduleCache ??= spawnSync('go', ['env', 'GOMODCACHE'], { encoding: 'utf8' }).stdout?.trim() ?? ''
  return path.join(moduleCache, stagesFolder, `${stage}.yaml`)
}

export const hasKwok = (): boolean =>
  ['kwok', upstreamScheduler, 'kube-controller-manager'].every(isInstalled) &&
  hasUpstream() &&
  fs.existsSync(stageFileOf(podStage))

/** Runs `use` once all nodes accept pods, and stops the cluster even if `use` throws. Check `hasKwok` first. */
export async function withKwok<R>(nodeCount: number, use: (cluster: UpstreamControlPlane) => Promise<R>): Promise<R> {
  const cluster = (await UpstreamControlPlane.start({
    hasControllers: true,
    controllerOptions
  })) as UpstreamControlPlane
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  try {
    cluster.startScheduler()
    startKwok(cluster, kwokOptions)
    await createNodes(load, nodeCount)
    return await use(cluster)
  } finally {
    load.close()
    await cluster.stop()
  }
}

export function startKwok(
  cluster: UpstreamControlPlane,
  options: readonly string[],
  podStageFiles = [stageFileOf(podStage)]
): ChildProcess {
  // This hides the user's own configuration.
  const env = { ...process.env, KWOK_WORKDIR: path.dirname(cluster.kubeconfig) }
  const configs = [...nodeStages.map(stageFileOf), ...podStageFiles].map(file => `--config=${file}`)
  return cluster.startClient('kwok', [...options, '--node-lease-duration-seconds=40', ...configs], { env })
}

/** Returns once all nodes accept pods. */
export async function createNodes(
  load: HttpLoad,
  count: number,
  labelsOf: (index: number) => Labels = () => ({})
): Promise<void> {
  const create = (index: number) => load.request('POST', '/api/v1/nodes', nodeOf(index, labelsOf(index)))
  const { failed } = await load.runRequests(inFlight, timeoutMs, create, count)
  if (failed > 0) throw new Error(`${failed} of kwok's nodes were not created`)
  for (const untilMs = performance.now() + timeoutMs; (await countUntaintedNodes(load)) < count; await sleep(pollMs))
    if (performance.now() > untilMs) throw new Error(`kwok's nodes are not ready after ${timeoutMs / 1000} s`)
}

/** A new node is tainted until it is ready. */
async function countUntaintedNodes(load: HttpLoad): Promise<number> {
  const { items }: { items: { spec: { taints?: unknown } }[] } = JSON.parse(
    (await load.request('GET', '/api/v1/nodes')).body.toString()
  )
  return items.filter(({ spec }) => spec.taints === undefined).length
}

function nodeOf(index: number, labels: Labels): object {
  const name = `worker-${index}`
  const capacity = { cpu: '32', memory: '256Gi', pods: '110' }
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
    status: { capacity, allocatable: capacity }
  }
}
