// Lists the kinds that are installed for a program that runs outside the cluster, and moves such objects between namespaces.

import { isCustom } from '../../kubernetes/object/index.js'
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

export interface Subject {
  readonly kind: string
  readonly name: string
  readonly namespace?: string
}

export const isOf =
  (kinds: readonly string[]) =>
  (object: KubernetesObject): boolean =>
    kinds.includes(object.kind) && !isCustom(object)

export const subjectsOf = (object: KubernetesObject): readonly Subject[] => (isOf(bindingKinds)(object) ? (object.subjects ?? []) : [])

/** Moves an object, and the service accounts that it binds, to the namespace `to` if they are in one of `from` or name none. */
export function moved(object: KubernetesObject, from: readonly (string | undefined)[], to: string): KubernetesObject {
  const placeOf = (namespace: string | undefined): string => (!namespace || from.includes(namespace) ? to : namespace)
  const { namespace, ...metadata } = object.metadata
  if (object.kind === 'Namespace') metadata.name = placeOf(metadata.name)
  const subjects = subjectsOf(object).map(one => (one.kind === 'ServiceAccount' ? { ...one, namespace: placeOf(one.namespace) } : one))
  return {
    ...object,
    metadata: isOf(namespacedKinds)(object) ? { ...metadata, namespace: placeOf(namespace) } : metadata,
    ...(subjects.length > 0 && { subjects })
  }
}
