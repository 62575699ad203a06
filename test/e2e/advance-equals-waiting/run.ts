// Runs one pair on a new cluster. Every run begins with the same leaders and the same pod on each node.

import { setTimeout as sleep } from 'node:timers/promises'
import { callControl, controlSocketPath } from '../../../lib/io/control/node/index.js'
import { TraceReader } from '../../../lib/runtime/trace/index.js'
import type { RunningCluster } from '../../../lib/testing/index.js'
import { portStart } from '../host-ports.js'
import type { Result } from './compare.js'
import { hitPod, type Pair } from './pairs.js'
import { resultOf } from './result.js'

const { startCluster } = (await import(
  new URL('../../../bundle/index.js', import.meta.url).href
)) as typeof import('../../../lib/index.js')

export type Mode = 'wait' | 'advance'

const durationMs = 45_000
const timeoutMs = 120_000
const pollMs = 200
const readAttemptsMax = 3
const portsPerCluster = 4
export const clusterCountMax = 100 / portsPerCluster

const options = {
  nodes: 3,
  stores: 3,
  apiservers: 2,
  controllerManagers: 2,
  schedulers: 2,
  zones: ['a', 'b'],
  seed: 1,
  // A kubelet's request times out after 10 s, which must happen before its node is NotReady.
  nodeGraceMs: 20_000,
  // With the default, a busy machine causes elections that no fault explains.
  electionTimeoutMs: 2_500,
  heartbeatIntervalMs: 250
} as const

const labels = { app: 'web' }
const probe = { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 3 }
const podSpec = {
  terminationGracePeriodSeconds: 2,
  containers: [{ name: 'web', image: 'nginx', imagePullPolicy: 'Always', readinessProbe: probe, livenessProbe: probe }],
  tolerations: ['not-ready', 'unreachable'].map(name => ({
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
    effect: 'NoExecute',
    tolerationSeconds: 5
  })),
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
      ]
    }
  }
}
const web = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' } }
const deployment = {
  ...web,
  spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } }
}
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web' },
  spec: { selector: labels, ports: [{ port: 80 }] }
}
const spareNode = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'worker-3' } }
const hitLease = {
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  metadata: { namespace: 'kube-node-lease', name: 'worker-1' }
}

/** A cached result is valid only for the same description. */
export const describeRun = (pair: Pair): string => JSON.stringify([pair, durationMs, options, deployment, service])

const control = ({ dataDir }: RunningCluster, method: string, params: object = {}): Promise<any> =>
  callControl(controlSocketPath(dataDir), { method, params }, timeoutMs)
const leaderOf = async (cluster: RunningCluster, role: string): Promise<string | undefined> =>
  (await control(cluster, 'status')).leaders[role]
/** Unlike `status`, this does not wait for a paused thread. */
const clusterMsOf = async (cluster: RunningCluster): Promise<number> =>
  Date.parse((await control(cluster, 'clock')).clusterTime)

async function waitForLeader(cluster: RunningCluster, role: string, machine?: string): Promise<string> {
  for (const untilMs = Date.now() + timeoutMs; Date.now() < untilMs; await sleep(pollMs)) {
    const leader = await leaderOf(cluster, role)
    if (leader?.startsWith(machine ?? '')) return leader
  }
  throw new Error(`no ${role} leads on ${machine ?? 'any machine'}`)
}

async function moveLeaderToFirstMachine(cluster: RunningCluster, role: string): Promise<void> {
  const leader = await waitForLeader(cluster, role)
  if (leader === `control-0/${role}`) return
  await cluster.chaos.kill(leader, { stayDown: true })
  // Without the Lease, the standby need not wait for it to expire.
  await cluster.client.delete({ ...hitLease, metadata: { namespace: 'kube-system', name: `kube-${role}` } })
  await waitForLeader(cluster, role, 'control-0')
  await cluster.chaos.resume(leader)
}

