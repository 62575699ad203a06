// A snapshot of everything in a cluster that faults can target. The threads host and the simulator both resolve targets
// against it, so they accept the same names.

export interface FaultTopology {
  /** All machines except `root`, which cannot fail. */
  readonly machines: readonly MachineInfo[]
  /** The components, containers and controllers, including those that have not started. */
  readonly parts: readonly ComponentInfo[]
  /** The container runtimes that the nodes support. Absent if the machines are not a Kubernetes cluster. */
  readonly runtimes?: readonly RuntimeName[]
  /** The runtimes whose containers the host cannot pause. */
  readonly unpausable?: readonly RuntimeName[]
  /** True if calls take no CPU time, as with quick timing. */
  readonly areCallsFree?: boolean
  /** Empty unless pods were requested. */
  readonly pods: readonly PodInfo[]
  /** Why the requested pods could not be listed. */
  readonly podsProblem?: string
  /**
   * Nodes whose kubelet runs outside this process. Present only if there are any, and zones or their names were
   * requested.
   */
  readonly externalNodes?: readonly ExternalNode[]
  readonly bypasses?: readonly LinkBypass[]
  /** The mounted volumes of the StorageClass `faulty`. */
  readonly faultyVolumes?: readonly FaultyVolumeInfo[]
  /** True if the host can flip bits in any file of a store member, or truncate it, as it can for a pod. */
  readonly corruptsAnyStoreFile?: boolean
}

interface FaultyVolumeInfo {
  readonly machine: string
  readonly pods: readonly Pick<PodInfo, 'namespace' | 'name'>[]
  /** False if sync(2) and syncfs(2) do not make the volume's data durable. */
  readonly detectsSync: boolean
}

/** Traffic that a pod or node is known to send, and that link faults cannot reach. */
interface LinkBypass {
  readonly node: string
  readonly pod?: Pick<PodInfo, 'namespace' | 'name' | 'labels'> | undefined
  readonly traffic: string
}

export const runtimeNames = ['stand-in', 'module', 'program', 'runc', 'simulated'] as const
export type RuntimeName = (typeof runtimeNames)[number]

/** Selects the data that must be read through the API, which is fetched only if a target needs it. */
export interface TopologyQuery {
  readonly pods: boolean
  readonly zones?: boolean
  /** The names that appear in the targets. A name that the host does not know may belong to an external node. */
  readonly names?: readonly string[]
}

export interface ExternalNode {
  readonly name: string
  /** The node belongs to another kabuki process of the cluster. */
  readonly isOfKabuki: boolean
}

export interface MachineInfo {
  readonly name: string
  readonly isNode: boolean
  readonly pool?: string
  readonly zone?: string
  /** True if any actor on the machine can write to its disk, rather than only a store member. */
  readonly hasDisk?: boolean
  /** True if the machine's instance was terminated. */
  readonly isGone?: boolean
}

export interface ComponentInfo {
  readonly address: string
  /**
   * The name of the actor's definition, such as `store` or `kubelet`. For a controller, it is the controller's name.
   */
  readonly role: string
  readonly thread: string
  readonly state: 'running' | 'paused' | 'down' | 'not started'
  /**
   * Whether the component acts as the leader now, which several can. Present only for roles with leader election. A
   * controller inherits this and `isElected` from its manager.
   */
  readonly leads?: boolean
  /** Whether it won the latest election, and so is the target `ROLE:leader`. It may be paused. */
  readonly isElected?: boolean
  /** The address of a controller's manager. */
  readonly manager?: string
  /** The address of the actor that started a container. */
  readonly parent?: string
  /** The role that a store member reports, such as `leader`, `follower`, `learner`, `recovering` or `removed`. */
  readonly standing?: string
}

export interface PodInfo {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  /** Empty until the pod is bound to a node. */
  readonly node: string
  readonly labels: Readonly<Record<string, string>>
  readonly containers: readonly ContainerInfo[]
  /** True if the pod has succeeded or failed. */
  readonly hasEnded?: true
  /** True if the pod's node runs outside this process. */
  readonly isExternal?: true
  readonly hostNetwork?: true
  /** The containers that the host cannot pause. */
  readonly unpausable?: readonly string[]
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
  readonly status?: {
    readonly phase?: string
    readonly containerStatuses?: Statuses
    readonly initContainerStatuses?: Statuses
  }
}

/** Converts a Pod object from the API. */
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

/** A shim has the same role whatever containers it holds. */
export const roleOf = (actor: string): string => (actor === 'simulated-shim' ? 'shim' : actor)
