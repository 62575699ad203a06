// Tracks the resources that are allocated to a pod's containers, which differ from the spec while an in-place resize is
// pending.
//
// As in upstream's allocation manager, the spec holds the desired resources, and the node allocates them once it has
// the capacity. Until then the containers keep their previous resources, and a pod condition gives the reason.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Container, Pod, PodSpec, ResourceRequirements } from '../../kinds/index.js'
import { sameQuantities, sameQuantity } from '../../object/index.js'
import { containersOf, type PodView } from '../container-view.js'
import { resourcesOf } from '../containers/resources.js'
import { type PodHost, subjectOf } from '../pod-host.js'

type Amounts = ResourceRequirements | undefined
/** There is one entry per container. */
type Allocation = readonly { readonly name: string; readonly resources?: ResourceRequirements | undefined }[]

const resourcesIn = (allocation: Allocation, container: string): ResourceRequirements | undefined =>
  allocation.find(({ name }) => name === container)?.resources

export interface ResizeRefusal {
  readonly reason: 'Deferred' | 'Infeasible'
  readonly message: string
}

/** Returns the containers' initial allocation. After a kubelet restart, it is recovered from the pod's status. */
function allocationOf({ spec, status }: Pod): Allocation {
  const known = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  const containers = spec.initContainers?.concat(spec.containers) ?? spec.containers
  return known.length === 0
    ? containers
    : containers.map(({ name, resources }) => ({ name, resources: resourcesIn(known, name) ?? resources }))
}

/**
 * Recovers the pod-level allocation from the status. If the pod has an overhead, the status has different amounts, so
 * the spec is used.
 */
function wholeOf({ spec: { resources, overhead }, status }: Pod): Amounts {
  const known = status?.resources
  if (resources === undefined || known === undefined || overhead !== undefined) return resources
  const stated = (kind: 'requests' | 'limits') =>
    Object.fromEntries(Object.entries(known[kind] ?? {}).filter(([name]) => resources[kind]?.[name] !== undefined))
  return { requests: stated('requests'), limits: stated('limits') }
}

const isSame = (a: Amounts, b: Amounts): boolean =>
  a === b || (sameQuantities(a?.requests, b?.requests) && sameQuantities(a?.limits, b?.limits))

/** A pod-level limit applies to a container that has no limit of its own. */
const within = (whole: Amounts, own: Amounts): Amounts =>
  whole?.limits === undefined ? own : { ...own, limits: { ...whole.limits, ...own?.limits } }

/** Returns whether the container's resize policy requires a restart for this change. */
function isRestartedFor({ resizePolicy = [] }: Container, resources: Amounts, before: Amounts): boolean {
  return resizePolicy.some(({ resourceName, restartPolicy }) => {
    const isOther = (['requests', 'limits'] as const).some(
      kind => !sameQuantity(resources?.[kind]?.[resourceName], before?.[kind]?.[resourceName])
    )
    return isOther && restartPolicy === 'RestartContainer'
  })
}

function summaryOf({ spec: { initContainers, containers } }: Pod, more?: object): string {
  const of = (list?: readonly Container[]) => list?.map(({ name, resources = {} }) => ({ name, resources }))
  return JSON.stringify({ initContainers: of(initContainers), containers: of(containers), ...more })
}

type Host = Pick<PodHost, 'ctx' | 'gates' | 'resize' | 'recorder' | 'runtime'>

export class PodAllocation {
  /** The reason why the desired resources have not been allocated, if any. */
  refusal: ResizeRefusal | undefined
  #given: Allocation
  #whole: Amounts // The pod-level resources.
  /** The old resources of runs that must still be restarted or resized by the runtime, keyed by container name. */
  #kept: Map<string, { readonly run: string; readonly resources: ResourceRequirements | undefined }> | undefined
  readonly #host: Host
  readonly #changed: () => void

