// Works out which of the roles in an operator's manifests belong to the operator itself.

import type { KubernetesObject } from '../client.js'
import { isOf, roleKinds, type Subject, subjectsOf } from './kinds.js'

/** A role and the namespace that it applies in. Without a namespace, it applies cluster-wide. */
export interface Grant {
  readonly kind: string
  readonly name: string
  readonly namespace?: string
}

/** Matches the roles that kubebuilder generates for the operator's users. */
const sampleName = /(^|[-_])(admin|editor|viewer)([-_]role)?$|metrics-reader$/

/**
 * Returns the roles that `objects` bind to a workload's service account, or else to any service account. With no bindings, as in
 * controller-gen's `role.yaml`, it returns all roles except those for the operator's users. Namespaces must already be filled in.
 */
export function grantsIn(objects: readonly KubernetesObject[], workloads: readonly KubernetesObject[]): readonly Grant[] {
  const accounts = workloads.map(accountOf)
  const boundTo = (isOwn: (subject: Subject) => boolean): readonly Grant[] =>
    objects.filter(one => subjectsOf(one).some(isOwn)).map(({ roleRef, metadata }) => grant(roleRef?.kind, roleRef?.name, metadata))
  const roles = objects.filter(isOf(roleKinds))
  const choices = [
    boundTo(subject => accounts.some(account => includes(subject, account))),
    boundTo(subject => subject.kind === 'ServiceAccount'),
    ...[roles.filter(role => !isForUsers(role)), roles].map(some => some.map(one => grant(one.kind, one.metadata.name, one.metadata)))
  ]
  const grants = choices.find(some => some.length > 0) ?? []
  return [...new Map(grants.map(one => [JSON.stringify(one), one])).values()]
}

const grant = (kind = '', name = '', { namespace }: KubernetesObject['metadata']): Grant => ({
  kind,
  name,
  ...(namespace !== undefined && { namespace })
})

function accountOf({ metadata, spec }: KubernetesObject): Subject {
  const pod = spec?.template?.spec
  return { kind: 'ServiceAccount', name: pod?.serviceAccountName || pod?.serviceAccount || 'default', namespace: metadata.namespace ?? '' }
}

function includes(subject: Subject, { name, namespace }: Subject): boolean {
  if (subject.kind === 'ServiceAccount') return subject.name === name && subject.namespace === namespace
  if (subject.kind === 'User') return subject.name === `system:serviceaccount:${namespace}:${name}`
  return subject.name === 'system:serviceaccounts' || subject.name === `system:serviceaccounts:${namespace}`
}

const isForUsers = ({ metadata }: KubernetesObject): boolean =>
  sampleName.test(metadata.name ?? '') ||
  Object.keys(metadata.labels ?? {}).some(label => label.startsWith('rbac.authorization.k8s.io/aggregate-to-'))
