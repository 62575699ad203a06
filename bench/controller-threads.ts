// The `controller-threads` benchmark measures the cost of `--controller-threads each`, compared with the default.

import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from '../lib/testing/index.js'
import { type ClusterProcess, quickTiming, withCluster } from './cluster-process.js'
import { residentBytes } from './process-usage.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'
import { webDeployment } from './week-workload.js'

const rounds = 3
const replicas = 100
/**
 * After this time, the controllers that start with a delay are running, and V8 has collected the garbage from their
 * startup.
 */
const settleMs = 20_000
const timeoutMs = 300_000

export const controllerThreads: Scenario = {
  name: 'controller-threads',
  liftsLimits: true,
  description:
    'a default cluster with a Deployment and a Service, and a thread for each controller; peer: the same with one thread for all',
  targets: [],
  run() {
    const measureWith = (mode: string) => () =>
      withCluster([...quickTiming, '--ephemeral', '--controller-threads', mode], measure)
    return measureInRounds(rounds, measureWith('each'), measureWith('one'))
  }
}

async function measure(cluster: ClusterProcess): Promise<Measurement[]> {
  const startCpuMs = cluster.cpuMs()
  const client = new Client(cluster.kubeconfig)
  const cpuMsToScale = async (count: number): Promise<number> => {
    const beforeMs = cluster.cpuMs()
    await client.apply({ ...webDeployment(0), spec: { ...webDeployment(0).spec, replicas: count } })
    await client.until(webDeployment(0), current => current?.status?.readyReplicas === count, { timeoutMs })
    return cluster.cpuMs() - beforeMs
  }
  try {
    const spec = { selector: { app: 'web' }, ports: [{ port: 80 }] }
    await client.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec })
    const firstCpuMs = await cpuMsToScale(3)
    await sleep(settleMs)
    const { actors } = await cluster.status()
    return [
      {
        name: 'running controllers',
        unit: 'count',
        value: actors.filter(({ actor }) => actor === 'controller').length
      },
      { name: 'memory', unit: 'MB resident', value: residentBytes(cluster.pid) / 1e6, isCost: true },
      { name: 'start', unit: 'ms of CPU time', value: startCpuMs, isCost: true },
      { name: 'first three pods', unit: 'ms of CPU time', value: firstCpuMs, isCost: true },
      { name: `scaling to ${replicas} pods`, unit: 'ms of CPU time', value: await cpuMsToScale(replicas), isCost: true }
    ]
  } finally {
    client.close()
  }
}
