// Derives a cluster's machines, their pools and its Kubernetes version from its exported Nodes.

import {
  defaultVersion,
  type KubernetesVersion,
  kubernetesVersions,
  minorOf
} from '../../kubernetes/feature-gates/index.js'
import type { Node } from '../../kubernetes/kinds/index.js'
import { findCondition } from '../../kubernetes/object/index.js'
import { type NodeSpec, zoneLabel } from '../../kubernetes/topology/index.js'
import { getOwn } from '../../runtime/std/index.js'

/** The first pattern that matches the key of a label decides. */
const poolLabelPatterns = [
  /^karpenter\.sh\/(nodepool|provisioner-name)$/,
  /^(eks\.amazonaws\.com\/nodegroup|cloud\.google\.com\/gke-nodepool|kubernetes\.azure\.com\/agentpool)$/,
  /^(alpha\.eksctl\.io\/nodegroup-name|kops\.k8s\.io\/instancegroup|lke\.linode\.com\/pool-id)$/,
  /(^|[/._-])(agent|node|worker)?[-_]?pool([-_]?name)?$|(^|[/._-])node[-_]?group([-_]?name)?$/i
]
const rolePrefix = 'node-role.kubernetes.io/'
const instanceTypeLabels = ['node.kubernetes.io/instance-type', 'beta.kubernetes.io/instance-type']
const legacyZoneLabel = 'failure-domain.beta.kubernetes.io/zone'

export function poolOf(labels: Readonly<Record<string, string>>): string {
  const keys = Object.keys(labels).filter(key => getOwn(labels, key) !== '')
  const [poolKey] = poolLabelPatterns.flatMap(pattern => keys.filter(key => pattern.test(key)))
  if (poolKey !== undefined) return getOwn(labels, poolKey) as string
  const roles = Object.keys(labels).flatMap(key => (key.startsWith(rolePrefix) ? key.slice(rolePrefix.length) : []))
  if (roles.some(role => ['control-plane', 'controlplane', 'master'].includes(role))) return 'control-plane'
  const instanceType = instanceTypeLabels.map(key => getOwn(labels, key)).find(Boolean)
  return roles.find(role => !['worker', 'node'].includes(role)) ?? instanceType ?? 'worker'
}

/** A Node that has no status was written by hand, and is meant to work. */
export const wasReady = ({ status }: Node): boolean =>
  (findCondition(status?.conditions, 'Ready')?.status ?? 'True') === 'True'

export function nodeSpecOf({ metadata: { name = '', labels = {} }, spec, status }: Node): NodeSpec {
  const zone = getOwn(labels, zoneLabel) ?? getOwn(labels, legacyZoneLabel)
  return {
    name,
    pool: poolOf(labels),
    ...(zone !== undefined && { zone }),
    labels,
    taints: (spec?.taints ?? []).map(({ timeAdded: _, ...taint }) => taint),
    capacity: status?.capacity ?? status?.allocatable ?? {},
    allocatable: status?.allocatable ?? {}
  }
}

/** Returns the supported version that is nearest to the newest kubelet, which no control plane is older than. */
export function nearestVersion(kubeletVersions: readonly unknown[]): KubernetesVersion {
  const minors = kubeletVersions.flatMap(version => /^v?1\.(\d+)/.exec(String(version))?.[1] ?? []).map(Number)
  if (minors.length === 0) return defaultVersion
  const newest = Math.max(...minors)
  return kubernetesVersions.findLast(version => minorOf(version) <= newest) ?? kubernetesVersions[0]
}
