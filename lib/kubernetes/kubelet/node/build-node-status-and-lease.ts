// Pure functions that build the Node object that a kubelet registers, its status and its Lease.

import type { Lease, Node, NodeStatus, ResourceList } from '../../kinds/index.js'
import {
  builtInOsImage,
  providedNodeIpAnnotation,
  stuckPressureAnnotation,
  uninitializedTaint
} from '../../names/index.js'
import { withSecondaryAddress } from '../../network/index.js'
import { type Condition, findCondition, formatMicroTime, formatTime } from '../../object/index.js'
import type { RuntimeStatus } from '../container-runtime-interface.js'
import type { NodeProblem } from '../eviction/node-pressure.js'
import type { HostMount } from '../sandbox-and-container-config.js'
import { runtimeHandlerStatuses } from './runtime-handlers.js'

/** A problem that a condition of the node reports. */
export type ReportedProblem = NodeProblem | 'runtime' | `PLEG ${string}`

export interface KubeletNodeConfig {
  readonly name: string
  readonly hostIp: string // The node's primary address.
  readonly secondaryPrefix?: string | undefined // The address prefix of the node and its pods in the second IP family.
  readonly clusterDns: string // The nameserver of the node's pods.
  readonly nodeDns?: string | undefined
  readonly hasHostAlias?: boolean // Whether each pod's /etc/hosts has an entry for the host machine.
  readonly podCidrs: readonly string[] // One CIDR per IP family, such as `127.9.2.0/24`.
  readonly version: string // For example `v1.34.0-kabuki`.
  readonly port?: number // The port of the kubelet's HTTPS server.
  readonly capacity: ResourceList
  /** What pods may request. A resource that it does not name is allocatable in full. */
  readonly allocatable?: ResourceList | undefined
  readonly labels: Readonly<Record<string, string>>
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[]
  readonly runtime: string // For example `kabuki-stand-in://0.1.0`.
  readonly hasRunc?: boolean // Whether the node runs real containers in addition to stand-ins.
  /** The machine that real containers run on. If absent, the node reports placeholder values. */
  readonly machine?: { readonly architecture: string; readonly kernelVersion: string } | undefined
  readonly mounts?: readonly HostMount[]
  /** Whether a cloud provider initializes the node, as with --cloud-provider=external. */
  readonly hasCloudProvider?: boolean
  readonly declaredFeatures?: readonly string[]
  readonly isInUserNamespace?: boolean
  readonly ids: { readonly machine: string; readonly system: string; readonly boot: string }
}

export const leaseDurationSeconds = 40
export const leaseNamespace = 'kube-node-lease'

const annotations = {
  // The TTL controller would set this value moments later on every node of a small cluster.
  'node.alpha.kubernetes.io/ttl': '0',
  'volumes.kubernetes.io/controller-managed-attach-detach': 'true'
}

export function newNode(config: KubeletNodeConfig, nowMs: number): Omit<Node, 'apiVersion' | 'kind'> {
  const { name, hasCloudProvider = false, hostIp } = config
  const taints = [...config.taints, ...(hasCloudProvider ? [uninitializedTaint] : [])]
  const metadata = {
    name,
    labels: nodeLabels(config),
    annotations: { ...annotations, ...(hasCloudProvider && { [providedNodeIpAnnotation]: hostIp }) }
  }
  return {
    metadata,
    spec: { ...podRanges(config), ...(taints.length === 0 ? {} : { taints: taints.map(taint => ({ ...taint })) }) },
    status: nodeStatus(config, { metadata }, nowMs)
  }
}

export const podRanges = ({ podCidrs }: KubeletNodeConfig): { podCIDR: string; podCIDRs: string[] } => ({
  podCIDR: podCidrs[0] as string,
  podCIDRs: [...podCidrs]
})

const architectureOf = ({ machine, labels }: KubeletNodeConfig): string =>
  machine?.architecture ?? labels['kubernetes.io/arch'] ?? 'amd64'
const operatingSystemOf = ({ labels }: KubeletNodeConfig): string => labels['kubernetes.io/os'] ?? 'linux'

export function nodeLabels(config: KubeletNodeConfig): Record<string, string> {
  const { name, labels } = config
  const architecture = architectureOf(config)
  const operatingSystem = operatingSystemOf(config)
  return {
    'beta.kubernetes.io/arch': architecture,
    'beta.kubernetes.io/os': operatingSystem,
    'kubernetes.io/arch': architecture,
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': operatingSystem,
    ...labels
  }
}

