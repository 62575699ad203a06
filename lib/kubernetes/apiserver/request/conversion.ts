// Converts objects between API versions. Most kinds are converted in process. Objects of a CRD with
// `conversion: Webhook` are converted by its webhook (apiextensions-apiserver,
// pkg/apiserver/conversion/webhook_converter.go).
//
// A webhook's result is cached for as long as the watch cache holds the entry. A reader therefore waits once, in
// `convertEntries`, and can then get the converted object synchronously from `objectInVersion`.

import type { Flow } from '../../../runtime/actor/index.js'
import { apiVersionOf } from '../../kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  errors,
  readJson,
  type StatusError,
  withZeros,
  writeJson
} from '../../object/index.js'
import { callWebhook, type EgressContext } from '../remote/https-client.js'
import { responseErrorMessage } from '../remote/redirects-and-retries.js'
import type { Resource } from '../resources/catalogue.js'
import { makeUid } from '../resources/uid.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

const timeoutMs = 30_000 // The timeout of upstream's conversion webhook client.
const objectsPerReviewMax = 500
const reviewVersions = ['v1', 'v1beta1']

const conversionCache = new WeakMap<CacheEntry, Map<Resource, ApiObject>>()

const storedVersionOf = (entry: CacheEntry, { stored }: Resource): string => entry.writtenAs ?? apiVersionOf(stored)

/** Returns whether the entry is available in the resource's version without a webhook call. */
export const isConversionReady = (resource: Resource, entry: CacheEntry): boolean =>
  resource.convert?.webhook === undefined ||
  storedVersionOf(entry, resource) === resource.apiVersion ||
  cachedConversionOf(resource, entry) !== undefined

function cachedConversionOf(resource: Resource, entry: CacheEntry): ApiObject | undefined {
  const cached = conversionCache.get(entry)?.get(resource)
  const previous =
    cached === undefined && entry.derivedFrom !== undefined
      ? cachedConversionOf(resource, entry.derivedFrom)
      : undefined
  return previous === undefined
    ? cached
    : { ...previous, metadata: { ...previous.metadata, resourceVersion: String(entry.revision) } }
}

/** Returns a copy of the entry's object in the resource's version. `isConversionReady` must be true for the entry. */
export function objectInVersion(resource: Resource, entry: CacheEntry): ApiObject {
  const { convert } = resource
  const object = entry.object()
  if (convert === undefined) return object
  if (convert.webhook === undefined || storedVersionOf(entry, resource) === resource.apiVersion)
    return convert.fromStored(object)
  const converted = cachedConversionOf(resource, entry)
  if (converted === undefined) throw errors.internalError(`${entry.key} was not converted to ${resource.apiVersion}`)
  return cloneJson(converted)
}

/**
 * Caches `object` as the entry's form in the resource's version. After a write, this is the object that the client
 * sent, so no webhook call is needed.
 */
export function cacheConversion(resource: Resource, entry: CacheEntry, object: ApiObject): void {
  if (resource.convert?.webhook === undefined) return
  const metadata = { ...object.metadata, resourceVersion: String(entry.revision) }
  conversionCache.getOrInsertComputed(entry, () => new Map()).set(resource, { ...object, metadata })
}

/** Converts and caches the entries that need a webhook call. Throws if the conversion fails. */
export function* convertEntries(egress: EgressContext, resource: Resource, entries: readonly CacheEntry[]): Flow<void> {
  if (resource.convert?.webhook === undefined) return
  const missing = entries.filter(entry => !isConversionReady(resource, entry))
  for (let at = 0; at < missing.length; at += objectsPerReviewMax) {
    const batch = missing.slice(at, at + objectsPerReviewMax)
    const objects = batch.map(entry => ({ ...entry.object(), apiVersion: storedVersionOf(entry, resource) }))
    const converted = yield* callConversionWebhook(egress, resource, objects, resource.apiVersion)
    for (const [index, entry] of batch.entries())
      cacheConversion(resource, entry, resource.convert.fromStored(converted[index] as ApiObject))
  }
}

/**
 * Converts all cached entries under the prefix. It loops, because more may be written while it waits for the webhook.
 */
export function* convertCachedEntries(
  egress: EgressContext,
  resource: Resource,
  cacher: Cacher,
  prefix: string
): Flow<void> {
  if (resource.convert?.webhook === undefined) return
  for (;;) {
    const missing: CacheEntry[] = []
    cacher.visit(prefix, '', entry => (isConversionReady(resource, entry) ? undefined : void missing.push(entry)))
    if (missing.length === 0) return
    yield* convertEntries(egress, resource, missing)
  }
}

/** Converts an object to the form in which it is stored. */
export function* toStorageVersion(egress: EgressContext, resource: Resource, object: ApiObject): Flow<ApiObject> {
  const { convert, stored, apiVersion } = resource
  if (convert === undefined) return resource.withZeros(object)
  if (stored.schema === undefined)
    return withZeros(egress.catalogue.schemas, stored.schemaName, convert.toStored(object))
  const targetVersion = apiVersionOf(stored)
  if (convert.webhook === undefined || apiVersion === targetVersion) return convert.toStored(object)
  const [converted] = yield* callConversionWebhook(egress, resource, [{ ...object, apiVersion }], targetVersion)
  return convert.toStored(converted as ApiObject)
}

