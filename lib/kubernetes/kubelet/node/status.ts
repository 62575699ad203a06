// Pure functions that build the Node object that a kubelet registers, its status and its Lease.

import type { Lease, Node, NodeStatus, ResourceList } from '../../kinds/index.js'
import { providedAddress, uninitializedTaint } from '../../names/index.js'
import { withTwin } from '../../network/index.js'
import { type Condition, findCondition, formatMicroTime, formatTime } from '../../object/index.js'
import type { Ailment } from '../eviction/node-pressure.js'
import type { RuntimeStatus } from '../runtime.js'
import type { HostMount } from '../runtime-config.js'
import { shownHandlers } from './runtime-handlers.js'

export interface NodeFacts {
  readonly name: string
  readonly hostIp: string // The node's primary address.
  readonly twinPrefix?: string | undefined // The address prefix of the node and its pods in the second IP family.
  readonly clusterDns: string // The nameserver of the node's pods.
  readonly nodeDns?: string | undefined
  readonly hasHostAlias?: boolean // Whether each pod's /etc/hosts has an entry for the host machine.
  readonly podCidrs: readonly string[] // One CIDR per IP family, such as `127.9.2.0/24`.
  readonly version: string // For example `v1.34.0-kabuki`.
  readonly port?: number // The port of the kubelet's HTTPS server.
  readonly capacity: ResourceList
  readonly labels: Readonly<Record<string, string>>
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[]
  readonly runtime: string // For example `kabuki-stand-in://0.1.0`.
  readonly hasRunc?: boolean // Whether the node runs real containers in addition to stand-ins.
  /** The machine that real containers run on. If absent, the node reports placeholder values. */
  readonly machine?: { readonly architecture: string; readonly kernelVersion: string } | undefined
  readonly mounts?: readonly HostMount[]
  readonly isOfCloud?: boolean // Whether a cloud provider initializes the node, as with --cloud-provider=external.
  readonly declaredFeatures?: readonly string[]
  readonly isInUserNamespace?: boolean
  readonly ids: { readonly machine: string; readonly system: string; readonly boot: string }
}

/** The capacity that a worker node reports by default. */
export const capacityDefault: ResourceList = {
  cpu: '8',
  memory: '16Gi',
  'ephemeral-storage': '100Gi',
  'hugepages-1Gi': '0',
  'hugepages-2Mi': '0',
  pods: '110'
}

export const leaseDurationSeconds = 40
export const leaseNamespace = 'kube-node-lease'

const annotations = {
  // The TTL controller would set this value moments later on every node of a small cluster.
  'node.alpha.kubernetes.io/ttl': '0',
  'volumes.kubernetes.io/controller-managed-attach-detach': 'true'
}

export function newNode(facts: NodeFacts, nowMs: number): Omit<Node, 'apiVersion' | 'kind'> {
  const { name, isOfCloud = false, hostIp } = facts
  const taints = [...facts.taints, ...(isOfCloud ? [uninitializedTaint] : [])]
  const metadata = { name, labels: nodeLabels(facts), annotations: { ...annotations, ...(isOfCloud && { [providedAddress]: hostIp }) } }
  return {
    metadata,
    spec: { ...podRanges(facts), ...(taints.length === 0 ? {} : { taints: taints.map(taint => ({ ...taint })) }) },
    status: nodeStatus(facts, { metadata }, nowMs)
  }
}

export const podRanges = ({ podCidrs }: NodeFacts): { podCIDR: string; podCIDRs: string[] } => ({
  podCIDR: podCidrs[0] as string,
  podCIDRs: [...podCidrs]
})

export function nodeLabels({ name, labels, machine }: NodeFacts): Record<string, string> {
  const architecture = machine?.architecture ?? 'amd64'
  return {
    'beta.kubernetes.io/arch': architecture,
    'beta.kubernetes.io/os': 'linux',
    'kubernetes.io/arch': architecture,
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    ...labels
  }
}

export function nodeStatus(
  facts: NodeFacts,
  { status: old, metadata: { annotations } }: Pick<Node, 'metadata' | 'status'>,
  nowMs: number,
  ailments: readonly Ailment[] = []
): NodeStatus {
  const capacity = { ...extendedOf(old?.capacity), ...facts.capacity }
  return {
    addresses: [
      ...withTwin(facts.hostIp, facts.twinPrefix).map(address => ({ address, type: 'InternalIP' })),
      { address: facts.name, type: 'Hostname' }
    ],
    allocatable: { ...capacity },
    capacity,
    conditions: nodeConditions(old?.conditions ?? [], nowMs, ailments),
    ...(facts.declaredFeatures && { declaredFeatures: [...facts.declaredFeatures] }),
    features: { supplementalGroupsPolicy: true },
    runtimeHandlers: shownHandlers(annotations, facts.hasRunc === true),
    daemonEndpoints: { kubeletEndpoint: { Port: facts.port ?? 0 } },
    nodeInfo: {
      architecture: facts.machine?.architecture ?? 'amd64',
      bootID: facts.ids.boot,
      containerRuntimeVersion: facts.runtime,
      kernelVersion: facts.machine?.kernelVersion ?? 'kabuki',
      kubeProxyVersion: '',
      kubeletVersion: facts.version,
      machineID: facts.ids.machine,
      operatingSystem: 'linux',
      osImage: 'kabuki',
      ...(facts.isInUserNamespace !== undefined && { runningInUserNamespace: facts.isInUserNamespace }),
      systemUUID: facts.ids.system
    }
  }
}

