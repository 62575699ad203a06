// Decides whether a webhook or policy applies to a request, based on its rules and the labels of the object and its
// namespace (apiserver, pkg/admission/plugin/webhook/predicates and policy/matching).

import type { Flow } from '../../../runtime/actor/index.js'
import { type MatchRule, namespaceKind } from '../../kinds/index.js'
import { errors, type LabelSelector, matchesLabels, type StatusError, selectorOf } from '../../object/index.js'
import { findEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { type AdmissionAttributes, equivalentsOf, labelsOf, type ResourceIdentity } from './attributes.js'

export interface MatchCriteria {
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
export function* matchRequest(
  reader: CacheReader,
  attributes: AdmissionAttributes,
  criteria: MatchCriteria
): Flow<ResourceIdentity | undefined> {
  if (!selectsObject(criteria.objectSelector, attributes)) return undefined
  if (matchRules(reader, attributes, criteria.excluded ?? [], criteria.matchPolicy) !== undefined) return undefined
  const identity =
    criteria.rules === undefined
      ? attributes.requested
      : matchRules(reader, attributes, criteria.rules, criteria.matchPolicy)
  if (identity === undefined || isEmpty(criteria.namespaceSelector)) return identity
  const isSelected = yield* selectsNamespace(reader, criteria.namespaceSelector as LabelSelector, attributes)
  return isSelected ? identity : undefined
}

const isEmpty = (selector: LabelSelector | undefined): boolean =>
  Object.keys(selector?.matchLabels ?? {}).length === 0 && (selector?.matchExpressions ?? []).length === 0

// Rules --------------------------------------------------------------------------------------------

function matchRules(
  reader: CacheReader,
  attributes: AdmissionAttributes,
  rules: readonly MatchRule[],
  policy = 'Equivalent'
): ResourceIdentity | undefined {
  const { requested } = attributes
  if (rules.some(rule => matchesRule(rule, requested, attributes))) return requested
  if (policy === 'Exact' || rules.length === 0) return undefined
  const others = equivalentsOf(reader, attributes)
  for (const rule of rules) {
    const other = others.find(identity => matchesRule(rule, identity, attributes))
    if (other !== undefined) return other
  }
  return undefined
}

const includes = (values: readonly string[] | undefined, value: string): boolean =>
  values !== undefined && (values.includes(value) || values.includes('*'))

function matchesRule(
  rule: MatchRule,
  { resource }: ResourceIdentity,
  { admission, subresource, namespace, name }: AdmissionAttributes
): boolean {
  const { apiGroups, apiVersions, operations, resources = [], scope = '*', resourceNames = [] } = rule
  if (
    !includes(operations, admission.operation) ||
    !includes(apiGroups, resource.group) ||
    !includes(apiVersions, resource.version)
  )
    return false
  const isClusterScoped = namespace === '' || (resource.group === '' && resource.resource === 'namespaces')
  if (scope !== '*' && (scope === 'Cluster') !== isClusterScoped) return false
  if (resourceNames.length > 0 && !resourceNames.includes(name)) return false
  return resources.some(text => {
    const [plural, ruleSubresource = ''] = text.split('/')
    return (
      (plural === '*' || plural === resource.resource) && (ruleSubresource === '*' || ruleSubresource === subresource)
    )
  })
}

// Selectors ----------------------------------------------------------------------------------------

function selectsObject(
  selector: LabelSelector | undefined,
  { admission: { object, old } }: AdmissionAttributes
): boolean {
  if (isEmpty(selector)) return true
  const parsed = selectorOf(selector)
  return [object, old].some(
    candidate => candidate?.metadata !== undefined && matchesLabels(parsed, labelsOf(candidate))
  )
}

/** Cluster-scoped objects always match, except that a Namespace is matched by its own labels. */
function* selectsNamespace(
  reader: CacheReader,
  selector: LabelSelector,
  { admission, requested, subresource, namespace }: AdmissionAttributes
): Flow<boolean> {
  if (namespace === '') return true
  const isNamespaceWrite =
    requested.resource.resource === 'namespaces' &&
    subresource === '' &&
    ['CREATE', 'UPDATE'].includes(admission.operation)
  if (isNamespaceWrite) return matchesLabels(selectorOf(selector), labelsOf(admission.object))
  const entry = yield* findEntry(reader, namespaceKind, namespace)
  if (entry === undefined) throw namespaceMissing(namespace)
  return matchesLabels(selectorOf(selector), entry.labels)
}

const namespaceMissing = (name: string): StatusError => errors.notFound({ group: '', resource: 'namespaces' }, name)
