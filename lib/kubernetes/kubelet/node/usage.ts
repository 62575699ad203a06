// Computes the resource usage of containers. A simulated process cannot be measured, so it gets a constant synthetic
// baseline: a fraction of its request, or a small amount if it has none. The work that it is observed to do is added to
// that. Real containers are measured, and a program that reports its own usage is trusted. Pod annotations override all
// of these.

import { type ContainerUsage, type NodeUsage, type PodUsage, type Usage, usageWindowMs, type Written } from '../../client/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { parseQuantity } from '../../object/index.js'
import type { ContainerView } from '../container-view.js'
import type { Work } from '../runtime.js'

/**
 * Overrides CPU usage: `250m` for every container of the pod, or `app=250m,proxy=10m` per container. It may change
 * while the pod runs.
 */
export const cpuAnnotation = 'kabuki.dev/cpu-usage'
export const memoryAnnotation = 'kabuki.dev/memory-usage'

export const pageBytes = 4_096
const noWork: Work = { cpuCores: 0, memoryBytes: 0 }
const idle = { cpuCores: 0.001, memoryBytes: 8 << 20 } // A container without requests uses between one and ten times these amounts.
/** The node's CPU usage outside its pods. */
const ownCores = 0.05
const ownBytes = 256 << 20
/** The disk usage of a container that has written nothing, which consists of its directories and its log file. */
const unwritten: Written = { rootBytes: 28_672, logBytes: 4_096 }

export class UsageMeter {
  readonly #containers = new Map<string, { readonly atMs: number; readonly cpuSeconds: number }>()
  #ownSeconds = 0
  #atMs: number | undefined

  /** Returns the node's current usage. `works` is keyed by the ID of a container run. */
  look(
    pods: readonly { readonly pod: Pod; view(name: string): ContainerView | undefined }[],
    works: ReadonlyMap<string, Work>,
    nowMs: number
  ): NodeUsage {
    const seen = new Set<string>()
    const used = pods.flatMap((worker): PodUsage[] => {
      const { pod } = worker
      const containers = [...pod.spec.containers, ...(pod.spec.initContainers ?? []), ...(pod.spec.ephemeralContainers ?? [])].flatMap(
        container => {
          const run = worker.view(container.name)?.run
          if (run?.phase !== 'running') return []
          seen.add(run.id)
          return [this.#container(pod, container, run, works.get(run.id) ?? noWork, nowMs)]
        }
      )
      const { namespace = '', name = '', uid = '' } = pod.metadata
      const startedAtMs = Math.min(...containers.map(one => one.startedAtMs))
      return containers.length === 0 ? [] : [{ namespace, name, uid, startedAtMs, containers }]
    })
    for (const id of this.#containers.keys()) if (!seen.has(id)) this.#containers.delete(id)
    this.#ownSeconds += (ownCores * (nowMs - (this.#atMs ?? nowMs))) / 1000
    this.#atMs = nowMs
    const own: Usage = { cpuCores: ownCores, cpuSeconds: this.#ownSeconds, memoryBytes: ownBytes }
    return {
      ...sumOf([own, ...used.flatMap(({ containers }) => containers)]),
      atMs: nowMs,
      windowMs: usageWindowMs,
      pods: used,
      otherDiskBytes: 0
    }
  }

  #container(
    pod: Pod,
    container: Container,
    run: { readonly id: string; readonly startedAtMs: number },
    work: Work,
    nowMs: number
  ): ContainerUsage {
    const { cpuCores, memoryBytes } = usageOf(pod, container, work)
    const before = this.#containers.get(run.id) ?? { atMs: run.startedAtMs, cpuSeconds: 0 }
    const cpuSeconds = work.cpuSeconds ?? before.cpuSeconds + (cpuCores * Math.max(0, nowMs - before.atMs)) / 1000
    this.#containers.set(run.id, { atMs: nowMs, cpuSeconds })
    const { rootBytes = 0, logBytes = 0 } = work.written ?? {}
    const written = { rootBytes: unwritten.rootBytes + rootBytes, logBytes: unwritten.logBytes + logBytes }
    return { name: container.name, startedAtMs: run.startedAtMs, cpuCores, cpuSeconds, memoryBytes, written }
  }
}

export const sumOf = (parts: readonly Usage[]): Usage => ({
  cpuCores: parts.reduce((sum, one) => sum + one.cpuCores, 0),
  cpuSeconds: parts.reduce((sum, one) => sum + one.cpuSeconds, 0),
  memoryBytes: parts.reduce((sum, one) => sum + one.memoryBytes, 0)
})

export function usageOf({ metadata }: Pod, { name, resources }: Container, work: Work): Work {
  const { annotations = {}, uid = '' } = metadata
  const share = shareOf(`${uid}/${name}`)
  const steady = (wanted: string | undefined, least: number): number => {
    if (work.isWhole === true) return 0
    const amount = amountOf(wanted)
    return amount === undefined ? least * (1 + 9 * share) : amount * (0.1 + 0.2 * share)
  }
  const cpu = amountOf(saidOf(annotations[cpuAnnotation], name))
  const memory = amountOf(saidOf(annotations[memoryAnnotation], name))
  return {
    cpuCores: cpu ?? steady(resources?.requests?.cpu, idle.cpuCores) + work.cpuCores,
    memoryBytes: wholePages(memory ?? steady(resources?.requests?.memory, idle.memoryBytes) + work.memoryBytes)
  }
}

const wholePages = (bytes: number): number => Math.round(bytes / pageBytes) * pageBytes

function saidOf(text: string | undefined, container: string): string | undefined {
  const items = (text ?? '').split(',').map(item => item.trim().split('='))
  return (
    items.find(([name, amount]) => name === container && amount !== undefined) ?? items.find(([, amount]) => amount === undefined)
  )?.at(-1)
}

function amountOf(text: string | undefined): number | undefined {
  const parsed = text ? parseQuantity(text) : undefined
  return parsed?.ok === true ? Number(parsed.quantity.nano) / 1e9 : undefined
}

/** Hashes the text to a number between 0 and 1, so that a container's baseline stays constant. */
function shareOf(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return (hash >>> 0) / 2 ** 32
}
