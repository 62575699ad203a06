// Computes the write that gives an existing role or binding at least its default content, as upstream does at each
// startup (component-helpers/auth/rbac/reconciliation). Objects annotated with `autoupdate: false` are left unchanged.

import type { Binding, ClusterRole, PolicyRule, Role, Subject } from '../../../kinds/index.js'
import { type ApiObject, deepEqual, type LabelSelector } from '../../../object/index.js'
import { autoUpdate } from './default-policy.js'
import { uncovered } from './rule-match.js'

/** Undefined means that no write is needed. `replace` deletes and recreates a binding, because its roleRef is immutable. */
export type Correction = { readonly how: 'update' | 'replace'; readonly object: ApiObject } | undefined

export function correctedRole(existing: Role | ClusterRole, expected: Role | ClusterRole): Correction {
  if (isProtected(existing)) return undefined
  const object: ClusterRole = { ...existing, metadata: labelled(existing, expected) }
  object.rules = withMissing(existing.rules ?? [], expected.rules ?? [])
  const selectors = expectedSelectors(existing, expected)
  if (selectors === undefined) delete object.aggregationRule
  else object.aggregationRule = { clusterRoleSelectors: selectors }
  return deepEqual(object, { ...existing, rules: existing.rules ?? [] }) ? undefined : { how: 'update', object }
}

export function correctedBinding(existing: Binding, expected: Binding): Correction {
  if (isProtected(existing)) return undefined
  if (!deepEqual(existing.roleRef, expected.roleRef)) return { how: 'replace', object: expected }
  const subjects = existing.subjects ?? []
  const missing = (expected.subjects ?? []).filter(one => !subjects.some(known => isSame(known, one)))
  const object = {
    ...existing,
    metadata: labelled(existing, expected),
    ...(missing.length === 0 ? {} : { subjects: [...subjects, ...missing] })
  }
  return deepEqual(object, existing) ? undefined : { how: 'update', object }
}

const isProtected = ({ metadata }: ApiObject): boolean => metadata.annotations?.[autoUpdate] === 'false'

const isSame = (a: Subject, b: Subject): boolean =>
  a.kind === b.kind && a.name === b.name && (a.namespace ?? '') === (b.namespace ?? '') && (a.apiGroup ?? '') === (b.apiGroup ?? '')

/** Existing labels and annotations take precedence over the default ones. */
const labelled = ({ metadata }: ApiObject, { metadata: { labels, annotations } }: ApiObject): ApiObject['metadata'] => ({
  ...metadata,
  labels: { ...labels, ...metadata.labels },
  annotations: { ...annotations, ...metadata.annotations }
})

function withMissing(rules: PolicyRule[], expected: PolicyRule[]): PolicyRule[] {
  return deepEqual(rules, expected) ? rules : [...rules, ...uncovered(rules, expected)]
}

function expectedSelectors(existing: ClusterRole, expected: ClusterRole): LabelSelector[] | undefined {
  if (expected.aggregationRule === undefined) return undefined
  const known = existing.aggregationRule?.clusterRoleSelectors ?? []
  const wanted = expected.aggregationRule.clusterRoleSelectors ?? []
  return [...known, ...wanted.filter(one => !known.some(other => deepEqual(other, one)))]
}
