// Resize: what the containers of a pod have of their node, while it is what the pod's spec asks for and while it is not yet. Pure.
//
// As upstream's allocation manager: the spec says what is wanted. The node gives it once it has room; until then the containers keep what
// they had, and a condition says why.

import type { Container, Pod, ResourceRequirements } from '../../kinds/index.js'
import { semanticEqual } from '../../object/index.js'
import { containersOf, type PodView } from '../container-view.js'
import { cgroupVolume } from '../containers/cgroup.js'
import { type PodHost, subjectOf } from '../pod-host.js'

export type Allocation = ReadonlyMap<string, ResourceRequirements | undefined> // By container.

export interface ResizeRefusal {
  readonly reason: 'Deferred' | 'Infeasible'
  readonly message: string
}

/** What an earlier life of the kubelet gave them stands in the status. */
function allocationOf({ spec, status }: Pod): Allocation {
  const known = new Map(
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(one => [one.name, one.resources])
  )
  return new Map([...(spec.initContainers ?? []), ...spec.containers].map(({ name, resources }) => [name, known.get(name) ?? resources]))
}

/** Containers that ask for something else than they have. */
const toResize = (pod: Pod, allocation: Allocation): readonly Container[] =>
  containersOf(pod).filter(({ name, resources }) => !semanticEqual(resources ?? {}, allocation.get(name) ?? {}))

/** Whether the container has to start anew for that. */
function isRestartedFor({ resources, resizePolicy = [] }: Container, before: ResourceRequirements | undefined): boolean {
  return resizePolicy.some(({ resourceName, restartPolicy }) => {
    const isOther = (['requests', 'limits'] as const).some(kind => resources?.[kind]?.[resourceName] !== before?.[kind]?.[resourceName])
    return isOther && restartPolicy === 'RestartContainer'
  })
}

function completedText(pod: Pod): string {
  const of = (containers: readonly Container[] = []) => containers.map(({ name, resources = {} }) => ({ name, resources }))
  const { initContainers, containers } = pod.spec
  return `Pod resize completed: ${JSON.stringify({ ...(initContainers !== undefined && { initContainers: of(initContainers) }), containers: of(containers) })}`
}

/** Of one pod. */
export class PodAllocation {
  /** Why it has not what it asks for. */
  refusal: ResizeRefusal | undefined
  #given: Allocation
  /** What runs have that still have to end for it, by container. */
  readonly #kept = new Map<string, { readonly run: string; readonly resources: ResourceRequirements | undefined }>()
  readonly #host: Pick<PodHost, 'resize' | 'recorder' | 'runtime'>

  constructor(host: Pick<PodHost, 'resize' | 'recorder' | 'runtime'>, pod: Pod) {
    this.#host = host
    this.#given = allocationOf(pod)
  }

  get given(): Allocation {
    return this.#given
  }

  /** What that run of a container has, if that is not what its container is given: it ends, and the next one gets it. */
  keptBy(container: string, run: string | undefined): { readonly resources: ResourceRequirements | undefined } | undefined {
    const kept = this.#kept.get(container)
    return run !== undefined && kept?.run === run ? kept : undefined
  }

  /** Gives what the spec asks for, if the node has it. Answers those that run and have to start anew for that. */
  settle(pod: Pod, { containers, ending }: Pick<PodView, 'containers' | 'ending'>): readonly Container[] {
    if (ending !== undefined) return []
    const changed = toResize(pod, this.#given)
    const before = this.refusal
    this.refusal = changed.length === 0 ? undefined : this.#host.resize(pod)
    const about = subjectOf({ pod })
    if (this.refusal !== undefined) {
      const { reason, message } = this.refusal
      if (before?.message !== message) this.#host.recorder.event(about, 'Warning', `Resize${reason}`, `Pod resize ${reason}: ${message}`)
      return []
    }
    if (changed.length === 0) return []
    const old = this.#given
    this.#given = new Map(containersOf(pod).map(({ name, resources }) => [name, resources]))
    this.#host.recorder.event(about, 'Normal', 'ResizeCompleted', completedText(pod))
    const running = changed.filter(({ name }) => containers.get(name)?.run?.phase === 'running')
    const restarted = running.filter(container => isRestartedFor(container, old.get(container.name)))
    for (const { name } of restarted) {
      const run = containers.get(name)?.run?.id ?? ''
      if (this.keptBy(name, run) === undefined) this.#kept.set(name, { run, resources: old.get(name) })
    }
    const inPlace = running.filter(container => !restarted.includes(container))
    if (inPlace.length > 0) this.#host.runtime.refresh(inPlace.map(container => cgroupVolume(pod, container)))
    return restarted.filter(({ name }) => containers.get(name)?.busy === undefined)
  }
}