  /** `changed` is called when the runtime has finished a resize. */
  constructor(host: Host, pod: Pod, changed: () => void) {
    this.#changed = changed
    this.#host = host
    this.#given = allocationOf(pod)
    this.#whole = wholeOf(pod)
  }

  given(container: string): ResourceRequirements | undefined {
    return resourcesIn(this.#given, container)
  }

  /** Returns the spec with the allocated resources in place of the desired ones. */
  givenSpec(spec: PodSpec): PodSpec {
    if (this.refusal === undefined) return spec
    const of = (list: readonly Container[] = []) => list.map(one => ({ ...one, resources: this.given(one.name) ?? {} }))
    return { ...spec, resources: this.#whole ?? {}, containers: of(spec.containers), initContainers: of(spec.initContainers) }
  }

  /** Returns the resources that a container run still has if the new allocation has not been applied to it yet. */
  keptBy(container: string, run: string | undefined): { readonly resources: ResourceRequirements | undefined } | undefined {
    const kept = this.#kept?.get(container)
    return run !== undefined && kept?.run === run ? kept : undefined
  }

  /** Allocates the resources in the spec if the node has the capacity. Returns the running containers that must restart as a result. */
  settle(pod: Pod, { containers, ending }: Pick<PodView, 'containers' | 'ending'>): readonly Container[] {
    if (ending !== undefined) return []
    const [old, oldWhole, whole] = [this.#given, this.#whole, pod.spec.resources]
    const isSettled = isSame(whole, oldWhole) && containersOf(pod).every(({ name, resources }) => isSame(resources, resourcesIn(old, name)))
    const before = this.refusal
    this.refusal = isSettled ? undefined : this.#host.resize(pod)
    if (this.refusal !== undefined) {
      const { reason, message } = this.refusal
      if (before?.message !== message) this.#tell(pod, `Resize${reason}`, reason, message)
      return []
    }
    if (isSettled) return []
    this.#given = containersOf(pod)
    this.#whole = whole
    if (this.#host.gates.has('ResizeEventsWithGeneration')) this.#tell(pod, 'ResizeStarted', 'started')
    const change = ({ name, resources }: Container) => [within(whole, resources), within(oldWhole, resourcesIn(old, name))] as const
    const running = containersOf(pod).filter(one => containers.get(one.name)?.run?.phase === 'running' && !isSame(...change(one)))
    const restarted = running.filter(container => isRestartedFor(container, ...change(container)))
    this.#kept ??= new Map()
    for (const { name } of running) {
      const run = containers.get(name)?.run?.id ?? ''
      if (this.keptBy(name, run) === undefined) this.#kept.set(name, { run, resources: resourcesIn(old, name) })
    }
    const inPlace = running.filter(container => !restarted.includes(container))
    this.#host.ctx.run(this.#apply(pod, inPlace))
    return restarted.filter(({ name }) => containers.get(name)?.busy === undefined)
  }

  /** Resizes containers in place. If that fails, a run keeps its old resources until the next resize or until it exits. */
  *#apply(pod: Pod, containers: readonly Container[]): Flow<void> {
    const { runtime } = this.#host
    for (const container of containers) {
      const { name } = container
      const id = this.#kept?.get(name)?.run ?? ''
      const resized = yield* runtime.resize({ id, uid: pod.metadata.uid ?? '', name, resources: resourcesOf(pod, container) })
      if (!resized.ok) return this.#tell(pod, 'ResizeError', 'error', resized.error.detail)
      this.#kept?.delete(name)
      this.#changed()
    }
    this.#tell(pod, 'ResizeCompleted', 'completed')
  }

  #tell(pod: Pod, reason: string, what: string, error?: string): void {
    const { gates, recorder } = this.#host
    const { generation } = pod.metadata
    const detail = gates.has('ResizeEventsWithGeneration') ? summaryOf(pod, { generation, error }) : (error ?? summaryOf(pod))
    recorder.event(subjectOf({ pod }), error === undefined ? 'Normal' : 'Warning', reason, `Pod resize ${what}: ${detail}`)
  }
}
