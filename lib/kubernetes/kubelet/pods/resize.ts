// Resize: what the containers of a pod have of their node, while it is what the pod's spec asks for and while it is not yet. Pure.
//
// As upstream's allocation manager: the spec says what is wanted. The node gives it once it has room; until then the containers keep what
// they had, and a condition says why.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Container, Pod, ResourceRequirements } from '../../kinds/index.js'
import { sameQuantities, sameQuantity } from '../../object/index.js'
import { containersOf, type PodView } from '../container-view.js'
import { resourcesOf } from '../containers/resources.js'
import { type PodHost, subjectOf } from '../pod-host.js'

type Allocation = readonly { readonly name: string; readonly resources?: ResourceRequirements | undefined }[] // Of each container.

const resourcesIn = (allocation: Allocation, container: string): ResourceRequirements | undefined =>
  allocation.find(({ name }) => name === container)?.resources

export interface ResizeRefusal {
  readonly reason: 'Deferred' | 'Infeasible'
  readonly message: string
}

/** What an earlier life of the kubelet gave them stands in the status. */
function allocationOf({ spec, status }: Pod): Allocation {
  const known = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  const containers = spec.initContainers?.concat(spec.containers) ?? spec.containers
  return known.length === 0
    ? containers
    : containers.map(({ name, resources }) => ({ name, resources: resourcesIn(known, name) ?? resources }))
}

/** Containers that ask for something else than they have. */
const toResize = (pod: Pod, allocation: Allocation): readonly Container[] =>
  containersOf(pod).filter(({ name, resources }) => {
    const given = resourcesIn(allocation, name)
    return (
      resources !== given && !(sameQuantities(resources?.requests, given?.requests) && sameQuantities(resources?.limits, given?.limits))
    )
  })

/** Whether the container has to start anew for that. */
function isRestartedFor({ resources, resizePolicy = [] }: Container, before: ResourceRequirements | undefined): boolean {
  return resizePolicy.some(({ resourceName, restartPolicy }) => {
    const isOther = (['requests', 'limits'] as const).some(
      kind => !sameQuantity(resources?.[kind]?.[resourceName], before?.[kind]?.[resourceName])
    )
    return isOther && restartPolicy === 'RestartContainer'
  })
}

function completedText(pod: Pod): string {
  const of = (containers: readonly Container[] = []) => containers.map(({ name, resources = {} }) => ({ name, resources }))
  const { initContainers, containers } = pod.spec
  return `Pod resize completed: ${JSON.stringify({ ...(initContainers !== undefined && { initContainers: of(initContainers) }), containers: of(containers) })}`
}

type Host = Pick<PodHost, 'ctx' | 'resize' | 'recorder' | 'runtime'>

/** Of one pod. */
export class PodAllocation {
  /** Why it has not what it asks for. */
  refusal: ResizeRefusal | undefined
  #given: Allocation
  /** What runs have that still have to end for it, or whose runtime has not changed it yet; by container. */
  #kept: Map<string, { readonly run: string; readonly resources: ResourceRequirements | undefined }> | undefined
  readonly #host: Host
  readonly #changed: () => void

  /** `changed`: a runtime has finished a resize. */
  constructor(host: Host, pod: Pod, changed: () => void) {
    this.#changed = changed
    this.#host = host
    this.#given = allocationOf(pod)
  }

  given(container: string): ResourceRequirements | undefined {
    return resourcesIn(this.#given, container)
  }

  /** What that run of a container has, if that is not what its container is given. */
  keptBy(container: string, run: string | undefined): { readonly resources: ResourceRequirements | undefined } | undefined {
    const kept = this.#kept?.get(container)
    return run !== undefined && kept?.run === run ? kept : undefined
  }

  /** Gives what the spec asks for, if the node has it. Answers those that run and have to start anew for that. */
  settle(pod: Pod, { containers, ending }: Pick<PodView, 'containers' | 'ending'>): readonly Container[] {
    if (ending !== undefined) return []
    const changed = toResize(pod, this.#given)
    const before = this.refusal
    this.refusal = changed.length === 0 ? undefined : this.#host.resize(pod)
    if (this.refusal !== undefined) {
      const { reason, message } = this.refusal
      if (before?.message !== message)
        this.#host.recorder.event(subjectOf({ pod }), 'Warning', `Resize${reason}`, `Pod resize ${reason}: ${message}`)
      return []
    }
    if (changed.length === 0) return []
    const old = this.#given
    this.#given = containersOf(pod)
    const running = changed.filter(({ name }) => containers.get(name)?.run?.phase === 'running')
    const restarted = running.filter(container => isRestartedFor(container, resourcesIn(old, container.name)))
    this.#kept ??= new Map()
    for (const { name } of running) {
      const run = containers.get(name)?.run?.id ?? ''
      if (this.keptBy(name, run) === undefined) this.#kept.set(name, { run, resources: resourcesIn(old, name) })
    }
    const inPlace = running.filter(container => !restarted.includes(container))
    this.#host.ctx.run(this.#apply(pod, inPlace))
    return restarted.filter(({ name }) => containers.get(name)?.busy === undefined)
  }

  /** A run that cannot be resized keeps what it had, until the next resize or its end. */
  *#apply(pod: Pod, containers: readonly Container[]): Flow<void> {
    const { runtime, recorder } = this.#host
    for (const container of containers) {
      const { name } = container
      const id = this.#kept?.get(name)?.run ?? ''
      const resized = yield* runtime.resize({ id, uid: pod.metadata.uid ?? '', name, resources: resourcesOf(pod, container) })
      if (!resized.ok) return recorder.event(subjectOf({ pod }), 'Warning', 'ResizeError', `Pod resize error: ${resized.error.detail}`)
      this.#kept?.delete(name)
      this.#changed()
    }
    recorder.event(subjectOf({ pod }), 'Normal', 'ResizeCompleted', completedText(pod))
  }
}
