// The API client of a user's controller. Objects carry their own kinds, reads return copies, and failures are thrown.

import {
  type ApiClient,
  type ApiResult,
  type Informer,
  isNotFound,
  type Resource
} from '../../../kubernetes/client/index.js'
import type { ControllerScope } from '../../../kubernetes/controllers/index.js'
import {
  type ApiObject,
  apiVersionOf,
  controllerReference,
  matchesLabels,
  objectKey,
  parseLabelSelector
} from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Client, KubernetesObject } from '../entry-point/index.js'
import { hasKind, isRecord } from './validate-exported-controller.js'

type Kind = Parameters<Client['get']>[0]
export type ObjectName = Parameters<Client['get']>[1]
type OwnerOptions = Parameters<Client['create']>[1]

export class ControllerClient {
  readonly #scope: ControllerScope
  readonly #client: ApiClient
  readonly #informers: readonly Informer<ApiObject>[]

  constructor(scope: ControllerScope, client: ApiClient, informers: readonly Informer<ApiObject>[]) {
    this.#scope = scope
    this.#client = client
    this.#informers = informers
  }

  *get(kind: Kind, name: ObjectName): Flow<ApiObject | undefined> {
    const resource = yield* this.#resourceOf(kind)
    const target = resolveName(resource, name)
    const informer = this.#informerOf(kind)
    if (informer !== undefined) return copyOf(informer.store.get(objectKey(target)))
    const found = yield* this.#client.get(resource, target)
    return isNotFound(found) ? undefined : unwrap(found)
  }

  *list(kind: Kind, options: Parameters<Client['list']>[1] = {}): Flow<ApiObject[]> {
    const resource = yield* this.#resourceOf(kind)
    rejectUnknownOptions(options, 'namespace', 'labelSelector')
    const { labelSelector } = options
    const namespace = (resource.namespaced && options.namespace) || undefined
    const informer = this.#informerOf(kind)
    if (informer === undefined) {
      const { items } = unwrap(yield* this.#client.list(resource, { namespace, labelSelector }))
      return items.map(item => ({ ...item, apiVersion: kind.apiVersion, kind: kind.kind }))
    }
    const parsed = parseLabelSelector(labelSelector ?? '')
    if (!parsed.ok)
      throw apiError('BadRequest', `${JSON.stringify(labelSelector)} is not a valid label selector: ${parsed.fault}`)
    const isSelected = ({ metadata }: ApiObject): boolean =>
      (namespace === undefined || metadata.namespace === namespace) && matchesLabels(parsed.selector, metadata.labels)
    return copyOf([...informer.store.values()].filter(isSelected))
  }

  *create(object: KubernetesObject, options: OwnerOptions = {}): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    return unwrap(yield* this.#client.create(resource, withNamespaceAndOwner(resource, object, options)))
  }

  *apply(object: KubernetesObject, options: OwnerOptions = {}): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    const prepared = withNamespaceAndOwner(resource, object, options)
    return unwrap(
      yield* this.#client.patch(resource, resolveName(resource, prepared.metadata), prepared, {
        type: 'apply',
        force: true
      })
    )
  }

  update(object: KubernetesObject): Flow<ApiObject> {
    return this.#replace(object, {})
  }

  updateStatus(object: KubernetesObject): Flow<ApiObject> {
    return this.#replace(object, { subresource: 'status' })
  }

  /** If the object has a uid, only that object is deleted, not a later one with the same name. */
  *delete(object: KubernetesObject): Flow<void> {
    const resource = yield* this.#resourceOf(object)
    const target = resolveName(resource, object.metadata)
    const { uid } = object.metadata
    const deletion = { propagationPolicy: 'Background', ...(uid !== undefined && { preconditions: { uid } }) }
    const deleted = yield* this.#client.delete(resource, { ...target, uid }, deletion)
    if (!isNotFound(deleted)) unwrap(deleted)
  }

  *#replace(object: KubernetesObject, options: { readonly subresource?: string }): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    const metadata = { ...object.metadata, ...resolveName(resource, object.metadata) }
    return unwrap(yield* this.#client.update(resource, { ...object, metadata } as ApiObject, options))
  }

  #informerOf({ apiVersion, kind }: Kind): Informer<ApiObject> | undefined {
    return this.#informers.find(({ resource }) => resource.kind === kind && apiVersionOf(resource) === apiVersion)
  }

  *#resourceOf(kind: Kind): Flow<Resource> {
    if (!hasKind(kind)) throw apiError('BadRequest', 'its first argument needs an apiVersion and a kind')
    const resource = this.#informerOf(kind)?.resource ?? (yield* this.#scope.kinds.find(kind.apiVersion, kind.kind))
    if (resource === undefined)
      throw apiError(
        'NotFound',
        `the API does not respond, or does not serve the kind ${kind.kind} in ${kind.apiVersion}`
      )
    return resource
  }
}

/** Throws if the name is missing, because the request would then apply to the whole collection. */
function resolveName(
  { namespaced }: Resource,
  named: Partial<ObjectName> | undefined
): { readonly namespace?: string; readonly name: string } {
  if (typeof named?.name !== 'string' || named.name === '') throw apiError('BadRequest', 'the object needs a name')
  return { ...(namespaced && { namespace: named.namespace || 'default' }), name: named.name }
}

/**
 * Returns the object with its namespace and owner reference set. An owner in another namespace is rejected, because the
 * garbage collector would delete the object.
 */
function withNamespaceAndOwner(
  { namespaced }: Resource,
  object: KubernetesObject,
  options: NonNullable<OwnerOptions>
): ApiObject {
  rejectUnknownOptions(options, 'owner')
  const owner = options.owner as ApiObject | undefined
  const namespace = namespaced ? object.metadata?.namespace || owner?.metadata?.namespace || 'default' : undefined
  const metadata = { ...object.metadata, namespace } as ApiObject['metadata']
  if (owner === undefined) return { ...object, metadata }
  if (owner.metadata?.uid === undefined)
    throw apiError('BadRequest', 'the owner has no uid: pass an object that you read from the API')
  if (owner.metadata.namespace !== undefined && owner.metadata.namespace !== namespace)
    throw apiError(
      'BadRequest',
      `an owner in the namespace ${owner.metadata.namespace} can only own objects in that namespace`
    )
  const others = (metadata.ownerReferences ?? []).filter(({ uid }) => uid !== owner.metadata.uid)
  return { ...object, metadata: { ...metadata, ownerReferences: [...others, controllerReference(owner)] } }
}

function rejectUnknownOptions(options: unknown, ...known: readonly string[]): void {
  const unknownOption = isRecord(options) ? Object.keys(options).find(name => !known.includes(name)) : String(options)
  if (unknownOption !== undefined)
    throw apiError('BadRequest', `there is no option ${unknownOption}, only { ${known.join(', ')} }`)
}

function unwrap<T>(result: ApiResult<T>): T {
  if (result.ok) return result.value
  throw apiError(result.error.code === 0 ? 'Timeout' : result.error.reason, result.error.message)
}

const apiError = (reason: string, message: string): Error => Object.assign(new Error(message), { reason })
const copyOf = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)))
