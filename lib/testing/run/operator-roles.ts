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
 * roles. Namespaces must already be filled in.
 */
export function findOperatorGrants(objects: readonly KubernetesObject[], workloads: readonly KubernetesObject[]): readonly RoleGrant[] {
  const accounts = workloads.map(accountOf)
  const boundTo = (isOperator: (subject: RbacSubject) => boolean): readonly RoleGrant[] =>
    objects.filter(item => subjectsOf(item).some(isOperator)).map(({ roleRef, metadata }) => grant(roleRef?.kind, roleRef?.name, metadata))
  const roles = objects.filter(hasKindIn(roleKinds))
  const choices = [
    boundTo(subject => accounts.some(account => includes(subject, account))),
    boundTo(subject => subject.kind === 'ServiceAccount'),
    ...[roles.filter(role => !isForUsers(role)), roles].map(list => list.map(item => grant(item.kind, item.metadata.name, item.metadata)))
  ]
  const grants = choices.find(list => list.length > 0) ?? []
  return [...new Map(grants.map(item => [JSON.stringify(item), item])).values()]
}

const grant = (kind = '', name = '', { namespace }: KubernetesObject['metadata']): RoleGrant => ({
  kind,
  name,
  ...(namespace !== undefined && { namespace })
})

function accountOf({ metadata, spec }: KubernetesObject): RbacSubject {
  const pod = spec?.template?.spec
  return { kind: 'ServiceAccount', name: pod?.serviceAccountName || pod?.serviceAccount || 'default', namespace: metadata.namespace ?? '' }
}

function includes(subject: RbacSubject, { name, namespace }: RbacSubject): boolean {
  if (subject.kind === 'ServiceAccount') return subject.name === name && subject.namespace === namespace
  if (subject.kind === 'User') return subject.name === `system:serviceaccount:${namespace}:${name}`
  return subject.name === 'system:serviceaccounts' || subject.name === `system:serviceaccounts:${namespace}`
}

const isForUsers = ({ metadata }: KubernetesObject): boolean =>
  userRolePattern.test(metadata.name ?? '') ||
  Object.keys(metadata.labels ?? {}).some(label => label.startsWith('rbac.authorization.k8s.io/aggregate-to-'))