export function nodeStatus(
  config: KubeletNodeConfig,
  { status: old, metadata: { annotations } }: Pick<Node, 'metadata' | 'status'>,
  nowMs: number,
  problems: readonly ReportedProblem[] = []
): NodeStatus {
  const capacity = { ...extendedResourcesOf(old?.capacity), ...config.capacity }
  return {
    addresses: [
      ...withSecondaryAddress(config.hostIp, config.secondaryPrefix).map(address => ({ address, type: 'InternalIP' })),
      { address: config.name, type: 'Hostname' }
    ],
    allocatable: { ...capacity, ...config.allocatable },
    capacity,
    conditions: nodeConditions(old?.conditions ?? [], nowMs, problems),
    ...(config.declaredFeatures && { declaredFeatures: [...config.declaredFeatures] }),
    features: { supplementalGroupsPolicy: true },
    runtimeHandlers: runtimeHandlerStatuses(annotations, config.hasRunc === true),
    daemonEndpoints: { kubeletEndpoint: { Port: config.port ?? 0 } },
    nodeInfo: {
      architecture: architectureOf(config),
      bootID: config.ids.boot,
      containerRuntimeVersion: config.runtime,
      kernelVersion: config.machine?.kernelVersion ?? 'kabuki',
      kubeProxyVersion: '',
      kubeletVersion: config.version,
      machineID: config.ids.machine,
      operatingSystem: operatingSystemOf(config),
      osImage: builtInOsImage,
      ...(config.isInUserNamespace !== undefined && { runningInUserNamespace: config.isInUserNamespace }),
      systemUUID: config.ids.system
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
const extendedResourcesOf = (capacity: ResourceList = {}): ResourceList =>
  Object.fromEntries(Object.entries(capacity).filter(([name]) => name.includes('/')))

interface ConditionText {
  readonly status: string
  readonly reason: string
  readonly message: string
  /** The reason of the event that is recorded when the condition enters this state. */
  readonly event: string
}

const conditionText = (
  status: string,
  reason: string,
  message: string,
  event = `Node${reason.slice('Kubelet'.length)}`
): ConditionText => ({
  status,
  reason,
  message,
  event
})

/** Returns the messages of the problems that make a node not ready, in upstream's order. */
const readinessMessages = (problems: readonly ReportedProblem[]): readonly string[] => [
  ...(problems.includes('runtime') ? ['container runtime is down'] : []),
  ...problems.filter(problem => problem.startsWith('PLEG ')),
  ...(problems.includes('shutdown') ? ['node is shutting down'] : [])
]

/** Lists each pressure condition with its healthy and unhealthy states. */
const pressureTable: readonly (readonly [type: NodeProblem, healthy: ConditionText, unhealthy: ConditionText])[] = [
  [
    'MemoryPressure',
    conditionText('False', 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'),
    conditionText('True', 'KubeletHasInsufficientMemory', 'kubelet has insufficient memory available')
  ],
  [
    'DiskPressure',
    conditionText('False', 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'),
    conditionText('True', 'KubeletHasDiskPressure', 'kubelet has disk pressure')
  ],
  [
    'PIDPressure',
    conditionText('False', 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'),
    conditionText('True', 'KubeletHasInsufficientPID', 'kubelet has insufficient PID available')
  ]
]

const ownedConditionTypes: readonly string[] = [...pressureTable.map(([type]) => type), 'Ready']

/** `warning` is set if the annotation names something that is no pressure. */
export function stuckPressuresOf({ metadata }: Node): { pressures: NodeProblem[]; warning: string | undefined } {
  const listed: readonly string[] = metadata.annotations?.[stuckPressureAnnotation]?.match(/[^,\s]+/g) ?? []
  const known = pressureTable.map(([type]) => type)
  const unknown = listed.find(name => !known.some(type => type === name))
  const advice = `write ${known.join(', ')} or several of them`
  return {
    pressures: known.filter(type => listed.includes(type)),
    warning: unknown && `annotation ${stuckPressureAnnotation} names ${JSON.stringify(unknown)}: ${advice}`
  }
}

function readyText(problems: readonly ReportedProblem[]): ConditionText {
  const messages = readinessMessages(problems)
  if (messages.length === 0) return conditionText('True', 'KubeletReady', 'kubelet is posting ready status')
  const joined = messages.join(', ')
  return conditionText('False', 'KubeletNotReady', messages.length === 1 ? joined : `[${joined}]`)
}

const conditionTexts = (problems: readonly ReportedProblem[]): readonly (readonly [string, ConditionText])[] => [
  ...pressureTable.map(([type, healthy, unhealthy]) => [type, problems.includes(type) ? unhealthy : healthy] as const),
  ['Ready', readyText(problems)]
]

/** Returns the event reason for each condition whose status differs from that in `old`. */
export const conditionEvents = (
  old: readonly Condition[] | undefined,
  problems: readonly ReportedProblem[]
): readonly string[] =>
  conditionTexts(problems).flatMap(([type, { status, event }]) => {
    return findCondition(old, type)?.status === status ? [] : [event]
  })

function nodeConditions(old: readonly Condition[], nowMs: number, problems: readonly ReportedProblem[]): Condition[] {
  const now = formatTime(nowMs)
  return conditionTexts(problems).map(([type, { status, reason, message }]) => {
    const before = findCondition(old, type)
    const lastTransitionTime = before?.status === status ? (before.lastTransitionTime ?? now) : now
    return { type, status, lastHeartbeatTime: now, lastTransitionTime, reason, message }
  })
}

/** Returns whether the status changed, ignoring heartbeat times. */
export function nodeStatusChanged(old: NodeStatus | undefined, next: NodeStatus): boolean {
  const fingerprint = (status: NodeStatus | undefined): string => {
    // Conditions that other components add to the node are ignored.
    const kubeletConditions = (status?.conditions ?? []).filter(({ type }) => ownedConditionTypes.includes(type))
    const conditions = kubeletConditions.map(({ type, status: value, reason, message }) => [
      type,
      value,
      reason,
      message
    ])
    const {
      addresses,
      allocatable,
      capacity,
      daemonEndpoints,
      nodeInfo,
      volumesInUse = [],
      runtimeHandlers = []
    } = status ?? {}
    const handlers = runtimeHandlers.map(({ name = '' }) => name)
    const sorted = (list: ResourceList | undefined): [string, string][] =>
      Object.entries(list ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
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
  return fingerprint(old) !== fingerprint(next)
}

/** Builds a node's Lease, renewed at `nowMs`. `uid` identifies the Node that owns it. */
export function nodeLease(node: string, uid: string, nowMs: number): Omit<Lease, 'apiVersion' | 'kind'> {
  return {
    metadata: {
      name: node,
      namespace: leaseNamespace,
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: node, uid }]
    },
    spec: { holderIdentity: node, leaseDurationSeconds, renewTime: formatMicroTime(nowMs) }
  }
}
