// Selects the kinds to generate resources for. Schemas are generated for every kind in lib/kubernetes/names, but the
// OpenAPI documents list only the kinds that the server serves.

import { gatesOf, type KubernetesVersion } from '../../lib/kubernetes/feature-gates/index.js'
import { type Kind, kindsForGates } from '../../lib/kubernetes/kinds/index.js'
import { type KindNames, names, subresourceBodyKinds } from '../../lib/kubernetes/names/index.js'

export const namedKinds: readonly KindNames[] = [...Object.values(names), ...Object.values(subresourceBodyKinds)]

/** The kinds that clients can create but that are never stored. */
const unstoredKinds = [
  names.bindings,
  names.localSubjectAccessReviews,
  names.selfSubjectAccessReviews,
  names.selfSubjectReviews,
  names.selfSubjectRulesReviews,
  names.subjectAccessReviews,
  names.tokenReviews
]

/** Returns the kinds that a cluster of this version serves by default. */
export const servedKinds = (kubernetesVersion: KubernetesVersion): readonly Kind[] =>
  kindsForGates(gatesOf({ kubernetesVersion }))

export function publishedKinds(version: KubernetesVersion): readonly KindNames[] {
  const served = new Set(
    [...servedKinds(version), ...unstoredKinds, ...Object.values(subresourceBodyKinds)].map(
      ({ schemaName }) => schemaName
    )
  )
  return namedKinds.filter(({ schemaName }) => served.has(schemaName))
}

/** The model names of the API machinery's own types, which all groups share. */
export const metaModels: readonly string[] = [
  'APIGroup',
  'APIGroupList',
  'APIResourceList',
  'APIVersions',
  'CreateOptions',
  'DeleteOptions',
  'GetOptions',
  'LabelSelector',
  'ListMeta',
  'ListOptions',
  'ObjectMeta',
  'PartialObjectMetadata',
  'PartialObjectMetadataList',
  'PatchOptions',
  'Status',
  'Table',
  'UpdateOptions',
  'WatchEvent'
].map(name => `io.k8s.apimachinery.pkg.apis.meta.v1.${name}`)
