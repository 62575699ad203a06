// Works out which of the roles in an operator's manifests belong to the operator itself.

import type { KubernetesObject } from '../client.js'
import { hasKindIn, type RbacSubject, roleKinds, subjectsOf } from './installed-kinds.js'

/** A role and the namespace that it applies in. Without a namespace, it applies cluster-wide. */
export interface RoleGrant {
  readonly kind: string
  readonly name: string
  readonly namespace?: string
}

/** Matches the roles that kubebuilder generates for the operator's users. */
const userRolePattern = /(^|[-_])(admin|editor|viewer)([-_]role)?$|metrics-reader$/

/**
 * Returns the roles that `objects` bind to a workload's service account, or else to any service account. With no such
 * bindings, as in controller-gen's `role.yaml`, it returns the roles that are not for the operator's users, or else all
 * roles. `boundOnly` turns these fallbacks off. Namespaces must already be filled in.
 */
export function findOperatorGrants(
  objects: readonly KubernetesObject[],
  workloads: readonly KubernetesObject[],
  { boundOnly = false } = {}
): readonly RoleGrant[] {
  const accounts = workloads.map(accountOf)
  const roles = objects.filter(hasKindIn(roleKinds))
  const boundTo = (isOperator: (subject: RbacSubject) => boolean): readonly RoleGrant[] =>
    objects
      .filter(item => subjectsOf(item).some(isOperator))
      .map(({ roleRef, metadata }) =>
        grant(roleRef?.kind, unprefixedName(roles, roleRef?.kind, roleRef?.name), metadata)
      )
  const choices = [
    boundTo(subject => accounts.some(account => includes(subject, account))),
    boundTo(subject => subject.kind === 'ServiceAccount'),
    ...[roles.filter(role => !isForUsers(role)), roles].map(list =>
      list.map(item => grant(item.kind, item.metadata.name, item.metadata))
    )
  ]
  const grants = choices.find(list => boundOnly || list.length > 0) ?? []
  return [...new Map(grants.map(item => [JSON.stringify(item), item])).values()]
}

/**
 * A binding may spell out the prefix that kustomize gives to a scaffolded role, which we install without the prefix.
 */
function unprefixedName(roles: readonly KubernetesObject[], kind = '', name = ''): string {
  const names = roles.filter(role => role.kind === kind).map(({ metadata }) => metadata.name ?? '')
  return names.includes(name)
    ? name
    : (names.find(other => other.endsWith('-role') && name.endsWith(`-${other}`)) ?? name)
}

/** Returns whether the role may allow requests to an API group. That includes `cluster-admin` and aggregated roles. */
export function isGroupGranted(
  objects: readonly KubernetesObject[],
  { kind, name }: RoleGrant,
  group: string
): boolean {
  const role = objects.filter(hasKindIn([kind])).find(({ metadata }) => metadata.name === name)
  if (role === undefined) return name === 'cluster-admin'
  const groups = [role.rules ?? []].flat().flatMap(rule => rule?.apiGroups ?? [])
  return role.aggregationRule !== undefined || groups.includes(group) || groups.includes('*')
}

const grant = (kind = '', name = '', { namespace }: KubernetesObject['metadata']): RoleGrant => ({
  kind,
  name,
  ...(namespace !== undefined && { namespace })
})

function accountOf({ metadata, spec }: KubernetesObject): RbacSubject {
  const pod = spec?.template?.spec
  return {
    kind: 'ServiceAccount',
    name: pod?.serviceAccountName || pod?.serviceAccount || 'default',
    namespace: metadata.namespace ?? ''
  }
}

function includes(subject: RbacSubject, { name, namespace }: RbacSubject): boolean {
  if (subject.kind === 'ServiceAccount') return subject.name === name && subject.namespace === namespace
  if (subject.kind === 'User') return subject.name === `system:serviceaccount:${namespace}:${name}`
  return subject.name === 'system:serviceaccounts' || subject.name === `system:serviceaccounts:${namespace}`
}

const isForUsers = ({ metadata }: KubernetesObject): boolean =>
  userRolePattern.test(metadata.name ?? '') ||
  Object.keys(metadata.labels ?? {}).some(label => label.startsWith('rbac.authorization.k8s.io/aggregate-to-'))