/** The part of the node's status that comes from CSI drivers and device plugins. */
export interface PluginStatus {
  readonly volumesInUse: readonly string[]
  /** The total and the healthy number of devices, keyed by resource name. */
  readonly devices: ReadonlyMap<string, { readonly capacity: number; readonly allocatable: number }>
}

export function withPlugins(status: NodeStatus, plugins: PluginStatus | undefined): NodeStatus {
  if (plugins === undefined) return status
  const [capacity, allocatable] = [{ ...status.capacity }, { ...status.allocatable }]
  for (const [name, count] of plugins.devices) {
    capacity[name] = String(count.capacity)
    allocatable[name] = String(count.allocatable)
  }
  return { ...status, capacity, allocatable, volumesInUse: [...plugins.volumesInUse] }
}

export function withRuntime(status: NodeStatus, runtime: RuntimeStatus | undefined): NodeStatus {
  if (runtime === undefined || status.nodeInfo === undefined) return status
  const images = runtime.images.map(({ names, sizeBytes }) => ({ names: [...names], sizeBytes }))
  return { ...status, images, nodeInfo: { ...status.nodeInfo, containerRuntimeVersion: runtime.version } }
}

/** Returns the extended resources that other clients have advertised for the node, such as `example.com/dongle`. */
const extendedOf = (capacity: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(capacity).filter(([name]) => name.includes('/')))

interface Wording {
  readonly status: string
  readonly reason: string
  readonly message: string
  /** The reason of the event that is recorded when the condition enters this state. */
  readonly event: string
}

const wording = (status: string, reason: string, message: string, event = `Node${reason.slice('Kubelet'.length)}`): Wording => ({
  status,
  reason,
  message,
  event
})

/** Lists each node condition with the problem that affects it, and its healthy and unhealthy states. */
const conditionFacts: readonly (readonly [type: string, ailment: Ailment, well: Wording, ill: Wording])[] = [
  [
    'MemoryPressure',
    'MemoryPressure',
    wording('False', 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'),
    wording('True', 'KubeletHasInsufficientMemory', 'kubelet has insufficient memory available')
  ],
  [
    'DiskPressure',
    'DiskPressure',
    wording('False', 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'),
    wording('True', 'KubeletHasDiskPressure', 'kubelet has disk pressure')
  ],
  [
    'PIDPressure',
    'PIDPressure',
    wording('False', 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'),
    wording('True', 'KubeletHasInsufficientPID', 'kubelet has insufficient PID available')
  ],
  [
    'Ready',
    'shutdown',
    wording('True', 'KubeletReady', 'kubelet is posting ready status'),
    wording('False', 'KubeletNotReady', 'node is shutting down')
  ]
]

/** Returns the event reason for each node condition that changed. */
export const conditionEvents = (before: readonly Ailment[], now: readonly Ailment[]): readonly string[] =>
  conditionFacts.flatMap(([, ailment, well, ill]) =>
    before.includes(ailment) === now.includes(ailment) ? [] : [now.includes(ailment) ? ill.event : well.event]
  )

function nodeConditions(old: readonly Condition[], nowMs: number, ailments: readonly Ailment[]): Condition[] {
  const now = formatTime(nowMs)
  return conditionFacts.map(([type, ailment, well, ill]) => {
    const { status, reason, message } = ailments.includes(ailment) ? ill : well
    const before = findCondition(old, type)
    const lastTransitionTime = before?.status === status ? (before.lastTransitionTime ?? now) : now
    return { type, status, lastHeartbeatTime: now, lastTransitionTime, reason, message }
  })
}

/** Returns whether the status changed, ignoring heartbeat times. */
export function nodeStatusChanged(old: NodeStatus | undefined, next: NodeStatus): boolean {
  const bare = (status: NodeStatus | undefined): string => {
    // Conditions that other components add to the node are ignored.
    const own = (status?.conditions ?? []).filter(({ type }) => conditionFacts.some(([known]) => known === type))
    const conditions = own.map(({ type, status: value, reason, message }) => [type, value, reason, message])
    const { addresses, allocatable, capacity, daemonEndpoints, nodeInfo, volumesInUse = [], runtimeHandlers = [] } = status ?? {}
    const handlers = runtimeHandlers.map(({ name = '' }) => name)
    const sorted = (list: ResourceList | undefined): [string, string][] => Object.entries(list ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
    const info = Object.entries(nodeInfo ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
    return JSON.stringify([
      conditions.sort(),
      addresses,
      sorted(allocatable),
      sorted(capacity),
      daemonEndpoints,
      info,
      volumesInUse,
      handlers,
      status?.declaredFeatures,
      next.images && (status?.images ?? []).map(({ names }) => names)
    ])
  }
  return bare(old) !== bare(next)
}

/** Builds a node's Lease, renewed at `nowMs`. `uid` identifies the Node that owns it. */
export function nodeLease(node: string, uid: string, nowMs: number): Omit<Lease, 'apiVersion' | 'kind'> {
  return {
    metadata: { name: node, namespace: leaseNamespace, ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: node, uid }] },
    spec: { holderIdentity: node, leaseDurationSeconds, renewTime: formatMicroTime(nowMs) }
  }
}
