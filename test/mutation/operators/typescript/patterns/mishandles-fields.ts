// This operator works with an empty spec, but has one bug for each of these fields:
//
// - `backup` without a schedule crashes it.
// - `tlsSecret` crashes it with the same message, but only if the Secret exists and has no certificate.
// - `locale` accepts any text, but an invalid one blocks the next change.
// - `storage` never reaches the claims. The operator only rewrites an annotation on a timer.
// - `resources` is ignored, while a periodic health check keeps running commands in the pod.
// - `tls` mounts a Secret that the operator creates only after the pod is ready.

import { exec, ignoreNotFound, pathOf, requestJson, type StoredObject } from '../api.js'
import {
  assertCacheCurrent,
  containers,
  create,
  type Database,
  ensure,
  getCachedChild,
  isFixed,
  type Pattern,
  remove,
  repair,
  requeue,
  setStatus
} from '../operator-framework.js'
import { type SetSpec, statefulSetOf, storageOf } from '../stateful-set.js'

const resyncMs = 10_000
/** This is longer than a resync, so a short wait sees an idle operator. */
const resizeRetryMs = 19_000
let nextResizeMs = 0

export const pattern: Pattern = {
  owns: ['configmaps', 'secrets', 'statefulsets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { namespace, name } = database.metadata
    const configError = await reconcileConfig(database)
    if (isFixed) await reconcileSecret(database)
    const set = await reconcileSet(database)
    const needsResize = storageOf(set) !== database.spec.storage
    await setStatus(database, { error: isFixed && needsResize ? 'the storage cannot be changed' : configError })
    if (needsResize && !isFixed) await retryResize(set)
    requeue(database, resyncMs)
    if (!set.status?.readyReplicas) return
    if (!isFixed) await reconcileSecret(database)
    await exec(namespace, `${name}-0`, 'true')
  }
}

const fallback = (isFixed ? '' : undefined) as string
const scheduleOf = ({ spec }: Database): string => (spec.backup ? (spec.backup.schedule ?? fallback).trim() : 'never')
const certificateOf = (secret?: StoredObject): string =>
  secret ? (secret.data?.['tls.crt'] ?? fallback).trim() : 'none'

/** Resolves to an error message for the status, if there is one. */
async function reconcileConfig(database: Database): Promise<string | undefined> {
  const { namespace, name } = database.metadata
  const { tlsSecret, locale = 'en' } = database.spec
  const current = getCachedChild(database, 'configmaps', name)?.data?.locale ?? locale
  if (!isFixed && current !== locale && !/^[a-z]{2}$/.test(current)) return 'failed to parse the locale'
  const secret = tlsSecret
    ? await requestJson('GET', pathOf('secrets', namespace, tlsSecret)).catch(ignoreNotFound)
    : undefined
  // An error thrown in this callback is uncaught.
  const data = await new Promise(resolve =>
    setImmediate(() => resolve({ locale, schedule: scheduleOf(database), certificate: certificateOf(secret) }))
  )
  await ensure(database, 'configmaps', { metadata: { name }, data })
  return undefined
}

async function reconcileSecret(database: Database): Promise<void> {
  const { name } = database.metadata
  const secret = getCachedChild(database, 'secrets', name)
  if (database.spec.tls) await ensure(database, 'secrets', { metadata: { name } })
  else if (secret !== undefined) await remove('secrets', secret)
}

async function reconcileSet(database: Database): Promise<StoredObject<SetSpec>> {
  const { namespace, name } = database.metadata
  const desired = statefulSetOf(database, {
    volumes: database.spec.tls ? [{ name: 'tls', secret: { secretName: name } }] : [],
    containers: [{ ...containers[0], ...(isFixed && { resources: database.spec.resources }) }]
  })
  if (getCachedChild(database, 'statefulsets', name) === undefined) await create(database, 'statefulsets', desired)
  const patch = { spec: { template: desired.spec.template } }
  return requestJson('PATCH', pathOf('statefulsets', namespace, name), patch, 'application/merge-patch+json')
}

async function retryResize(set: StoredObject): Promise<void> {
  if (Date.now() < nextResizeMs) return
  nextResizeMs = Date.now() + resizeRetryMs
  const resize = set.metadata.annotations?.resize === 'requested' ? 'retried' : 'requested'
  await repair('statefulsets', set, { metadata: { annotations: { resize } } })
}
