// Defines the arguments that describe a kubelet's node, and derives the node's full configuration from them. The
// functions are pure.

import { familyOf } from '../../../runtime/std/index.js'
import { type GateConfig, gatesOf } from '../../feature-gates/index.js'
import type { ResourceList } from '../../kinds/index.js'
import { nodeCapacityDefault } from '../../names/index.js'
import { nodeAddressIn } from '../../network/index.js'
import type { KubeletNodeConfig } from './build-node-status-and-lease.js'

export interface NodeArgs {
  readonly node: string
  readonly podPrefix: string // The address prefix of the node and its pods, such as `127.9.2` or `fd00:10:244:2::`.
  readonly twinPrefix?: string | undefined // The address prefix in the second IP family of a dual-stack cluster.
  /** The nameserver of the node's pods. Defaults to the node's own address. */
  readonly clusterDns?: string
  /**
   * The nameserver for `dnsPolicy: Default`, which defaults to `clusterDns`. CoreDNS forwards to it, and exits if it
   * detects a forwarding loop.
   */
  readonly nodeDns?: string
  readonly hasHostAlias?: boolean
  readonly runtime?: 'stand-in' | 'simulated' | 'runc' // Defaults to `stand-in`.
  /**
   * The runc version, and the machine's architecture (as Go names it) and kernel version. Only set if the runtime is
   * runc.
   */
  readonly runc?: { readonly version: string; readonly architecture: string; readonly kernelVersion: string }
  readonly mounts?: KubeletNodeConfig['mounts']
  readonly labels?: Readonly<Record<string, string>>
  readonly taints?: KubeletNodeConfig['taints']
  readonly isOfCloud?: boolean
  readonly capacity?: ResourceList
  readonly allocatable?: ResourceList
  readonly gates?: GateConfig
}

/**
 * The feature gates that a node lists in `declaredFeatures` when they are enabled, in the order that the API requires.
 */
const declarableFeatures = [
  'ExtendWebSocketsToKubelet',
  'InPlacePodLevelResourcesVerticalScaling',
  'InPlacePodVerticalScalingInitContainers',
  'RestartAllContainersOnContainerExits'
] as const

const podCidrOf = (prefix: string): string => (familyOf(prefix) === 'IPv4' ? `${prefix}.0/24` : `${prefix}/64`)

/**
 * `version` is the Kubernetes version, such as `1.34`. `port` is the kubelet's HTTPS port, and is absent if it has no
 * server.
 */
export function resolveNodeConfig(
  args: NodeArgs,
  kubelet: { readonly version: string; readonly port?: number }
): KubeletNodeConfig {
  const { node, podPrefix, twinPrefix: secondaryPrefix, runtime = 'stand-in' } = args
  const gates = gatesOf(args.gates)
  const hostIp = nodeAddressIn(podPrefix)
  return {
    name: node,
    hostIp,
    secondaryPrefix,
    clusterDns: args.clusterDns ?? hostIp,
    nodeDns: args.nodeDns,
    ...(args.hasHostAlias === true && { hasHostAlias: true }),
    podCidrs: [podPrefix, secondaryPrefix ?? []].flat().map(podCidrOf),
    ...kubelet,
    version: `v${kubelet.version}.0-kabuki`,
    capacity: { ...nodeCapacityDefault, ...args.capacity },
    ...(args.allocatable !== undefined && { allocatable: args.allocatable }),
    labels: args.labels ?? {},
    taints: args.taints ?? [],
    hasCloudProvider: args.isOfCloud === true,
    runtime:
      runtime === 'runc' ? `runc://${args.runc?.version ?? 'unknown'}` : `kabuki-${runtime}://${kubelet.version}`,
    ...(runtime === 'runc' && { hasRunc: true }),
    machine: args.runc,
    ...(args.mounts !== undefined && { mounts: args.mounts }),
    ...(gates.has('NodeDeclaredFeatures') && { declaredFeatures: declarableFeatures.filter(name => gates.has(name)) }),
    ...(gates.has('KubeletInUserNamespace') && { isInUserNamespace: runtime === 'runc' }),
    ids: { machine: node, system: node, boot: node }
  }
}
