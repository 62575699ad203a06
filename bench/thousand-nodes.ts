// The `nodes` benchmark runs a cluster of a thousand nodes with simulated containers. It measures startup, memory, a
// rollout of ten pods per node, and the cost when idle.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterProcess, commandOfCheckout, quickTiming, warmUp, withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { hasKwok, withKwok } from './kwok-cluster.js'
import { peakResidentBytes, residentBytes } from './process-usage.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const podsPerNode = 10
const rounds = 3
const timeoutMs = 900_000
const settleMs = 30_000
const measureMs = 30_000
const path = '/apis/apps/v1/namespaces/default/deployments'

type MeasuredCluster = Pick<ClusterProcess, 'kubeconfig' | 'cpuMs'>

export const nodes: Scenario = {
  name: 'nodes',
  liftsLimits: true,
  description: `1,000 simulated nodes until all are Ready; a Deployment of ${podsPerNode} pods a node until all run; then nothing. Median of ${rounds} clusters, and with --long one of 5,000 nodes; peer: the checkout of --against, or else one run of kwok`,
  targets: [
    { measurement: 'start to ready', at: 'most', value: 20 },
    { measurement: 'pods running', at: 'most', value: 30 },
    { measurement: 'pods running', at: 'least', value: 3, of: 'ratio' },
    { measurement: 'processor time a pod', at: 'least', value: 3, of: 'ratio' },
    { measurement: 'peak memory', at: 'most', value: 1000 },
    { measurement: 'processor', at: 'most', value: 50 },
    { measurement: '5,000 nodes: start to ready', at: 'most', value: 20 },
    { measurement: '5,000 nodes: peak memory', at: 'most', value: 4000 },
    { measurement: '5,000 nodes: processor time a pod, to that of 1,000', at: 'most', value: 1.3 }
  ],
  async run({ long, against }) {
    await warmUp()
    const theirs =
      against === undefined
        ? (round: number) => measureKwokOnce(round, 1000)
        : () => measure(1000, false, commandOfCheckout(against))
    const measurements = await measureInRounds(rounds, round => measure(1000, round === 0), theirs)
    if (!long) return measurements
    const large = await measure(5000, true)
    const cost = (all: readonly Measurement[]): number =>
      all.find(({ name }) => name === 'processor time a pod')?.value ?? Number.NaN
    large.push({
      name: 'processor time a pod, to that of 1,000',
      unit: 'times',
      value: cost(large) / cost(measurements)
    })
    return [
      ...measurements,
      ...large.map(measurement => ({ ...measurement, name: `5,000 nodes: ${measurement.name}` }))
    ]
  }
}

/** This is a size that the peer handles comfortably on two cores. */
export const hundredNodes: Scenario = {
  name: 'hundred-nodes',
  liftsLimits: true,
  description: `100 simulated nodes, and a Deployment of ${podsPerNode} pods a node until all run. Median of ${rounds} clusters; peer: one run of kwok`,
  targets: [{ measurement: 'pods running', at: 'least', value: 1, of: 'ratio' }],
  async run() {
    await warmUp()
    return measureInRounds(
      rounds,
      () => measure(100, false),
      round => measureKwokOnce(round, 100)
    )
  }
}

/** If `includesIdle` is set, the cluster is also measured while idle, which takes a minute. */
function measure(count: number, includesIdle: boolean, command?: string): Promise<Measurement[]> {
  const use = async (cluster: ClusterProcess): Promise<Measurement[]> => {
    return [
      {
        name: 'start to ready',
        unit: 's',
        value: cluster.readyMs / 1e3,
        isCost: true,
        also: { cpuUs: cluster.cpuMs() * 1e3 }
      },
      ...(await measureRollout(cluster, [cluster.pid], count * podsPerNode)),
      ...(includesIdle ? await measureIdle(cluster) : [])
    ]
  }
  return withCluster([...quickTiming, '--runtime', 'simulated', '--nodes', String(count)], use, command)
}

/** kwok takes several minutes, so it runs only in the second round. */
async function measureKwokOnce(round: number, count: number): Promise<Measurement[]> {
  if (round !== 1) return []
  if (hasKwok()) return withKwok(count, cluster => measureRollout(cluster, cluster.pids, count * podsPerNode))
  console.log(
    'There is no peer. It needs etcd, the Kubernetes servers and kwok on the PATH:\n  go install sigs.k8s.io/kwok/cmd/kwok@v0.8.0'
  )
  return []
}

async function measureRollout(
  cluster: MeasuredCluster,
  pids: readonly number[],
  replicas: number
): Promise<Measurement[]> {
  const totalMb = (bytesOf: (pid: number) => number): number => pids.reduce((sum, pid) => sum + bytesOf(pid), 0) / 1e6
  const startCpuMs = cluster.cpuMs()
  const costs: Measurement[] = [
    { name: 'memory', unit: 'MB resident', value: totalMb(residentBytes) },
    await deployAndWait(cluster, replicas),
    { name: 'processor time a pod', unit: 'µs', value: ((cluster.cpuMs() - startCpuMs) * 1e3) / replicas },
    { name: 'peak memory', unit: 'MB resident', value: totalMb(peakResidentBytes) }
  ]
  return costs.map(measurement => ({ ...measurement, isCost: true }))
}

async function measureIdle(cluster: ClusterProcess): Promise<Measurement[]> {
  await sleep(settleMs)
  const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
  await sleep(measureMs)
  return [
    { name: 'memory with pods', unit: 'MB resident', value: residentBytes(cluster.pid) / 1e6 },
    { name: 'processor', unit: '% of a core', value: (100 * (cluster.cpuMs() - cpuMs)) / (performance.now() - startMs) }
  ]
}

export async function deployAndWait(
  cluster: MeasuredCluster,
  replicas: number,
  name = 'web',
  pollMs = 250
): Promise<Measurement> {
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  const labels = { app: name }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const [cpuMs, startMs] = [cluster.cpuMs(), performance.now()]
  try {
    const spec = { replicas, selector: { matchLabels: labels }, template }
    const created = await load.request('POST', path, {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec
    })
    if (created.status !== 201) throw new Error(`not created: ${created.body}`)
    for (;;) {
      const { status } = JSON.parse((await load.request('GET', `${path}/${name}`)).body.toString())
      if (status?.readyReplicas === replicas) break
      if (performance.now() - startMs > timeoutMs)
        throw new Error(`not running after ${timeoutMs / 1000} s: ${JSON.stringify(status)}`)
      await sleep(pollMs)
    }
  } finally {
    load.close()
  }
  const tookS = (performance.now() - startMs) / 1e3
  return { name: 'pods running', unit: 's', value: tookS, also: { cpuS: (cluster.cpuMs() - cpuMs) / 1e3 } }
}
