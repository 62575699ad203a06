// A snapshot of what faults can hit in a cluster. Both hosts resolve targets against it, so they accept the same names.

export interface Topology {
  /** Without `root`, which cannot fail. */
  readonly machines: readonly MachineInfo[]
  /** Components, containers, and the controllers of each manager, also those that have not started. */
  readonly parts: readonly PartInfo[]
  /** The ways in which the nodes can run a container. Absent if the machines are not a Kubernetes cluster. */
  readonly runtimes?: readonly RuntimeName[]
  /** Empty unless pods were requested. */
  readonly pods: readonly PodInfo[]
  /** Why the requested pods could not be listed. */
  readonly podsProblem?: string
  /** Nodes whose kubelet runs outside this process. Present only if there are any, and zones or their names were requested. */
  readonly foreign?: readonly ForeignNode[]
  readonly bypasses?: readonly LinkBypass[]
}

/** Traffic that a pod or node is known to send, and that link faults cannot reach. */
interface LinkBypass {
  readonly node: string
  readonly pod?: Pick<PodInfo, 'namespace' | 'name' | 'labels'> | undefined
  readonly traffic: string
}

export const runtimeNames = ['stand-in', 'module', 'program', 'runc', 'simulated'] as const
export type RuntimeName = (typeof runtimeNames)[number]

/** Data that must be read through the API, and so is fetched only if a target needs it. */
export interface Wanted {
  readonly pods: boolean
  readonly zones?: boolean
  /** The names in the targets. One that the host does not know may be a foreign node's. */
  readonly names?: readonly string[]
}

export interface ForeignNode {
  readonly name: string
  /** The node belongs to another kabuki process of the cluster. */
  readonly isOfKabuki: boolean
}

export interface MachineInfo {
  readonly name: string
  readonly isNode: boolean
  readonly zone?: string
  /** Any of its actors may save, and not only a member of the store. */
  readonly hasDisk?: boolean
  /** Its instance was terminated. */
  readonly isGone?: boolean
}

export interface PartInfo {
  readonly address: string
  /** The name of its actor: `store`, `kubelet`. A controller has its own name here. */
  readonly role: string
  readonly thread: string
  readonly state: 'running' | 'paused' | 'down' | 'not started'
  /** Present in roles that elect a leader. A controller has that of its manager. */
  readonly leads?: boolean
  /** The address of a controller's manager. */
  readonly manager?: string
  /** The address of the actor that started a container. */
  readonly parent?: string
  /** The role that a store member reports: `leader`, `follower`, `learner` or `recovering`. */
  readonly standing?: string
}

export interface PodInfo {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  /** Empty until it is bound. */
  readonly node: string
  readonly labels: Readonly<Record<string, string>>
  readonly containers: readonly ContainerInfo[]
  /** It has succeeded or failed. */
  readonly hasEnded?: true
  /** Its node runs outside this process. */
  readonly isForeign?: true
  readonly hostNetwork?: true
}

export interface ContainerInfo {
  readonly name: string
  readonly probes: readonly (typeof probes)[number][]
  readonly isInit: boolean
  readonly isRunning: boolean
}

const probes = ['readiness', 'liveness', 'startup'] as const

type Container = { readonly name: string } & Readonly<Partial<Record<`${(typeof probes)[number]}Probe`, unknown>>>
type Statuses = readonly { readonly name: string; readonly state?: { readonly running?: unknown } }[]

interface Pod {
  readonly metadata: Pick<PodInfo, 'namespace' | 'name' | 'uid'> & Partial<Pick<PodInfo, 'labels'>>
  readonly spec: {
    readonly nodeName?: string
    readonly hostNetwork?: boolean
    readonly containers: readonly Container[]
    readonly initContainers?: readonly Container[]
  }
  readonly status?: { readonly phase?: string; readonly containerStatuses?: Statuses; readonly initContainerStatuses?: Statuses }
}

/** From a Pod as the API has it. */
export function podInfoOf(pod: unknown): PodInfo {
  const { metadata, spec, status } = pod as Pod
  const { namespace, name, uid, labels = {} } = metadata
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  const containers = [...(spec.initContainers ?? []), ...spec.containers].map(container => ({
    name: container.name,
    probes: probes.filter(probe => container[`${probe}Probe`] !== undefined),
    isInit: !spec.containers.includes(container),
    isRunning: statuses.some(({ name, state }) => name === container.name && state?.running !== undefined)
  }))
  const hasEnded = status?.phase === 'Succeeded' || status?.phase === 'Failed'
  return {
    namespace,
    name,
    uid,
    node: spec.nodeName ?? '',
    labels,
    containers,
    ...(hasEnded && { hasEnded }),
    ...(spec.hostNetwork === true && { hostNetwork: true })
  }
}
