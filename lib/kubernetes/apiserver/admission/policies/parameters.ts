// Finds the parameter objects that a binding passes to its policy, by name or by selector (apiserver, policy/generic, CollectParams).

import type { Flow } from '../../../../runtime/actor/index.js'
import type { ParamRef, ValidatingAdmissionPolicy } from '../../../kinds/index.js'
import { type ApiObject, matchesLabels, selectorOf } from '../../../object/index.js'
import type { Egress } from '../../remote/call.js'
import { entryAs, prepare } from '../../request/conversion.js'
import type { Resource } from '../../resources/catalogue.js'
import { entriesOf, findEntry } from '../../storage/lookup.js'
import type { Entry } from '../../storage/watch-cache/entry.js'

type ParamKind = ValidatingAdmissionPolicy['spec']['paramKind']

/** Returns an error message if the policy's `paramKind` does not exist. */
export function kindFault({ catalogue }: Egress, kind: ParamKind): string | undefined {
  if (kind === undefined || catalogue.ofKind(kind.apiVersion ?? '', kind.kind ?? '') !== undefined) return undefined
  return `failed to find resource referenced by paramKind: '${kind.apiVersion}, Kind=${kind.kind}'`
}

/**
 * Returns the parameter objects, for each of which the policy is evaluated once, or `[undefined]` if it takes none.
 * Returns an error message if the binding is misconfigured.
 */
export function* parametersOf(
  egress: Egress,
  kind: ParamKind,
  reference: ParamRef | undefined,
  namespace: string
): Flow<readonly (ApiObject | undefined)[] | string> {
  if (kind === undefined) return [undefined]
  const resource = egress.catalogue.ofKind(kind.apiVersion ?? '', kind.kind ?? '')
  if (reference === undefined || resource === undefined) return [undefined]
  const place = placeOf(resource, reference, namespace)
  if ('fault' in place) return place.fault
  const found = yield* find(egress, resource, reference, place.namespace)
  if (found.length === 0 && reference.parameterNotFoundAction === 'Deny') {
    return 'no params found for policy binding with `Deny` parameterNotFoundAction'
  }
  return found
}

function placeOf({ kind }: Resource, reference: ParamRef, asked: string): { readonly namespace?: string } | { readonly fault: string } {
  const { namespace = '' } = reference
  if (!kind.namespaced) return namespace === '' ? {} : { fault: 'paramRef.namespace must not be provided for a cluster-scoped `paramKind`' }
  if (namespace !== '' || asked !== '') return { namespace: namespace || asked }
  return { fault: 'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources' }
}

function* find(egress: Egress, resource: Resource, { name = '', selector }: ParamRef, namespace?: string): Flow<readonly ApiObject[]> {
  if (name !== '') {
    const entry = yield* findEntry(egress, resource.stored, name, namespace)
    return entry === undefined ? [] : yield* shown(egress, resource, [entry])
  }
  const wanted = selectorOf(selector)
  const selected = entriesOf(egress, resource.stored, namespace).filter(entry => matchesLabels(wanted, entry.labels))
  return yield* shown(egress, resource, selected)
}

function* shown(egress: Egress, resource: Resource, entries: readonly Entry[]): Flow<readonly ApiObject[]> {
  yield* prepare(egress, resource, entries)
  return entries.map(entry => entryAs(resource, entry))
}
