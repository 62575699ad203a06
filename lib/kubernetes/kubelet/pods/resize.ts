// Tracks the resources that are allocated to a pod's containers, which differ from the spec while an in-place resize is
// pending.
//
// As in upstream's allocation manager, the spec holds the desired resources, and the node allocates them once it has
// the capacity. Until then the containers keep their previous resources, and a pod condition gives the reason.

import type { Flow } from '../../../runtime/actor/index.js'
import { cpuSettingsOf } from '../../container-environment/index.js'
import type { Container, Pod, PodSpec, ResourceRequirements } from '../../kinds/index.js'
import { sameQuantities, sameQuantity } from '../../object/index.js'
import { containersOf, type PodView } from '../container-state-snapshot.js'
import { resourcesOf } from '../containers/cgroup-resources.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'

type OptionalResources = ResourceRequirements | undefined
/** There is one entry per container. */
type Allocation = readonly { readonly name: string; readonly resources?: ResourceRequirements | undefined }[]

const resourcesIn = (allocation: Allocation, container: string): ResourceRequirements | undefined =>
  allocation.find(({ name }) => name === container)?.resources

export interface ResizeRejection {
  readonly reason: 'Deferred' | 'Infeasible'
  readonly message: string
}

/** Returns the containers' initial allocation. After a kubelet restart, it is recovered from the pod's status. */
function allocationOf({ spec, status }: Pod): Allocation {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  const containers = spec.initContainers?.concat(spec.containers) ?? spec.containers
  return statuses.length === 0
    ? containers
    : containers.map(({ name, resources }) => ({ name, resources: resourcesIn(statuses, name) ?? resources }))
}

/**
 * Recovers the pod-level allocation from the status. If the pod has an overhead, the status has different amounts, so
 * the spec is used.
 */
function podLevelAllocationOf({ spec: { resources, overhead }, status }: Pod): OptionalResources {
  const reported = status?.resources
  if (resources === undefined || reported === undefined || overhead !== undefined) return resources
  const specified = (kind: 'requests' | 'limits') =>
    Object.fromEntries(Object.entries(reported[kind] ?? {}).filter(([name]) => resources[kind]?.[name] !== undefined))
  return { requests: specified('requests'), limits: specified('limits') }
}

const isSame = (a: OptionalResources, b: OptionalResources): boolean =>
  a === b || (sameQuantities(a?.requests, b?.requests) && sameQuantities(a?.limits, b?.limits))

/** A pod-level limit applies to a container that has no limit of its own. */
const withPodLimits = (podLevel: OptionalResources, containerLevel: OptionalResources): OptionalResources =>
  podLevel?.limits === undefined
    ? containerLevel
    : { ...containerLevel, limits: { ...podLevel.limits, ...containerLevel?.limits } }

/** Returns whether the container's resize policy requires a restart for this change. */
function requiresRestart(
  { resizePolicy = [] }: Container,
  resources: OptionalResources,
  before: OptionalResources
): boolean {
  return resizePolicy.some(({ resourceName, restartPolicy }) => {
    const isChanged = (['requests', 'limits'] as const).some(
      kind => !sameQuantity(resources?.[kind]?.[resourceName], before?.[kind]?.[resourceName])
    )
    return isChanged && restartPolicy === 'RestartContainer'
  })
}

function summaryOf({ spec: { initContainers, containers } }: Pod, extra?: object): string {
  const summarize = (list?: readonly Container[]) => list?.map(({ name, resources = {} }) => ({ name, resources }))
  return JSON.stringify({ initContainers: summarize(initContainers), containers: summarize(containers), ...extra })
}

type Host = Pick<PodHost, 'ctx' | 'gates' | 'resize' | 'recorder' | 'runtime'>

export class PodAllocation {
  /** The reason why the desired resources have not been allocated, if any. */
  rejection: ResizeRejection | undefined
  #allocated: Allocation
  #podLevel: OptionalResources // The pod-level resources.
  /** The old resources of runs that must still be restarted or resized by the runtime, keyed by container name. */
  #pendingRuns: Map<string, { readonly run: string; readonly resources: ResourceRequirements | undefined }> | undefined
  readonly #host: Host
  readonly #onResized: () => void

  /** `onResized` is called when the runtime has finished a resize. */
  constructor(host: Host, pod: Pod, onResized: () => void) {
    this.#onResized = onResized
    this.#host = host
    this.#allocated = allocationOf(pod)
    this.#podLevel = podLevelAllocationOf(pod)
  }