/**
 * Converts an object between two resources that share one storage. Returns the same object if no conversion is needed.
 */
export function* convertObject(
  egress: EgressContext,
  object: ApiObject,
  from: Resource,
  to: Resource
): Flow<ApiObject> {
  if (from === to) return object
  if (to.convert?.webhook === undefined) {
    const stored = from.convert?.toStored(object) ?? object
    return to.convert?.fromStored(stored) ?? stored
  }
  const [converted] = yield* callConversionWebhook(
    egress,
    to,
    [{ ...object, apiVersion: from.apiVersion }],
    to.apiVersion
  )
  return to.convert.fromStored(converted as ApiObject)
}

/** Like `convertObject`, but does not prune or default a custom object, so that a removed field stays removed. */
export function* convertWithoutDefaults(
  egress: EgressContext,
  object: ApiObject,
  from: Resource,
  to: Resource
): Flow<ApiObject> {
  if (to.kind.schema === undefined) return yield* convertObject(egress, object, from, to)
  if (to.convert?.webhook === undefined) return { ...object, apiVersion: to.apiVersion }
  const [converted] = yield* callConversionWebhook(
    egress,
    to,
    [{ ...object, apiVersion: from.apiVersion }],
    to.apiVersion
  )
  return converted as ApiObject
}

// The webhook --------------------------------------------------------------------------------------

interface ReviewResponse {
  readonly uid?: string
  readonly convertedObjects?: readonly ApiObject[]
  readonly result?: { readonly status?: string; readonly message?: string }
}

function* callConversionWebhook(
  egress: EgressContext,
  resource: Resource,
  objects: readonly ApiObject[],
  targetVersion: string
): Flow<readonly ApiObject[]> {
  const { clientConfig = {}, conversionReviewVersions = [] } = resource.convert?.webhook ?? {}
  const version = conversionReviewVersions.find(candidate => reviewVersions.includes(candidate)) ?? 'v1'
  const uid = makeUid(egress.ctx)
  const review = {
    kind: 'ConversionReview',
    apiVersion: `apiextensions.k8s.io/${version}`,
    request: { uid, desiredAPIVersion: targetVersion, objects }
  }
  const conversionError = (reason: string): StatusError => {
    const { apiVersion, kind } = objects[0] as ApiObject
    return errors.unclassified(`conversion webhook for ${apiVersion}, Kind=${kind} failed: ${reason}`)
  }
  const callResult = yield* callWebhook(egress, clientConfig, {
    method: 'POST',
    query: `?timeout=${timeoutMs / 1000}s`,
    headers: { 'content-type': 'application/json', accept: 'application/json, */*' },
    body: new TextEncoder().encode(writeJson(review)),
    timeoutMs
  })
  if (!callResult.ok) throw conversionError(callResult.errorMessage)
  const httpError = responseErrorMessage(callResult.response)
  const response = httpError === undefined ? parseReviewResponse(callResult.response.body) : undefined
  if (response === undefined) throw conversionError(httpError ?? 'no response provided')
  if (version === 'v1' && response.uid !== uid) {
    throw conversionError(`expected response.uid=${JSON.stringify(uid)}, got ${JSON.stringify(response.uid ?? '')}`)
  }
  const { convertedObjects: converted = [], result } = response
  if (result?.status !== 'Success')
    throw conversionError(result?.message || `response.result.status was '${result?.status ?? ''}', not 'Success'`)
  if (converted.length !== objects.length)
    throw conversionError(`returned ${converted.length} objects, expected ${objects.length}`)
  return converted.map((object, index) => {
    const original = objects[index] as ApiObject
    const problem = validateConvertedObject(object, original, targetVersion)
    if (problem !== undefined) throw conversionError(`returned invalid converted object at index ${index}: ${problem}`)
    const { labels, annotations } = object.metadata
    const { labels: _labels, annotations: _annotations, ...metadata } = original.metadata
    return { ...object, metadata: { ...metadata, ...(labels && { labels }), ...(annotations && { annotations }) } }
  })
}

function parseReviewResponse(body: Uint8Array): ReviewResponse | undefined {
  try {
    return (readJson(new TextDecoder().decode(body)) as { response?: ReviewResponse | null }).response ?? undefined
  } catch {
    return undefined
  }
}

/**
 * Returns an error message if the webhook returned the wrong version or kind, omitted the metadata, or changed the
 * name, namespace or UID.
 */
function validateConvertedObject(
  object: ApiObject | null,
  original: ApiObject,
  targetVersion: string
): string | undefined {
  if (object?.apiVersion !== targetVersion)
    return `invalid groupVersion (expected ${targetVersion}, received ${object?.apiVersion ?? ''})`
  if (object.kind !== original.kind) return `invalid kind (expected ${original.kind}, received ${object.kind})`
  if (typeof object.metadata !== 'object' || object.metadata === null) return 'missing metadata in converted object'
  const changedField = (['name', 'namespace', 'uid'] as const).find(
    name => (object.metadata[name] ?? '') !== (original.metadata[name] ?? '')
  )
  return changedField === undefined
    ? undefined
    : `must have the same ${changedField}: ${original.metadata[changedField] ?? ''} != ${object.metadata[changedField] ?? ''}`
}
