// Creates a batch of default objects in one transaction, provided that none of them exists yet.

import type { Flow } from '../../../runtime/actor/index.js'
import type { StoreCompare, StoreOp } from '../../../store/storage/index.js'
import type { Kind } from '../../kinds/index.js'
import { type ApiObject, formatTime } from '../../object/index.js'
import { keyOf, type Resource } from '../resources/catalogue.js'
import { makeUid } from '../resources/uid.js'
import type { Storage } from '../storage/storage-dependencies.js'

const writeTimeoutMs = 5_000

export interface DefaultObject {
  readonly resource: Resource
  /** The object to store, without per-cluster fields such as the uid and the creation time. */
  readonly object: ApiObject
}

/** Returns an empty list if the kind is not served. */
export function defaultsOf({ catalogue }: Storage, kind: Kind, objects: readonly ApiObject[]): DefaultObject[] {
  const resource = catalogue.get(kind.group, kind.version, kind.plural)
  return resource === undefined ? [] : objects.map(object => ({ resource, object }))
}

/** Returns false if any of the objects already exists, or if the transaction fails or its outcome is unknown. */
export function* createAll({ ctx, cache, store }: Storage, all: readonly DefaultObject[]): Flow<boolean> {
  const compares: StoreCompare[] = []
  const success: StoreOp[] = []
  const creationTimestamp = formatTime(ctx.clusterMs)
  for (const { resource, object } of all) {
    const { name = '', namespace = '' } = object.metadata
    const key = keyOf(resource, namespace, name)
    const generation = resource.kind.generationChanged === undefined ? {} : { generation: 1 }
    const metadata = { ...object.metadata, uid: makeUid(ctx), ...generation, creationTimestamp }
    compares.push({ key, target: 'create', result: 'equal', operand: 0 })
    success.push({
      type: 'put',
      key,
      value: cache.cacherOf(resource.stored).format.encode(resource.withZeros({ ...object, metadata }))
    })
  }
  const { outcome } = yield* store.txn({ compares, success, failure: [] }, ctx.nowMs + writeTimeoutMs, false)
  return outcome.ok && outcome.value.succeeded
}
