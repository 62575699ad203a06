// The API client of a user's controller. Objects carry their own kinds, reads return copies, and failures are thrown.

import { type Informer, isNotFound, type Resource, type Result } from '../../kubernetes/client/index.js'
import type { ControllerScope } from '../../kubernetes/controllers/index.js'
import {
  type ApiObject,
  apiVersionOf,
  controllerReference,
  matchesLabels,
  objectKey,
  parseLabelSelector
} from '../../kubernetes/object/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import type { Client, KubernetesObject } from '../entry-point/index.js'
import { hasKind, isRecord } from './definition.js'

type Kind = Parameters<Client['get']>[0]
export type Name = Parameters<Client['get']>[1]
type Owned = Parameters<Client['create']>[1]

export class ControllerClient {
  readonly #scope: ControllerScope
  readonly #informers: readonly Informer<ApiObject>[]

  constructor(scope: ControllerScope, informers: readonly Informer<ApiObject>[]) {
    this.#scope = scope
    this.#informers = informers
  }

  *get(kind: Kind, name: Name): Flow<ApiObject | undefined> {
    const resource = yield* this.#resourceOf(kind)
    const at = nameIn(resource, name)
    const informer = this.#informerOf(kind)
    if (informer !== undefined) return copyOf(informer.store.get(objectKey(at)))
    const found = yield* this.#scope.client.get(resource, at)
    return isNotFound(found) ? undefined : valueIn(found)
  }

  *list(kind: Kind, options: Parameters<Client['list']>[1] = {}): Flow<ApiObject[]> {
    const resource = yield* this.#resourceOf(kind)
    refuseOthers(options, 'namespace', 'labelSelector')
    const { labelSelector } = options
    const namespace = (resource.namespaced && options.namespace) || undefined
    const informer = this.#informerOf(kind)
    if (informer === undefined) {
      const { items } = valueIn(yield* this.#scope.client.list(resource, { namespace, labelSelector }))
      return items.map(item => ({ ...item, apiVersion: kind.apiVersion, kind: kind.kind }))
    }
    const read = parseLabelSelector(labelSelector ?? '')
    if (!read.ok) throw failure('BadRequest', `${JSON.stringify(labelSelector)} is not a valid label selector: ${read.fault}`)
    const isChosen = ({ metadata }: ApiObject): boolean =>
      (namespace === undefined || metadata.namespace === namespace) && matchesLabels(read.selector, metadata.labels)
    return copyOf([...informer.store.values()].filter(isChosen))
  }

  *create(object: KubernetesObject, options: Owned = {}): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    return valueIn(yield* this.#scope.client.create(resource, placed(resource, object, options)))
  }

  *apply(object: KubernetesObject, options: Owned = {}): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    const whole = placed(resource, object, options)
    return valueIn(yield* this.#scope.client.patch(resource, nameIn(resource, whole.metadata), whole, { type: 'apply', force: true }))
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
    const at = nameIn(resource, object.metadata)
    const { uid } = object.metadata
    const deletion = { propagationPolicy: 'Background', ...(uid !== undefined && { preconditions: { uid } }) }
    const deleted = yield* this.#scope.client.delete(resource, { ...at, uid }, deletion)
    if (!isNotFound(deleted)) valueIn(deleted)
  }

  *#replace(object: KubernetesObject, options: { readonly subresource?: string }): Flow<ApiObject> {
    const resource = yield* this.#resourceOf(object)
    const metadata = { ...object.metadata, ...nameIn(resource, object.metadata) }
    return valueIn(yield* this.#scope.client.update(resource, { ...object, metadata } as ApiObject, options))
  }

  #informerOf({ apiVersion, kind }: Kind): Informer<ApiObject> | undefined {
    return this.#informers.find(({ resource }) => resource.kind === kind && apiVersionOf(resource) === apiVersion)
  }

  *#resourceOf(kind: Kind): Flow<Resource> {
    if (!hasKind(kind)) throw failure('BadRequest', 'its first argument needs an apiVersion and a kind')
    const resource = this.#informerOf(kind)?.resource ?? (yield* this.#scope.kinds.find(kind.apiVersion, kind.kind))
    if (resource === undefined)
      throw failure('NotFound', `the API does not respond, or does not serve the kind ${kind.kind} in ${kind.apiVersion}`)
    return resource
  }
}

/** Throws if the name is missing, because the request would then apply to the whole collection. */
function nameIn({ namespaced }: Resource, named: Partial<Name> | undefined): { readonly namespace?: string; readonly name: string } {
  if (typeof named?.name !== 'string' || named.name === '') throw failure('BadRequest', 'the object needs a name')
  return { ...(namespaced && { namespace: named.namespace || 'default' }), name: named.name }
}

/**
 * Returns the object with its namespace and owner reference set. An owner in another namespace is rejected, because the
 * garbage collector would delete the object.
 */
function placed({ namespaced }: Resource, object: KubernetesObject, options: NonNullable<Owned>): ApiObject {
  refuseOthers(options, 'owner')
  const owner = options.owner as ApiObject | undefined
  const namespace = namespaced ? object.metadata?.namespace || owner?.metadata?.namespace || 'default' : undefined
  const metadata = { ...object.metadata, namespace } as ApiObject['metadata']
  if (owner === undefined) return { ...object, metadata }
  if (owner.metadata?.uid === undefined) throw failure('BadRequest', 'the owner has no uid: pass an object that you read from the API')
  if (owner.metadata.namespace !== undefined && owner.metadata.namespace !== namespace)
    throw failure('BadRequest', `an owner in the namespace ${owner.metadata.namespace} can only own objects in that namespace`)
  const others = (metadata.ownerReferences ?? []).filter(({ uid }) => uid !== owner.metadata.uid)
  return { ...object, metadata: { ...metadata, ownerReferences: [...others, controllerReference(owner)] } }
}

function refuseOthers(options: unknown, ...known: readonly string[]): void {
  const other = isRecord(options) ? Object.keys(options).find(name => !known.includes(name)) : String(options)
  if (other !== undefined) throw failure('BadRequest', `there is no option ${other}, only { ${known.join(', ')} }`)
}

function valueIn<T>(result: Result<T>): T {
  if (result.ok) return result.value
  throw failure(result.error.code === 0 ? 'Timeout' : result.error.reason, result.error.message)
}

const failure = (reason: string, message: string): Error => Object.assign(new Error(message), { reason })
const copyOf = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)))
