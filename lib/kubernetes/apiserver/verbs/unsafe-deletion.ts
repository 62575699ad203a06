// Deletes an object that cannot be decrypted or decoded, bypassing finalizers, the grace period and admission.
//
// A readable object is never deleted this way. The transaction succeeds only at the revision that was found to be
// unreadable.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import { decide } from '../authorization/authorizer.js'
import type { Call, Reply } from '../request/call.js'
import { statusReply } from '../request/presentation.js'
import { keyOf } from '../resources/catalogue.js'
import { failureText } from '../storage/store-client.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import type { Registry } from './registry.js'
import { write } from './writing.js'

const verb = 'unsafe-delete-ignore-read-errors'

export function* removeUnreadable(registry: Registry, call: Call, dryRun: boolean): Flow<Reply> {
  const { resource, target, cacher } = call
  const about = [resource.groupResource, target.name] as const
  call.audited?.annotate('apiserver.k8s.io/unsafe-delete-ignore-read-error', '')
  const { decision, reason = '' } = yield* decide(registry.authorization, call.user, { ...target, verb })
  if (decision !== 'allow') throw errors.forbidden(...about, `not permitted to do "${verb}", reason: ${reason}`)
  const key = keyOf(resource, target.namespace, target.name)
  const read = yield* registry.store.rawRange({ key }, call.deadlineMs)
  if (!read.ok) throw errors.timeout(`the store does not answer: ${failureText(read.error)}`)
  const [stored] = read.value.kvs
  if (stored === undefined) throw errors.notFound(...about)
  const [value] = yield* registry.transformer.revealed([stored])
  if (value && cacher.format.decode(key, value, stored.modRevision) !== undefined) {
    const why = 'unsafe deletion is not allowed because the object is decodable from storage'
    throw errors.conflict(...about, `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: ${why}`)
  }
  if (!dryRun) {
    if (!(yield* write(registry, call, { key, expected: stored.modRevision, value: undefined })).ok) throw errors.conflict(...about)
    // Wait until the cache has seen the deletion. That clears the decryption error and makes the name available again.
    yield* ask(registry.ctx.self, freshTimeoutMs, 'fresh')
  }
  return statusReply({ ...errors.success({ group: '', resource: resource.kind.kind }, target.name), code: 200 })
}
