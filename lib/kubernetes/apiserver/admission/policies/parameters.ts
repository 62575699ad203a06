// Finds the parameter objects that a binding passes to its policy, by name or by selector (apiserver, policy/generic,
// CollectParams).

import type { Flow } from '../../../../runtime/actor/index.js'
import type { ParamRef, ValidatingAdmissionPolicy } from '../../../kinds/index.js'
import { type ApiObject, matchesLabels, selectorOf } from '../../../object/index.js'
import type { EgressContext } from '../../remote/https-client.js'
import { convertEntries, objectInVersion } from '../../request/conversion.js'
import type { Resource } from '../../resources/catalogue.js'
import { entriesOf, findEntry } from '../../storage/cache-lookup.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'

type ParamKind = ValidatingAdmissionPolicy['spec']['paramKind']

/** Returns an error message if the policy's `paramKind` does not exist. */
export function checkParamKind({ catalogue }: EgressContext, kind: ParamKind): string | undefined {
  if (kind === undefined || catalogue.ofKind(kind.apiVersion ?? '', kind.kind ?? '') !== undefined) return undefined
  return `failed to find resource referenced by paramKind: '${kind.apiVersion}, Kind=${kind.kind}'`
}

/**
 * Returns the parameter objects, for each of which the policy is evaluated once, or `[undefined]` if it takes none.
 * Returns an error message if the binding is misconfigured.
 */
export function* collectParams(
  egress: EgressContext,
  kind: ParamKind,
  reference: ParamRef | undefined,
  namespace: string
): Flow<readonly (ApiObject | undefined)[] | string> {
  if (kind === undefined) return [undefined]
  const resource = egress.catalogue.ofKind(kind.apiVersion ?? '', kind.kind ?? '')
  if (reference === undefined || resource === undefined) return [undefined]
  const scope = resolveNamespace(resource, reference, namespace)
  if ('fault' in scope) return scope.fault
  const found = yield* find(egress, resource, reference, scope.namespace)
  if (found.length === 0 && reference.parameterNotFoundAction === 'Deny') {
    return 'no params found for policy binding with `Deny` parameterNotFoundAction'
  }
  return found
}

function resolveNamespace(
  { kind }: Resource,
  reference: ParamRef,
  requestNamespace: string
): { readonly namespace?: string } | { readonly fault: string } {
  const { namespace = '' } = reference
  if (!kind.namespaced)
    return namespace === '' ? {} : { fault: 'paramRef.namespace must not be provided for a cluster-scoped `paramKind`' }
  if (namespace !== '' || requestNamespace !== '') return { namespace: namespace || requestNamespace }
  return { fault: 'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources' }
}

function* find(
  egress: EgressContext,
  resource: Resource,
  { name = '', selector }: ParamRef,
  namespace?: string
): Flow<readonly ApiObject[]> {
  if (name !== '') {
    const entry = yield* findEntry(egress, resource.stored, name, namespace)
    return entry === undefined ? [] : yield* convertedEntries(egress, resource, [entry])
  }
  const parsedSelector = selectorOf(selector)
  const selected = entriesOf(egress, resource.stored, namespace).filter(entry =>
    matchesLabels(parsedSelector, entry.labels)
  )
  return yield* convertedEntries(egress, resource, selected)
}

function* convertedEntries(
  egress: EgressContext,
  resource: Resource,
  entries: readonly CacheEntry[]
): Flow<readonly ApiObject[]> {
  yield* convertEntries(egress, resource, entries)
  return entries.map(entry => objectInVersion(resource, entry))
}
