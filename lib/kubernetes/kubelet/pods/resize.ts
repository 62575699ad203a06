// Resize: what the containers of a pod have of their node, while it is what the pod's spec asks for and while it is not yet. Pure.
//
// As upstream's allocation manager: the spec says what is wanted. The node gives it once it has room; until then the containers keep what
// they had, and a condition says why.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Container, Pod, PodSpec, ResourceRequirements } from '../../kinds/index.js'
import { sameQuantities, sameQuantity } from '../../object/index.js'
import { containersOf, type PodView } from '../container-view.js'
import { resourcesOf } from '../containers/resources.js'
import { type PodHost, subjectOf } from '../pod-host.js'

type Amounts = ResourceRequirements | undefined
type Allocation = readonly { readonly name: string; readonly resources?: ResourceRequirements | undefined }[] // Per container.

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

/** The same of the pod's own resources. With an overhead the status has other amounts, and the spec counts. */
function wholeOf({ spec: { resources, overhead }, status }: Pod): Amounts {
  const known = status?.resources
  if (resources === undefined || known === undefined || overhead !== undefined) return resources
  const stated = (kind: 'requests' | 'limits') =>
    Object.fromEntries(Object.entries(known[kind] ?? {}).filter(([name]) => resources[kind]?.[name] !== undefined))
  return { requests: stated('requests'), limits: stated('limits') }
}

const isSame = (a: Amounts, b: Amounts): boolean =>
  a === b || (sameQuantities(a?.requests, b?.requests) && sameQuantities(a?.limits, b?.limits))

/** A limit of the pod counts for a container that has none. */
const within = (whole: Amounts, own: Amounts): Amounts =>
  whole?.limits === undefined ? own : { ...own, limits: { ...whole.limits, ...own?.limits } }

/** Whether the container has to start anew for that. */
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
  /** Why it has not what it asks for. */
  refusal: ResizeRefusal | undefined
  #given: Allocation
  #whole: Amounts // The pod-level resources.
  /** What runs have that still have to end for it, or whose runtime has not changed it yet; by container. */
  #kept: Map<string, { readonly run: string; readonly resources: ResourceRequirements | undefined }> | undefined
  readonly #host: Host
  readonly #changed: () => void

  /** `changed`: a runtime has finished a resize. */
  constructor(host: Host, pod: Pod, changed: () => void) {
    this.#changed = changed
    this.#host = host
    this.#given = allocationOf(pod)
    this.#whole = wholeOf(pod)
  }

  given(container: string): ResourceRequirements | undefined {
    return resourcesIn(this.#given, container)
  }

  /** Returns the spec with the resources that were given. */
  givenSpec(spec: PodSpec): PodSpec {
    if (this.refusal === undefined) return spec
    const of = (list: readonly Container[] = []) => list.map(one => ({ ...one, resources: this.given(one.name) ?? {} }))
    return { ...spec, resources: this.#whole ?? {}, containers: of(spec.containers), initContainers: of(spec.initContainers) }
  }

  /** What that run of a container has, if that is not what its container is given. */
  keptBy(container: string, run: string | undefined): { readonly resources: ResourceRequirements | undefined } | undefined {
    const kept = this.#kept?.get(container)
    return run !== undefined && kept?.run === run ? kept : undefined
  }

  /** Gives what the spec asks for, if the node has it. Answers those that run and have to start anew for that. */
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

  /** A run that cannot be resized keeps what it had, until the next resize or its end. */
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
