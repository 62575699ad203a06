// Measures single pods on upstream: how soon one listens and has metrics, how many calls it serves, and how soon the
// metrics API shows a step of load. Each sample is a pod of its own, and meets another phase of metrics-server's loop.

import { read, waitUntil } from '../faults/planes/plane.js'
import { capacityOf, nodeNames, type Server } from './cases.js'
import type { LoadResult } from './load-generator.js'
import { type MachineLoad, watchMachine } from './machine-load.js'
import { burnerPort, podTemplateOf } from './manifests.js'
import { isReady, sampleS } from './timeline.js'
import { metricsPath, type UpstreamCluster } from './upstream-cluster.js'

/** A new value of the metrics API. Times are in seconds since the step of load. */
interface Reading {
  readonly seenS: number
  /** The value is the mean over the window that ends at this time. */
  readonly measuredS: number
  readonly windowS: number
  readonly millicores: number
}

interface PodCalibration {
  readonly limitMillicores: number
  readonly callCpuMs: number
  /** These three times count from the pod's creation. */
  readonly listensS: number
  readonly readyS: number
  readonly hasMetricsS: number
  readonly servedRate: number
  readonly readings: readonly Reading[]
}

export interface Calibration {
  readonly machine: MachineLoad
  readonly pods: readonly PodCalibration[]
}

const namespace = 'calibration'
const servers: Server[] = [20, 30, 40, 100].flatMap(limitMillicores =>
  [4, 10].map(callCpuMs => ({ requestMillicores: limitMillicores, limitMillicores, callCpuMs, listenAfterS: 0 }))
)
const staggerS = 1.9
/** Each pod's load starts this long after its creation, by which time it has metrics. */
const stepAfterS = 50
const stepS = 55
/** The queue of a pod with this multiple of its capacity is never empty, and does not fill within the step. */
const stepMultiple = 1.3
const pollS = 0.5
const throttlingErrorMax = 0.1

export async function calibrate(cluster: UpstreamCluster): Promise<Calibration> {
  await cluster.createNamespace(namespace)
  await startPod(cluster, 'first', servers.at(-1)) // The node pulls its sandbox's image for this one.
  const finishWatch = watchMachine()
  const runs = await Promise.all(
    servers.map(async (server, index) => {
      await cluster.sleep(index * staggerS)
      return measurePod(cluster, `pod-${index}`, server)
    })
  )
  return { machine: finishWatch(runs.map(({ result }) => result)), pods: runs.map(({ pod }) => pod) }
}

/** Resolves to the pod's address when it is Ready. */
async function startPod(cluster: UpstreamCluster, name: string, server: Server): Promise<string> {
  const spec = { ...podTemplateOf(server).spec, nodeSelector: { 'kubernetes.io/hostname': nodeNames[0] } }
  const readPod = () => read(cluster, `/api/v1/namespaces/${namespace}/pods/${name}`)
  await cluster.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }, namespace)
  await waitUntil(cluster, `${name} is Ready`, async () => isReady(await readPod()), stepAfterS)
  return (await readPod()).status.podIP
}

const secondsBetween = (fromMs: number, toMs: number): number => Math.round((toMs - fromMs) / 100) / 10

async function measurePod(
  cluster: UpstreamCluster,
  name: string,
  server: Server
): Promise<{ pod: PodCalibration; result: LoadResult }> {
  const { limitMillicores, callCpuMs } = server
  const createdMs = Date.now()
  const host = await startPod(cluster, name, server)
  const readyS = secondsBetween(createdMs, Date.now())
  const startMs = createdMs + stepAfterS * 1000
  const load = { rate: stepMultiple * capacityOf(server), timeoutS: stepS }
  const [result, readings] = await Promise.all([
    cluster.sendLoad({ ...load, host, port: burnerPort, startMs, durationS: stepS }),
    followMetrics(cluster, name, startMs)
  ])
  const listeningMs = await cluster.caller.run(['curl', '--silent', `http://${host}:${burnerPort}/healthz`])
  const servedRate = result.counts.reduce((total, { ok }) => total + ok, 0) / (result.counts.length * sampleS)
  if (Math.abs(servedRate / capacityOf(server) - 1) > throttlingErrorMax)
    throw new Error(`a pod served ${servedRate} calls a second, but its limit allows ${capacityOf(server)}`)
  const listensS = secondsBetween(createdMs, Number(listeningMs))
  const hasMetricsS = stepAfterS + readings[0].seenS
  return { pod: { limitMillicores, callCpuMs, listensS, readyS, hasMetricsS, servedRate, readings }, result }
}

async function followMetrics(cluster: UpstreamCluster, name: string, stepMs: number): Promise<Reading[]> {
  const readings: Reading[] = []
  for (; Date.now() < stepMs + stepS * 1000; await cluster.sleep(pollS)) {
    const metrics = await read(cluster, `${metricsPath}/namespaces/${namespace}/pods/${name}`)
    if (metrics === undefined) continue
    const measuredS = secondsBetween(stepMs, Date.parse(metrics.timestamp))
    if (measuredS === readings.at(-1)?.measuredS) continue
    const { cpu } = metrics.containers[0].usage
    const millicores = Number.parseFloat(cpu) * ({ n: 1e-6, u: 1e-3, m: 1 }[cpu.at(-1)] ?? 1000)
    const windowS = Number.parseFloat(metrics.window)
    readings.push({ seenS: secondsBetween(stepMs, Date.now()), measuredS, windowS, millicores })
  }
  if (readings.length === 0) throw new Error(`${name} never had metrics`)
  return readings
}

export function formatCalibration({ pods }: Calibration): string {
  const formatReading = ({ seenS, measuredS, windowS, millicores }: Reading): string =>
    `  at ${seenS} s from the step: ${millicores.toFixed(1)}m over the ${windowS.toFixed(1)} s until ${measuredS} s`
  const lines = pods.flatMap(pod => [
    `limit ${pod.limitMillicores}m, ${pod.callCpuMs} ms a call: serves ${pod.servedRate.toFixed(2)} a second`,
    `  listens after ${pod.listensS} s, is Ready after ${pod.readyS} s, has metrics after ${pod.hasMetricsS.toFixed(1)} s`,
    ...pod.readings.map(formatReading)
  ])
  return lines.join('\n')
}
