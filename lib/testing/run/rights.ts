// Rights: which of the roles in an operator's manifests are its own.

import type { KubernetesObject } from '../client.js'
import { isOf, roleKinds, type Subject, subjectsOf } from './kinds.js'

/** A role, and where it holds. Without a namespace it holds everywhere. */
export interface Grant {
  readonly kind: string
  readonly name: string
  readonly namespace?: string
}

/** kubebuilder writes these for the operator's users. */
const sampleName = /(^|[-_])(admin|editor|viewer)([-_]role)?$|metrics-reader$/

/**
 * The roles that `objects` bind to the service account of a workload, or else to any service account. If they bind none, as in the `role.yaml` that
 * controller-gen writes, it is all roles but those for the operator's users. Namespaces must be filled in already.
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
