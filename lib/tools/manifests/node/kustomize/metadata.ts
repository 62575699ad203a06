// Sets the namespace, names, labels and annotations of a kustomization.

import { isCustomResource } from '../../../../kubernetes/object/index.js'
import { inNamespace, type ManifestObject } from '../../index.js'
import { idsOf, type Layer, needsKubectl, type Resource } from './context.js'

export const metadataFields = ['namePrefix', 'nameSuffix', 'commonLabels', 'labels', 'commonAnnotations']

/** In other kinds, kustomize also rewrites selectors, templates and references for `metadataFields`. */
export const isPlainObject = ({ object }: Resource): boolean =>
  isCustomResource(object) || ['ConfigMap', 'Secret'].includes(object.kind)

const renamed = (resource: Resource, object: ManifestObject): Resource => ({
  ...resource,
  object,
  formerIds: idsOf(resource)
})

export function setMetadata(resource: Resource, layer: Layer): Resource {
  const { namePrefix, nameSuffix, commonLabels, labels, commonAnnotations } = layer.fields
  const metadata = { ...resource.object.metadata }
  for (const { pairs, fields } of [...(labels ?? []), { pairs: commonLabels }]) {
    if (pairs) metadata.labels = { ...metadata.labels, ...pairs }
    if (fields) layer.report('transforms', needsKubectl(layer, 'sets labels in other fields'))
  }
  if (commonAnnotations) metadata.annotations = { ...metadata.annotations, ...commonAnnotations }
  const withName = (...parts: unknown[]): ManifestObject => ({
    ...resource.object,
    metadata: { ...metadata, name: parts.join('') }
  })
  return renamed(
    renamed(resource, withName(namePrefix, metadata.name)),
    withName(namePrefix, metadata.name, nameSuffix)
  )
}

export function setNamespace(resources: readonly Resource[], layer: Layer): readonly Resource[] {
  const { namespace } = layer.fields
  if (!namespace) return resources
  const accounts = resources.filter(({ object }) => object.kind === 'ServiceAccount').flatMap(idsOf)
  // A subject moves if it is the default account, or one that the kustomization lists.
  const moves = ({ kind, name, namespace: from }: Record<string, string>): boolean =>
    name === 'default' ||
    (kind === 'ServiceAccount' &&
      accounts.some(account => account.name === name && (!from || from === (account.namespace ?? 'default'))))
  return resources.map(resource => {
    const object = { ...inNamespace(resource.object, namespace) }
    if (isCustomResource(object)) return renamed(resource, object)
    if (object.kind === 'Namespace') object.metadata = { ...object.metadata, name: namespace }
    if (Array.isArray(object.subjects))
      object.subjects = object.subjects.map(subject =>
        subject && moves(subject) ? { ...subject, namespace } : subject
      )
    if (object.webhooks ?? object.spec?.conversion?.webhook ?? object.spec?.service)
      layer.report('layout', needsKubectl(layer, 'moves the Service of a webhook or an API'))
    return renamed(resource, object)
  })
}
