// Lists the kinds that are installed for a program that runs outside the cluster, and moves such objects between
// namespaces.

import { isCustomResource } from '../../kubernetes/object/index.js'
import type { KubernetesObject } from '../client.js'

export const webhookKinds = ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']
export const roleKinds = ['ClusterRole', 'Role']
export const bindingKinds = ['ClusterRoleBinding', 'RoleBinding']
/** These are never installed: they would run the operator a second time. */
export const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet']

/** In installation order. Kinds that can reject other objects come last. */
export const installedKinds: readonly string[] = [
  ...['Namespace', 'CustomResourceDefinition', 'PriorityClass', 'StorageClass', 'IngressClass'],
  ...['ServiceAccount', 'ConfigMap', 'Secret', 'Service', ...roleKinds, ...bindingKinds],
  ...['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding', ...webhookKinds]
]

const namespacedKinds = ['ServiceAccount', 'ConfigMap', 'Secret', 'Service', 'Role', 'RoleBinding', ...workloadKinds]

/** kubebuilder writes this placeholder, which kustomize replaces with the real namespace. */
export const namespacePlaceholder = 'system'

export interface RbacSubject {
  readonly kind: string
  readonly name: string
  readonly namespace?: string
}

export const hasKindIn =
  (kinds: readonly string[]) =>
  (object: KubernetesObject): boolean =>
    kinds.includes(object.kind) && !isCustomResource(object)

export const subjectsOf = (object: KubernetesObject): readonly RbacSubject[] =>
  hasKindIn(bindingKinds)(object) ? (object.subjects ?? []) : []

/**
 * controller-gen gives a Role a namespace that its binding lacks, and leaves it to kustomize to move both. Returns such
 * namespaces.
 */
export function placeholderRoleNamespaces(objects: readonly KubernetesObject[]): string[] {
  const bindings = objects.filter(hasKindIn(['RoleBinding']))
  const isBoundIn = (role: KubernetesObject, namespace: string | undefined): boolean =>
    bindings.some(
      ({ metadata, roleRef }) =>
        metadata.namespace === namespace && roleRef?.kind === 'Role' && roleRef.name === role.metadata.name
    )
  const roles = objects
    .filter(hasKindIn(['Role']))
    .filter(role => isBoundIn(role, undefined) && !isBoundIn(role, role.metadata.namespace))
  return roles.flatMap(({ metadata }) => metadata.namespace ?? [])
}

/**
 * Moves an object, and the service accounts that it binds, to the namespace `to` if they are in one of `from` or name
 * none.
 */
export function moveToNamespace(
  object: KubernetesObject,
  from: readonly (string | undefined)[],
  to: string
): KubernetesObject {
  const mapNamespace = (namespace: string | undefined): string =>
    !namespace || from.includes(namespace) ? to : namespace
  const { namespace, ...metadata } = object.metadata
  if (object.kind === 'Namespace') metadata.name = mapNamespace(metadata.name)
  const subjects = subjectsOf(object).map(subject =>
    subject.kind === 'ServiceAccount' ? { ...subject, namespace: mapNamespace(subject.namespace) } : subject
  )
  return {
    ...object,
    metadata: hasKindIn(namespacedKinds)(object) ? { ...metadata, namespace: mapNamespace(namespace) } : metadata,
    ...(subjects.length > 0 && { subjects })
  }
}
