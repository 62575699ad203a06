// Computes the resource usage of containers. A simulated process cannot be measured, so it reports at least a constant
// synthetic amount: a fraction of its request, or a small amount if it has none. Real containers are measured, a
// program that reports its own usage is trusted, and pod annotations override both. Calls add to those.

import {
  type ContainerDiskUsage,
  type ContainerUsage,
  type NodeUsage,
  type PodUsage,
  type ResourceUsage,
  usageWindowMs
} from '../../client/index.js'
import { amountOf, annotatedValue, cpuSettingsOf } from '../../container-environment/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { cpuUsageAnnotation, memoryUsageAnnotation } from '../../names/index.js'
import type { CpuUsage, ObservedUsage, QueuedWork } from '../container-runtime-interface.js'
import { type ContainerView, containersOf } from '../container-state-snapshot.js'

interface Counters {
  readonly atMs: number
  readonly cpuSeconds: number
  readonly callSeconds: number
}

const noCalls: QueuedWork = { cores: 0, seconds: 0, steadyShare: 1 }
export const pageBytes = 4_096
const noWork: ObservedUsage = { cpuCores: 0, memoryBytes: 0 }
/** The baseline of a container without requests is between one and ten times these amounts. */
const idleUsage = { cpuCores: 0.001, memoryBytes: 8 << 20 }
/** The node's CPU usage outside its pods. */
const systemCores = 0.05
const systemMemoryBytes = 256 << 20
/** The disk usage of a container that has written nothing, which consists of its directories and its log file. */
const baseDiskUsage: ContainerDiskUsage = { rootBytes: 28_672, logBytes: 4_096 }

/** What a kubelet has observed of its running containers, each by the ID of its run. */
export interface Observation {
  readonly programs: ReadonlyMap<string, ObservedUsage>
  readonly cpu?: CpuUsage | undefined
}

export class UsageMeter {
  readonly #containers = new Map<string, Counters>()
  #systemCpuSeconds = 0
  #atMs: number | undefined

  sample(
    pods: readonly { readonly pod: Pod; view(name: string): ContainerView | undefined }[],
    observation: Observation,
    nowMs: number
  ): NodeUsage {
    const seen = new Set<string>()
    const podUsages = pods.flatMap((worker): PodUsage[] => {
      const { pod } = worker
      const containers = containersOf(pod).flatMap(container => {
        const run = worker.view(container.name)?.run
        if (run?.phase !== 'running') return []
        seen.add(run.id)
        return [this.#container(pod, container, run, observation, nowMs)]
      })
      const { namespace = '', name = '', uid = '' } = pod.metadata
      const startedAtMs = Math.min(...containers.map(usage => usage.startedAtMs))
      return containers.length === 0 ? [] : [{ namespace, name, uid, startedAtMs, containers }]
    })
    for (const id of this.#containers.keys()) if (!seen.has(id)) this.#containers.delete(id)
    this.#systemCpuSeconds += (systemCores * (nowMs - (this.#atMs ?? nowMs))) / 1000
    this.#atMs = nowMs
    const { runtime = noCalls } = observation.cpu ?? {}
    const systemUsage: ResourceUsage = {
      cpuCores: systemCores + runtime.cores,
      cpuSeconds: this.#systemCpuSeconds + runtime.seconds,
      memoryBytes: systemMemoryBytes
    }
    return {
      ...sumUsage([systemUsage, ...podUsages.flatMap(({ containers }) => containers)]),
      atMs: nowMs,
      windowMs: usageWindowMs,
      pods: podUsages,
      otherDiskBytes: 0
    }
  }

  #container(
    pod: Pod,
    container: Container,
    run: { readonly id: string; readonly startedAtMs: number },
    { programs, cpu }: Observation,
    nowMs: number
  ): ContainerUsage {
    const work = programs.get(run.id) ?? noWork
    const calls = cpu?.containers[run.id] ?? noCalls
    const usageAt = (cores: number): ObservedUsage => usageOf(pod, container, work, { ...calls, cores })
    const { cpuCores, memoryBytes } = usageAt(calls.cores)
    const before = this.#containers.get(run.id) ?? { atMs: run.startedAtMs, cpuSeconds: 0, callSeconds: 0 }
    const elapsedSeconds = Math.max(0, nowMs - before.atMs) / 1000
    const callSeconds = Math.max(before.callSeconds, calls.seconds)
    const recentCores = elapsedSeconds === 0 ? 0 : usageAt((callSeconds - before.callSeconds) / elapsedSeconds).cpuCores
    const cpuSeconds = work.cpuSeconds ?? before.cpuSeconds + recentCores * elapsedSeconds
    this.#containers.set(run.id, { atMs: nowMs, cpuSeconds, callSeconds })
    const { rootBytes = 0, logBytes = 0 } = work.written ?? {}
    const written = { rootBytes: baseDiskUsage.rootBytes + rootBytes, logBytes: baseDiskUsage.logBytes + logBytes }
    return { name: container.name, startedAtMs: run.startedAtMs, cpuCores, cpuSeconds, memoryBytes, written }
  }
}

export const sumUsage = (usages: readonly ResourceUsage[]): ResourceUsage => ({
  cpuCores: usages.reduce((sum, usage) => sum + usage.cpuCores, 0),
  cpuSeconds: usages.reduce((sum, usage) => sum + usage.cpuSeconds, 0),
  memoryBytes: usages.reduce((sum, usage) => sum + usage.memoryBytes, 0)
})

export function usageOf(pod: Pod, container: Container, work: ObservedUsage, calls = noCalls): ObservedUsage {
  const { name, resources } = container
  const fraction = hashToFraction(`${pod.metadata.uid ?? ''}/${name}`)
  const baseline = (request: string | undefined, minimum: number): number => {
    if (work.isWhole === true) return 0
    const amount = amountOf(request)
    return amount === undefined ? minimum * (1 + 9 * fraction) : amount * (0.1 + 0.2 * fraction)
  }
  const annotatedCores = amountOf(annotatedValue(pod, cpuUsageAnnotation, name))
  const steadyCores = annotatedCores ?? work.cpuCores * calls.steadyShare
  const leastCores = annotatedCores ?? Math.max(steadyCores, baseline(resources?.requests?.cpu, idleUsage.cpuCores))
  const limitCores = calls.cores === 0 ? undefined : cpuSettingsOf(pod, container).limitCores
  const memory = amountOf(annotatedValue(pod, memoryUsageAnnotation, name))
  return {
    cpuCores: Math.max(leastCores, Math.min(steadyCores + calls.cores, limitCores ?? Number.POSITIVE_INFINITY)),
    memoryBytes: wholePages(memory ?? baseline(resources?.requests?.memory, idleUsage.memoryBytes) + work.memoryBytes)
  }
}

const wholePages = (bytes: number): number => Math.round(bytes / pageBytes) * pageBytes

/** Hashes the text to a number between 0 and 1, so that a container's baseline stays constant. */
function hashToFraction(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return (hash >>> 0) / 2 ** 32
}
