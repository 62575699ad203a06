// Matches a request against a policy or binding, and finds its Namespace object. Validating and mutating policies share this code.

import type { Flow } from '../../../../runtime/actor/index.js'
import { namespaceKind, type ValidatingAdmissionPolicyBinding } from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { findEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Attributes, Named } from '../attributes.js'
import { matched } from '../matching.js'

export type Match = ValidatingAdmissionPolicyBinding['spec']['matchResources']

export function isFor(reader: CacheReader, attributes: Attributes, match: Match): Flow<Named | undefined> {
  const { resourceRules: rules = [], excludeResourceRules: excluded, matchPolicy, namespaceSelector, objectSelector } = match ?? {}
  const criteria = { rules: rules.length === 0 ? undefined : rules, excluded, matchPolicy, namespaceSelector, objectSelector }
  return matched(reader, attributes, criteria)
}

/** Returns undefined for cluster-scoped objects, including Namespaces. */
export function* namespaceOf(reader: CacheReader, { namespace, asked }: Attributes): Flow<ApiObject | undefined> {
  if (namespace === '' || (asked.resource.resource === 'namespaces' && asked.resource.group === '')) return undefined
  return (yield* findEntry(reader, namespaceKind, namespace))?.object()
}
