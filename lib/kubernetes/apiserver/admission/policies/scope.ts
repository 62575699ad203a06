// Scope: what a policy is for, and where a request stands. Policies that judge and policies that change ask the same.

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

/** A namespace itself is in none. */
export function* namespaceOf(reader: CacheReader, { namespace, asked }: Attributes): Flow<ApiObject | undefined> {
  if (namespace === '' || (asked.resource.resource === 'namespaces' && asked.resource.group === '')) return undefined
  return (yield* findEntry(reader, namespaceKind, namespace))?.object()
}
