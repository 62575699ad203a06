// Describes a request in the terms that webhook and policy configurations match on, both in its own API version and in
// equivalent versions (upstream's admission.Attributes and EquivalentResourceRegistry).

import type { ApiObject } from '../../object/index.js'
import type { Resource } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import type { Admission } from './plugin.js'

export interface GroupVersionResource {
  readonly group: string
  readonly version: string
  readonly resource: string
}

export interface GroupVersionKind {
  readonly group: string
  readonly version: string
  readonly kind: string
}

/** The resource and kind of a request in one group and version. */
export interface ResourceIdentity {
  readonly resource: GroupVersionResource
  readonly kind: GroupVersionKind
  /** The served resource for this group and version. The request's objects must be converted to it. */
  readonly view: Resource
}

export interface AdmissionAttributes {
  readonly admission: Admission
  readonly requested: ResourceIdentity
  readonly subresource: string
  /** For a Namespace object, this is its own name. */
  readonly namespace: string
  /** The name is empty if it has yet to be generated, and for each object of a deletecollection request. */
  readonly name: string
}

export function attributesOf(admission: Admission): AdmissionAttributes {
  const { call, object } = admission
  const { target, resource } = call
  const { subresource } = target
  const name = target.verb === 'deletecollection' ? '' : target.name || (object?.metadata.name ?? '')
  const isNamespace = resource.kind.plural === 'namespaces' && resource.kind.group === ''
  return {
    admission,
    requested: identityOf(resource, subresource),
    subresource,
    namespace: isNamespace ? name : target.namespace,
    name
  }
}

function identityOf(view: Resource, subresource: string): ResourceIdentity {
  const { group, version, plural, kind, subresources } = view.kind
  const definition = subresources.find(candidate => candidate.name === subresource)
  return {
    view,
    resource: { group, version, resource: plural },
    kind: { group: definition?.group ?? group, version: definition?.version ?? version, kind: definition?.kind ?? kind }
  }
}

/** The other versions and groups under which the same objects are served. */
export const equivalentsOf = (
  { catalogue }: CacheReader,
  { requested: { view }, subresource }: AdmissionAttributes
): readonly ResourceIdentity[] =>
  catalogue.all.flatMap(other => {
    const isSame = other !== view && other.stored.storagePrefix === view.stored.storagePrefix
    const hasSubresource = subresource === '' || other.kind.subresources.some(({ name }) => name === subresource)
    return isSame && hasSubresource ? [identityOf(other, subresource)] : []
  })

/** Admission configurations are exempt from webhooks and policies, so that a broken one can always be fixed. */
export function isExempt({ requested: { resource } }: AdmissionAttributes): boolean {
  return resource.group === 'admissionregistration.k8s.io'
}

export const labelsOf = (object: ApiObject | undefined): Readonly<Record<string, string>> | undefined =>
  object?.metadata?.labels
