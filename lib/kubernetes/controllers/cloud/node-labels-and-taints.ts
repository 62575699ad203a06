// Pure functions that compute the labels, taints and provider ID that the cloud provider sets on a node.

import type { Node, Taint } from '../../kinds/index.js'
import { uninitializedTaint } from '../../names/index.js'

const shutdownTaint: Taint = { key: 'node.cloudprovider.kubernetes.io/shutdown', effect: 'NoSchedule' }

const regionDefault = 'local'
const instanceTypeDefault = 'loopback'

export type Taints = readonly Taint[]

const taintsWithout = ({ spec }: Node, { key }: Taint): Taint[] =>
  (spec?.taints ?? []).filter(taint => taint.key !== key)
const hasTaint = ({ spec }: Node, { key }: Taint): boolean => spec?.taints?.some(taint => taint.key === key) === true

export const isInitialized = (node: Node): boolean => !hasTaint(node, uninitializedTaint)

export function planNodeInitialization(
  node: Node,
  zone: string
): { readonly labels: Readonly<Record<string, string>>; readonly spec: object } {
  // A pool's labels can say what its instances are.
  const instanceType = node.metadata.labels?.['node.kubernetes.io/instance-type'] ?? instanceTypeDefault
  const region = node.metadata.labels?.['topology.kubernetes.io/region'] ?? regionDefault
  const labels = {
    'node.kubernetes.io/instance-type': instanceType,
    'beta.kubernetes.io/instance-type': instanceType,
    'topology.kubernetes.io/zone': zone,
    'failure-domain.beta.kubernetes.io/zone': zone,
    'topology.kubernetes.io/region': region,
    'failure-domain.beta.kubernetes.io/region': region
  }
  const providerID = node.spec?.providerID || `kabuki://${zone}/${node.metadata.name}`
  return { labels, spec: { providerID, taints: taintsWithout(node, uninitializedTaint) } }
}

/** Returns the node's taints plus the shutdown taint, or undefined if the node already has that taint. */
export const withShutdownTaint = (node: Node): Taints | undefined =>
  hasTaint(node, shutdownTaint) ? undefined : [...(node.spec?.taints ?? []), shutdownTaint]
/** Returns the node's taints without the shutdown taint, or undefined if the node does not have that taint. */
export const withoutShutdownTaint = (node: Node): Taints | undefined =>
  hasTaint(node, shutdownTaint) ? taintsWithout(node, shutdownTaint) : undefined
