// Computes the resource usage of containers. A simulated process cannot be measured, so it gets a constant synthetic
// baseline: a fraction of its request, or a small amount if it has none. The work that it is observed to do is added to
// that. Real containers are measured, and a program that reports its own usage is trusted. Pod annotations override all
// of these.

import {
  type ContainerDiskUsage,
  type ContainerUsage,
  type NodeUsage,
  type PodUsage,
  type ResourceUsage,
  usageWindowMs
} from '../../client/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { parseQuantity } from '../../object/index.js'
import type { ObservedUsage } from '../container-runtime-interface.js'
import type { ContainerView } from '../container-state-snapshot.js'

/**
 * Overrides CPU usage: `250m` for every container of the pod, or `app=250m,proxy=10m` per container. It may change
 * while the pod runs.
 */
export const cpuAnnotation = 'kabuki.dev/cpu-usage'
export const memoryAnnotation = 'kabuki.dev/memory-usage'

export const pageBytes = 4_096
const noWork: ObservedUsage = { cpuCores: 0, memoryBytes: 0 }
/** The baseline of a container without requests is between one and ten times these amounts. */
const idleUsage = { cpuCores: 0.001, memoryBytes: 8 << 20 }
/** The node's CPU usage outside its pods. */
const systemCores = 0.05
const systemMemoryBytes = 256 << 20
/** The disk usage of a container that has written nothing, which consists of its directories and its log file. */
const baseDiskUsage: ContainerDiskUsage = { rootBytes: 28_672, logBytes: 4_096 }

export class UsageMeter {
  readonly #containers = new Map<string, { readonly atMs: number; readonly cpuSeconds: number }>()
  #systemCpuSeconds = 0
  #atMs: number | undefined

  /** Returns the node's current usage. `workByRun` is keyed by the ID of a container run. */
  sample(
    pods: readonly { readonly pod: Pod; view(name: string): ContainerView | undefined }[],
    workByRun: ReadonlyMap<string, ObservedUsage>,
    nowMs: number
  ): NodeUsage {
    const seen = new Set<string>()
    const podUsages = pods.flatMap((worker): PodUsage[] => {
      const { pod } = worker
      const containers = [
        ...pod.spec.containers,
        ...(pod.spec.initContainers ?? []),
        ...(pod.spec.ephemeralContainers ?? [])
      ].flatMap(container => {
        const run = worker.view(container.name)?.run
        if (run?.phase !== 'running') return []
        seen.add(run.id)
        return [this.#container(pod, container, run, workByRun.get(run.id) ?? noWork, nowMs)]
      })
      const { namespace = '', name = '', uid = '' } = pod.metadata
      const startedAtMs = Math.min(...containers.map(usage => usage.startedAtMs))
      return containers.length === 0 ? [] : [{ namespace, name, uid, startedAtMs, containers }]
    })
    for (const id of this.#containers.keys()) if (!seen.has(id)) this.#containers.delete(id)
    this.#systemCpuSeconds += (systemCores * (nowMs - (this.#atMs ?? nowMs))) / 1000
    this.#atMs = nowMs
    const systemUsage: ResourceUsage = {
      cpuCores: systemCores,
      cpuSeconds: this.#systemCpuSeconds,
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
    work: ObservedUsage,
    nowMs: number
  ): ContainerUsage {
    const { cpuCores, memoryBytes } = usageOf(pod, container, work)
    const before = this.#containers.get(run.id) ?? { atMs: run.startedAtMs, cpuSeconds: 0 }
    const cpuSeconds = work.cpuSeconds ?? before.cpuSeconds + (cpuCores * Math.max(0, nowMs - before.atMs)) / 1000
    this.#containers.set(run.id, { atMs: nowMs, cpuSeconds })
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

export function usageOf({ metadata }: Pod, { name, resources }: Container, work: ObservedUsage): ObservedUsage {
  const { annotations = {}, uid = '' } = metadata
  const fraction = hashToFraction(`${uid}/${name}`)
  const baseline = (request: string | undefined, minimum: number): number => {
    if (work.isWhole === true) return 0
    const amount = amountOf(request)
    return amount === undefined ? minimum * (1 + 9 * fraction) : amount * (0.1 + 0.2 * fraction)
  }
  const cpu = amountOf(annotatedAmount(annotations[cpuAnnotation], name))
  const memory = amountOf(annotatedAmount(annotations[memoryAnnotation], name))
  return {
    cpuCores: cpu ?? baseline(resources?.requests?.cpu, idleUsage.cpuCores) + work.cpuCores,
    memoryBytes: wholePages(memory ?? baseline(resources?.requests?.memory, idleUsage.memoryBytes) + work.memoryBytes)
  }
}

const wholePages = (bytes: number): number => Math.round(bytes / pageBytes) * pageBytes

function annotatedAmount(text: string | undefined, container: string): string | undefined {
  const items = (text ?? '').split(',').map(item => item.trim().split('='))
  return (
    items.find(([name, amount]) => name === container && amount !== undefined) ??
    items.find(([, amount]) => amount === undefined)
  )?.at(-1)
}

function amountOf(text: string | undefined): number | undefined {
  const parsed = text ? parseQuantity(text) : undefined
  return parsed?.ok === true ? Number(parsed.quantity.nano) / 1e9 : undefined
}

/** Hashes the text to a number between 0 and 1, so that a container's baseline stays constant. */
function hashToFraction(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return (hash >>> 0) / 2 ** 32
}
