// Served kinds: schemas are generated for every kind that has a name (lib/kubernetes/names); the OpenAPI documents say what the server
// serves, and no more.

import { kinds } from '../../lib/kubernetes/kinds/index.js'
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

const served = new Set([...kinds, ...questions, ...Object.values(bodies)].map(({ schemaName }) => schemaName))

export const publishedKinds = namedKinds.filter(({ schemaName }) => served.has(schemaName))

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