  allocatedTo(container: string): ResourceRequirements | undefined {
    return resourcesIn(this.#allocated, container)
  }

  /** Returns the spec with the allocated resources in place of the desired ones. */
  allocatedSpec(spec: PodSpec): PodSpec {
    if (this.rejection === undefined) return spec
    const withAllocated = (list: readonly Container[] = []) =>
      list.map(container => ({ ...container, resources: this.allocatedTo(container.name) ?? {} }))
    return {
      ...spec,
      resources: this.#podLevel ?? {},
      containers: withAllocated(spec.containers),
      initContainers: withAllocated(spec.initContainers)
    }
  }

  /** Returns the resources that a container run still has if the new allocation has not been applied to it yet. */
  resourcesBeforeResize(
    container: string,
    run: string | undefined
  ): { readonly resources: ResourceRequirements | undefined } | undefined {
    const pending = this.#pendingRuns?.get(container)
    return run !== undefined && pending?.run === run ? pending : undefined
  }

  /**
   * Allocates the resources in the spec if the node has the capacity. Returns the running containers that must restart
   * as a result.
   */
  sync(pod: Pod, { containers, termination }: Pick<PodView, 'containers' | 'termination'>): readonly Container[] {
    if (termination !== undefined) return []
    const [old, oldPodLevel, podLevel] = [this.#allocated, this.#podLevel, pod.spec.resources]
    const isSettled =
      isSame(podLevel, oldPodLevel) &&
      containersOf(pod).every(({ name, resources }) => isSame(resources, resourcesIn(old, name)))
    const before = this.rejection
    this.rejection = isSettled ? undefined : this.#host.resize(pod)
    if (this.rejection !== undefined) {
      const { reason, message } = this.rejection
      if (before?.message !== message) this.#recordEvent(pod, `Resize${reason}`, reason, message)
      return []
    }
    if (isSettled) return []
    this.#allocated = containersOf(pod)
    this.#podLevel = podLevel
    if (this.#host.gates.has('ResizeEventsWithGeneration')) this.#recordEvent(pod, 'ResizeStarted', 'started')
    const change = ({ name, resources }: Container) =>
      [withPodLimits(podLevel, resources), withPodLimits(oldPodLevel, resourcesIn(old, name))] as const
    const running = containersOf(pod).filter(
      container => containers.get(container.name)?.run?.phase === 'running' && !isSame(...change(container))
    )
    const restarted = running.filter(container => requiresRestart(container, ...change(container)))
    this.#pendingRuns ??= new Map()
    for (const { name } of running) {
      const run = containers.get(name)?.run?.id ?? ''
      if (this.resourcesBeforeResize(name, run) === undefined)
        this.#pendingRuns.set(name, { run, resources: resourcesIn(old, name) })
    }
    const inPlace = running.filter(container => !restarted.includes(container))
    this.#host.ctx.run(this.#apply(pod, inPlace))
    return restarted.filter(({ name }) => containers.get(name)?.pendingOperation === undefined)
  }

  /**
   * Resizes containers in place. If that fails, a run keeps its old resources until the next resize or until it exits.
   */
  *#apply(pod: Pod, containers: readonly Container[]): Flow<void> {
    const { runtime } = this.#host
    for (const container of containers) {
      const { name } = container
      const id = this.#pendingRuns?.get(name)?.run ?? ''
      const resized = yield* runtime.resize({
        id,
        uid: pod.metadata.uid ?? '',
        name,
        resources: resourcesOf(pod, container)
      })
      if (!resized.ok) return this.#recordEvent(pod, 'ResizeError', 'error', resized.error.detail)
      runtime.cpu?.configure(id, cpuSettingsOf(pod, container))
      this.#pendingRuns?.delete(name)
      this.#onResized()
    }
    this.#recordEvent(pod, 'ResizeCompleted', 'completed')
  }

  #recordEvent(pod: Pod, reason: string, stage: string, error?: string): void {
    const { gates, recorder } = this.#host
    const { generation } = pod.metadata
    const detail = gates.has('ResizeEventsWithGeneration')
      ? summaryOf(pod, { generation, error })
      : (error ?? summaryOf(pod))
    recorder.event(
      eventReferenceOf({ pod }),
      error === undefined ? 'Normal' : 'Warning',
      reason,
      `Pod resize ${stage}: ${detail}`
    )
  }
}