async function placeLeaders(cluster: RunningCluster): Promise<void> {
  await Promise.all(['scheduler', 'controller-manager'].map(role => moveLeaderToFirstMachine(cluster, role)))
  if ((await waitForLeader(cluster, 'store')) !== 'control-2/store')
    await control(cluster, 'members', { action: 'move-leader', address: 'control-2/store' })
  await waitForLeader(cluster, 'store', 'control-2')
}

/** Puts a pod on worker-1 and worker-2, which leaves only worker-3 for a new one. */
async function placePods({ client }: RunningCluster): Promise<Record<string, string>> {
  await client.patch({ ...spareNode, spec: { unschedulable: true } })
  await client.apply([deployment, service])
  await client.until(web, (found: any) => found?.status?.availableReplicas === 2, { timeoutMs })
  await client.patch({ ...spareNode, spec: { unschedulable: false } })
  await client.until(spareNode, (node: any) => (node.spec.taints ?? []).length === 0, { timeoutMs })
  const pods: any[] = await client.list('v1', 'Pod', { namespace: 'default' })
  return Object.fromEntries(pods.map(({ metadata, spec }) => [metadata.name, spec.nodeName]))
}

/** A node's grace period counts from its last heartbeat, so every run injects its fault just after one. */
async function waitForHeartbeat({ client }: RunningCluster): Promise<void> {
  const { spec }: any = await client.read(hitLease)
  await client.until(hitLease, (lease: any) => lease.spec.renewTime !== spec.renewTime, { timeoutMs })
}

/** Reading can fail on a very busy machine. Another attempt gives the same result, because its end is fixed. */
async function readTrace({ page }: RunningCluster): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      const response = await fetch(new URL('trace?for=0', page), { signal: AbortSignal.timeout(timeoutMs) })
      if (!response.ok) throw new Error(`the dashboard responded with ${response.status}`)
      return await response.text()
    } catch (error) {
      if (attempt === readAttemptsMax) throw new Error(`cannot read the trace: ${(error as Error).cause ?? error}`)
      await sleep(pollMs)
    }
  }
}

export interface TimedResult extends Result {
  /** An advance that takes long in real time can hide a timeout that does not follow the clock. */
  readonly realMs: number
}

export interface Prepared {
  readonly cluster: RunningCluster
  readonly nodeOfPod: Readonly<Record<string, string>>
}

/** `slot` chooses the ports. The caller must stop the cluster. */
export async function prepare(slot: number): Promise<Prepared> {
  const port = portStart + portsPerCluster * slot
  const cluster = await startCluster({ ...options, port, pagePort: port + portsPerCluster - 1 })
  try {
    await placeLeaders(cluster)
    return { cluster, nodeOfPod: await placePods(cluster) }
  } catch (error) {
    await cluster.stop()
    throw error
  }
}

export async function run({ cluster, nodeOfPod }: Prepared, pair: Pair, mode: Mode): Promise<TimedResult> {
  const pod = Object.keys(nodeOfPod).find(name => nodeOfPod[name] === 'worker-1')
  await waitForHeartbeat(cluster)
  const fromMs = await clusterMsOf(cluster)
  for (const fault of pair.faults)
    await cluster.chaos.inject(JSON.parse(JSON.stringify(fault).replace(hitPod, `pod/${pod}`)))
  if (pair.scalesUp) await cluster.client.patch({ ...web, spec: { replicas: 3 } })
  const beganMs = Date.now()
  if (mode === 'wait') await sleep(durationMs)
  else await cluster.clock.advance(durationMs)
  const realMs = Date.now() - beganMs
  // Whatever happens after this moment is left out, however long it takes to read the trace.
  const toMs = await clusterMsOf(cluster)
  const records = new TraceReader().parseChunk(await readTrace(cluster))
  return { ...resultOf({ records, fromMs, toMs, nodeOfPod }), realMs }
}
