// Served kinds: schemas are generated for every kind that has a name (lib/kubernetes/names); the OpenAPI documents say what the server
// serves, and no more.

import { gatesOf, type KubernetesVersion } from '../../lib/kubernetes/gates/index.js'
import { type Kind, kindsWith } from '../../lib/kubernetes/kinds/index.js'
import { bodies, type KindNames, names } from '../../lib/kubernetes/names/index.js'

export const namedKinds: readonly KindNames[] = [...Object.values(names), ...Object.values(bodies)]

/** What is only asked, and stored nowhere. */
const questions = [
  names.bindings,
  names.localSubjectAccessReviews,
  names.selfSubjectAccessReviews,
  names.selfSubjectReviews,
  names.selfSubjectRulesReviews,
  names.subjectAccessReviews,
  names.tokenReviews
]

/** What a cluster of this version serves by default. */
export const servedKinds = (kubernetesVersion: KubernetesVersion): readonly Kind[] => kindsWith(gatesOf({ kubernetesVersion }))

export function publishedKinds(version: KubernetesVersion): readonly KindNames[] {
  const served = new Set([...servedKinds(version), ...questions, ...Object.values(bodies)].map(({ schemaName }) => schemaName))
  return namedKinds.filter(({ schemaName }) => served.has(schemaName))
}

/** Kinds of the machinery itself, whatever the group: models by name. */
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
