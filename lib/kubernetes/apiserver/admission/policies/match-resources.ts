// Matches a request against a policy or binding, and finds its Namespace object. Validating and mutating policies share
// this code.

import type { Flow } from '../../../../runtime/actor/index.js'
import { namespaceKind, type ValidatingAdmissionPolicyBinding } from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { findEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { AdmissionAttributes, ResourceIdentity } from '../attributes.js'
import { matchRequest } from '../matching.js'

export type MatchResources = ValidatingAdmissionPolicyBinding['spec']['matchResources']

export function matchResources(
  reader: CacheReader,
  attributes: AdmissionAttributes,
  match: MatchResources
): Flow<ResourceIdentity | undefined> {
  const {
    resourceRules: rules = [],
    excludeResourceRules: excluded,
    matchPolicy,
    namespaceSelector,
    objectSelector
  } = match ?? {}
  const criteria = {
    rules: rules.length === 0 ? undefined : rules,
    excluded,
    matchPolicy,
    namespaceSelector,
    objectSelector
  }
  return matchRequest(reader, attributes, criteria)
}

/** Returns undefined for cluster-scoped objects, including Namespaces. */
export function* findNamespaceObject(
  reader: CacheReader,
  { namespace, requested }: AdmissionAttributes
): Flow<ApiObject | undefined> {
  if (namespace === '' || (requested.resource.resource === 'namespaces' && requested.resource.group === ''))
    return undefined
  return (yield* findEntry(reader, namespaceKind, namespace))?.object()
}
