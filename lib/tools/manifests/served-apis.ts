// Lists a cluster's APIs as Helm's `.Capabilities.APIVersions` does: each group version, and each of its kinds.
//
// A command that reads manifests should not have to load the API server, so the list comes from the table of names. A
// test compares it with what the server serves.

import { type GateName, gatesOf, type KubernetesVersion } from '../../kubernetes/feature-gates/index.js'
import { type KindNames, names } from '../../kubernetes/names/index.js'
import type { ManifestObject } from './manifest.js'

const gatesByKind: Readonly<Record<string, GateName>> = {
  ClusterTrustBundle: 'ClusterTrustBundle',
  DeviceTaintRule: 'DRADeviceTaintRules',
  MutatingAdmissionPolicy: 'MutatingAdmissionPolicy',
  MutatingAdmissionPolicyBinding: 'MutatingAdmissionPolicy',
  PodCertificateRequest: 'PodCertificateRequest',
  StorageVersionMigration: 'StorageVersionMigrator'
}

/** Helm lists the kind of a subresource under the group version of its resource. */
const subresourceKinds = [
  'apps/v1/Scale',
  'v1/Eviction',
  'v1/NodeProxyOptions',
  'v1/PodAttachOptions',
  'v1/PodExecOptions',
  'v1/PodPortForwardOptions',
  'v1/PodProxyOptions',
  'v1/Scale',
  'v1/ServiceProxyOptions',
  'v1/TokenRequest'
]

const withGroupVersions = (kinds: readonly string[]): string[] => [
  ...new Set(kinds.flatMap(kind => [kind.slice(0, kind.lastIndexOf('/')), kind]))
]

/** Returns what a cluster of this version serves with its default feature gates. */
export function servedApis(kubernetesVersion: KubernetesVersion): string[] {
  const gates = gatesOf({ kubernetesVersion })
  const isServed = ({ kind, version }: KindNames): boolean => {
    const gate = gatesByKind[kind]
    return !/alpha|beta/.test(version) && (gate === undefined || gates.has(gate))
  }
  const kinds = Object.values(names)
    .filter(isServed)
    .map(({ group, version, kind }) => [group, version, kind].filter(part => part !== '').join('/'))
  const metricsVersions = gates.has('ResourceMetricsV1') ? ['v1', 'v1beta1'] : ['v1beta1']
  const metrics = metricsVersions.flatMap(version => [
    `metrics.k8s.io/${version}/NodeMetrics`,
    `metrics.k8s.io/${version}/PodMetrics`
  ])
  return withGroupVersions([...kinds, ...subresourceKinds, ...metrics])
}

/** Returns the APIs that a CustomResourceDefinition adds, and none for any other object. */
export function apisDefinedBy({ kind, spec }: ManifestObject): string[] {
  if (kind !== 'CustomResourceDefinition' || !Array.isArray(spec?.versions)) return []
  const served = (spec.versions as ({ name?: string; served?: boolean } | null)[]).filter(
    version => version?.served === true
  )
  const kinds = served.map(version => `${spec.group}/${version?.name}/${spec.names?.kind}`)
  // The API server will reject a name with other characters. Helm would misread it.
  return withGroupVersions(kinds.filter(name => /^[\w./-]+$/.test(name)))
}
