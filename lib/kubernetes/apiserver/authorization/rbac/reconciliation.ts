// Computes the write that gives an existing role or binding at least its default content, as upstream does at each
// startup (component-helpers/auth/rbac/reconciliation). Objects annotated with `autoupdate: false` are left unchanged.

import type { Binding, ClusterRole, PolicyRule, Role, Subject } from '../../../kinds/index.js'
import { type ApiObject, deepEqual, type LabelSelector } from '../../../object/index.js'
import { autoUpdateAnnotation } from './default-policy.js'
import { findUncoveredRules } from './rule-match.js'

/**
 * Undefined means that no write is needed. `replace` deletes and recreates a binding, because its roleRef is immutable.
 */
export type RbacCorrection = { readonly operation: 'update' | 'replace'; readonly object: ApiObject } | undefined

export function reconcileRole(existing: Role | ClusterRole, expected: Role | ClusterRole): RbacCorrection {
  if (isProtected(existing)) return undefined
  const object: ClusterRole = { ...existing, metadata: mergeMetadata(existing, expected) }
  object.rules = withMissing(existing.rules ?? [], expected.rules ?? [])
  const selectors = expectedSelectors(existing, expected)
  if (selectors === undefined) delete object.aggregationRule
  else object.aggregationRule = { clusterRoleSelectors: selectors }
  return deepEqual(object, { ...existing, rules: existing.rules ?? [] }) ? undefined : { operation: 'update', object }
}

export function reconcileBinding(existing: Binding, expected: Binding): RbacCorrection {
  if (isProtected(existing)) return undefined
  if (!deepEqual(existing.roleRef, expected.roleRef)) return { operation: 'replace', object: expected }
  const subjects = existing.subjects ?? []
  const missing = (expected.subjects ?? []).filter(item => !subjects.some(current => isSameSubject(current, item)))
  const object = {
    ...existing,
    metadata: mergeMetadata(existing, expected),
    ...(missing.length === 0 ? {} : { subjects: [...subjects, ...missing] })
  }
  return deepEqual(object, existing) ? undefined : { operation: 'update', object }
}

const isProtected = ({ metadata }: ApiObject): boolean => metadata.annotations?.[autoUpdateAnnotation] === 'false'

const isSameSubject = (a: Subject, b: Subject): boolean =>
  a.kind === b.kind &&
  a.name === b.name &&
  (a.namespace ?? '') === (b.namespace ?? '') &&
  (a.apiGroup ?? '') === (b.apiGroup ?? '')

/** Existing labels and annotations take precedence over the default ones. */
const mergeMetadata = (
  { metadata }: ApiObject,
  { metadata: { labels, annotations } }: ApiObject
): ApiObject['metadata'] => ({
  ...metadata,
  labels: { ...labels, ...metadata.labels },
  annotations: { ...annotations, ...metadata.annotations }
})

function withMissing(rules: PolicyRule[], expected: PolicyRule[]): PolicyRule[] {
  return deepEqual(rules, expected) ? rules : [...rules, ...findUncoveredRules(rules, expected)]
}

function expectedSelectors(existing: ClusterRole, expected: ClusterRole): LabelSelector[] | undefined {
  if (expected.aggregationRule === undefined) return undefined
  const current = existing.aggregationRule?.clusterRoleSelectors ?? []
  const desired = expected.aggregationRule.clusterRoleSelectors ?? []
  return [...current, ...desired.filter(item => !current.some(other => deepEqual(other, item)))]
}
