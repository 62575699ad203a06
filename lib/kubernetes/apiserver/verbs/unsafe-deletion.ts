// Deletes an object that cannot be decrypted or decoded, bypassing finalizers, the grace period and admission.
//
// A readable object is never deleted this way. The transaction succeeds only at the revision that was found to be
// unreadable.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import { decide } from '../authorization/authorizer.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { statusReply } from '../request/serializer.js'
import { keyOf } from '../resources/catalogue.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Registry } from './handler-dependencies.js'
import { writeObject } from './store-write.js'

const verb = 'unsafe-delete-ignore-read-errors'

export function* removeUnreadable(registry: Registry, call: ResourceCall, dryRun: boolean): Flow<HttpReply> {
  const { resource, target, cacher } = call
  const errorSubject = [resource.groupResource, target.name] as const
  call.auditRecord?.annotate('apiserver.k8s.io/unsafe-delete-ignore-read-error', '')
  const { decision, reason = '' } = yield* decide(registry.authorization, call.user, { ...target, verb })
  if (decision !== 'allow') throw errors.forbidden(...errorSubject, `not permitted to do "${verb}", reason: ${reason}`)
  const key = keyOf(resource, target.namespace, target.name)
  const read = yield* registry.store.rawRange({ key }, call.deadlineMs)
  if (!read.ok) throw errors.timeout(`the store does not respond: ${formatStoreFailure(read.error)}`)
  const [stored] = read.value.kvs
  if (stored === undefined) throw errors.notFound(...errorSubject)
  const [value] = yield* registry.transformer.decryptHistorical([stored])
  if (value && cacher.format.decode(key, value, stored.modRevision) !== undefined) {
    const message = 'unsafe deletion is not allowed because the object is decodable from storage'
    throw errors.conflict(
      ...errorSubject,
      `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: ${message}`
    )
  }
  if (!dryRun) {
    if (!(yield* writeObject(registry, call, { key, expectedRevision: stored.modRevision, value: undefined })).ok)
      throw errors.conflict(...errorSubject)
    // Wait until the cache has seen the deletion. That clears the decryption error and makes the name available again.
    yield* ask(registry.ctx.self, freshTimeoutMs, 'fresh')
  }
  return statusReply({ ...errors.success({ group: '', resource: resource.kind.kind }, target.name), code: 200 })
}
