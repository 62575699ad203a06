// Decides whether a webhook or policy applies to a request, based on its rules and the labels of the object and its
// namespace (apiserver, pkg/admission/plugin/webhook/predicates and policy/matching).

import type { Flow } from '../../../runtime/actor/index.js'
import { type MatchRule, namespaceKind } from '../../kinds/index.js'
import { errors, type LabelSelector, matchesLabels, type StatusError, selectorOf } from '../../object/index.js'
import { findEntry } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { type Attributes, equivalentsOf, labelsOf, type Named } from './attributes.js'

export interface Criteria {
  /** Without rules, every request matches. */
  readonly rules?: readonly MatchRule[] | undefined
  readonly excluded?: readonly MatchRule[] | undefined
  readonly matchPolicy?: string | undefined
  readonly namespaceSelector?: LabelSelector | undefined
  readonly objectSelector?: LabelSelector | undefined
}

/**
 * Returns the group and version in which the request matches, or undefined if it does not match. Throws if a namespace
 * selector needs a namespace that does not exist.
 */
export function* matched(reader: CacheReader, attributes: Attributes, criteria: Criteria): Flow<Named | undefined> {
  if (!selectsObject(criteria.objectSelector, attributes)) return undefined
  if (ruled(reader, attributes, criteria.excluded ?? [], criteria.matchPolicy) !== undefined) return undefined
  const named = criteria.rules === undefined ? attributes.asked : ruled(reader, attributes, criteria.rules, criteria.matchPolicy)
  if (named === undefined || isEmpty(criteria.namespaceSelector)) return named
  const isSelected = yield* selectsNamespace(reader, criteria.namespaceSelector as LabelSelector, attributes)
  return isSelected ? named : undefined
}

const isEmpty = (selector: LabelSelector | undefined): boolean =>
  Object.keys(selector?.matchLabels ?? {}).length === 0 && (selector?.matchExpressions ?? []).length === 0

// Rules --------------------------------------------------------------------------------------------

function ruled(reader: CacheReader, attributes: Attributes, rules: readonly MatchRule[], policy = 'Equivalent'): Named | undefined {
  const { asked } = attributes
  if (rules.some(rule => covers(rule, asked, attributes))) return asked
  if (policy === 'Exact' || rules.length === 0) return undefined
  const others = equivalentsOf(reader, attributes)
  for (const rule of rules) {
    const other = others.find(named => covers(rule, named, attributes))
    if (other !== undefined) return other
  }
  return undefined
}

const includes = (given: readonly string[] | undefined, wanted: string): boolean =>
  given !== undefined && (given.includes(wanted) || given.includes('*'))

function covers(rule: MatchRule, { resource }: Named, { admission, subresource, namespace, name }: Attributes): boolean {
  const { apiGroups, apiVersions, operations, resources = [], scope = '*', resourceNames = [] } = rule
  if (!includes(operations, admission.operation) || !includes(apiGroups, resource.group) || !includes(apiVersions, resource.version))
    return false
  const isOfCluster = namespace === '' || (resource.group === '' && resource.resource === 'namespaces')
  if (scope !== '*' && (scope === 'Cluster') !== isOfCluster) return false
  if (resourceNames.length > 0 && !resourceNames.includes(name)) return false
  return resources.some(text => {
    const [plural, part = ''] = text.split('/')
    return (plural === '*' || plural === resource.resource) && (part === '*' || part === subresource)
  })
}

// Selectors ----------------------------------------------------------------------------------------

function selectsObject(selector: LabelSelector | undefined, { admission: { object, old } }: Attributes): boolean {
  if (isEmpty(selector)) return true
  const asked = selectorOf(selector)
  return [object, old].some(one => one?.metadata !== undefined && matchesLabels(asked, labelsOf(one)))
}

/** Cluster-scoped objects always match, except that a Namespace is matched by its own labels. */
function* selectsNamespace(
  reader: CacheReader,
  selector: LabelSelector,
  { admission, asked, subresource, namespace }: Attributes
): Flow<boolean> {
  if (namespace === '') return true
  const isItself = asked.resource.resource === 'namespaces' && subresource === '' && ['CREATE', 'UPDATE'].includes(admission.operation)
  if (isItself) return matchesLabels(selectorOf(selector), labelsOf(admission.object))
  const entry = yield* findEntry(reader, namespaceKind, namespace)
  if (entry === undefined) throw namespaceMissing(namespace)
  return matchesLabels(selectorOf(selector), entry.labels)
}

const namespaceMissing = (name: string): StatusError => errors.notFound({ group: '', resource: 'namespaces' }, name)
