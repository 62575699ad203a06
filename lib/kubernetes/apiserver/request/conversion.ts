// Converts objects between API versions. Most kinds are converted in process. Objects of a CRD with
// `conversion: Webhook` are converted by its webhook (apiextensions-apiserver,
// pkg/apiserver/conversion/webhook_converter.go).
//
// A webhook's result is cached for as long as the watch cache holds the entry. A reader therefore waits once, in
// `prepare`, and can then get the converted object synchronously from `entryAs`.

import type { Flow } from '../../../runtime/actor/index.js'
import { apiVersionOf } from '../../kinds/index.js'
import { type ApiObject, cloneJson, errors, readJson, type StatusError, withZeros, writeJson } from '../../object/index.js'
import { callWebhook, type Egress } from '../remote/call.js'
import { statusFault } from '../remote/following.js'
import type { Resource } from '../resources/catalogue.js'
import { makeUid } from '../resources/uid.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

const timeoutMs = 30_000 // The timeout of upstream's conversion webhook client.
const objectsMax = 500
const versions = ['v1', 'v1beta1']

const known = new WeakMap<Entry, Map<Resource, ApiObject>>()

const versionOf = (entry: Entry, { stored }: Resource): string => entry.writtenAs ?? apiVersionOf(stored)

/** Returns whether the entry is available in the resource's version without a webhook call. */
export const isAtHand = (resource: Resource, entry: Entry): boolean =>
  resource.convert?.webhook === undefined ||
  versionOf(entry, resource) === resource.apiVersion ||
  convertedOf(resource, entry) !== undefined

function convertedOf(resource: Resource, entry: Entry): ApiObject | undefined {
  const own = known.get(entry)?.get(resource)
  const before = own === undefined && entry.was !== undefined ? convertedOf(resource, entry.was) : undefined
  return before === undefined ? own : { ...before, metadata: { ...before.metadata, resourceVersion: String(entry.revision) } }
}

/** Returns a copy of the entry's object in the resource's version. `isAtHand` must be true for the entry. */
export function entryAs(resource: Resource, entry: Entry): ApiObject {
  const { convert } = resource
  const object = entry.object()
  if (convert === undefined) return object
  if (convert.webhook === undefined || versionOf(entry, resource) === resource.apiVersion) return convert.fromStored(object)
  const converted = convertedOf(resource, entry)
  if (converted === undefined) throw errors.internalError(`${entry.key} was not converted to ${resource.apiVersion}`)
  return cloneJson(converted)
}

/**
 * Caches `object` as the entry's form in the resource's version. After a write, this is the object that the client
 * sent, so no webhook call is needed.
 */
export function learn(resource: Resource, entry: Entry, object: ApiObject): void {
  if (resource.convert?.webhook === undefined) return
  const metadata = { ...object.metadata, resourceVersion: String(entry.revision) }
  known.set(entry, (known.get(entry) ?? new Map<Resource, ApiObject>()).set(resource, { ...object, metadata }))
}

/** Converts and caches the entries that need a webhook call. Throws if the conversion fails. */
export function* prepare(egress: Egress, resource: Resource, entries: readonly Entry[]): Flow<void> {
  if (resource.convert?.webhook === undefined) return
  const missing = entries.filter(entry => !isAtHand(resource, entry))
  for (let at = 0; at < missing.length; at += objectsMax) {
    const some = missing.slice(at, at + objectsMax)
    const objects = some.map(entry => ({ ...entry.object(), apiVersion: versionOf(entry, resource) }))
    const converted = yield* convertAll(egress, resource, objects, resource.apiVersion)
    for (const [index, entry] of some.entries()) learn(resource, entry, resource.convert.fromStored(converted[index] as ApiObject))
  }
}

/** Converts all cached entries under the prefix. It loops, because more may be written while it waits for the webhook. */
export function* prepareCacher(egress: Egress, resource: Resource, cacher: Cacher, prefix: string): Flow<void> {
  if (resource.convert?.webhook === undefined) return
  for (;;) {
    const missing: Entry[] = []
    cacher.visit(prefix, '', entry => (isAtHand(resource, entry) ? undefined : void missing.push(entry)))
    if (missing.length === 0) return
    yield* prepare(egress, resource, missing)
  }
}

/** Converts an object to the form in which it is stored. */
export function* storedAs(egress: Egress, resource: Resource, object: ApiObject): Flow<ApiObject> {
  const { convert, stored, apiVersion } = resource
  if (convert === undefined) return resource.withZeros(object)
  if (stored.schema === undefined) return withZeros(egress.catalogue.schemas, stored.schemaName, convert.toStored(object))
  const wanted = apiVersionOf(stored)
  if (convert.webhook === undefined || apiVersion === wanted) return convert.toStored(object)
  const [converted] = yield* convertAll(egress, resource, [{ ...object, apiVersion }], wanted)
  return convert.toStored(converted as ApiObject)
}

/** Converts an object between two resources that share one storage. Returns the same object if no conversion is needed. */
export function* shownAs(egress: Egress, object: ApiObject, from: Resource, to: Resource): Flow<ApiObject> {
  if (from === to) return object
  if (to.convert?.webhook === undefined) {
    const stored = from.convert?.toStored(object) ?? object
    return to.convert?.fromStored(stored) ?? stored
  }
  const [converted] = yield* convertAll(egress, to, [{ ...object, apiVersion: from.apiVersion }], to.apiVersion)
  return to.convert.fromStored(converted as ApiObject)
}

/** Like `shownAs`, but does not prune or default a custom object, so that a removed field stays removed. */
export function* convertedAs(egress: Egress, object: ApiObject, from: Resource, to: Resource): Flow<ApiObject> {
  if (to.kind.schema === undefined) return yield* shownAs(egress, object, from, to)
  if (to.convert?.webhook === undefined) return { ...object, apiVersion: to.apiVersion }
  const [converted] = yield* convertAll(egress, to, [{ ...object, apiVersion: from.apiVersion }], to.apiVersion)
  return converted as ApiObject
}

// The webhook --------------------------------------------------------------------------------------

interface ReviewResponse {
  readonly uid?: string
  readonly convertedObjects?: readonly ApiObject[]
  readonly result?: { readonly status?: string; readonly message?: string }
}

function* convertAll(egress: Egress, resource: Resource, objects: readonly ApiObject[], wanted: string): Flow<readonly ApiObject[]> {
  const { clientConfig = {}, conversionReviewVersions = [] } = resource.convert?.webhook ?? {}
  const version = conversionReviewVersions.find(one => versions.includes(one)) ?? 'v1'
  const uid = makeUid(egress.ctx)
  const review = {
    kind: 'ConversionReview',
    apiVersion: `apiextensions.k8s.io/${version}`,
    request: { uid, desiredAPIVersion: wanted, objects }
  }
  const failed = (why: string): StatusError => {
    const { apiVersion, kind } = objects[0] as ApiObject
    return errors.unclassified(`conversion webhook for ${apiVersion}, Kind=${kind} failed: ${why}`)
  }
  const called = yield* callWebhook(egress, clientConfig, {
    method: 'POST',
    query: `?timeout=${timeoutMs / 1000}s`,
    headers: { 'content-type': 'application/json', accept: 'application/json, */*' },
    body: new TextEncoder().encode(writeJson(review)),
    timeoutMs
  })
  if (!called.ok) throw failed(called.why)
  const refused = statusFault(called.response)
  const response = refused === undefined ? responseOf(called.response.body) : undefined
  if (response === undefined) throw failed(refused ?? 'no response provided')
  if (version === 'v1' && response.uid !== uid) {
    throw failed(`expected response.uid=${JSON.stringify(uid)}, got ${JSON.stringify(response.uid ?? '')}`)
  }
  const { convertedObjects: converted = [], result } = response
  if (result?.status !== 'Success') throw failed(result?.message || `response.result.status was '${result?.status ?? ''}', not 'Success'`)
  if (converted.length !== objects.length) throw failed(`returned ${converted.length} objects, expected ${objects.length}`)
  return converted.map((object, index) => {
    const before = objects[index] as ApiObject
    const fault = faultOf(object, before, wanted)
    if (fault !== undefined) throw failed(`returned invalid converted object at index ${index}: ${fault}`)
    const { labels, annotations } = object.metadata
    const { labels: _labels, annotations: _annotations, ...metadata } = before.metadata
    return { ...object, metadata: { ...metadata, ...(labels && { labels }), ...(annotations && { annotations }) } }
  })
}

function responseOf(body: Uint8Array): ReviewResponse | undefined {
  try {
    return (readJson(new TextDecoder().decode(body)) as { response?: ReviewResponse | null }).response ?? undefined
  } catch {
    return undefined
  }
}

/**
 * Returns an error message if the webhook returned the wrong version or a different object. Within the metadata, it may
 * change only labels and annotations.
 */
function faultOf(object: ApiObject | null, before: ApiObject, wanted: string): string | undefined {
  if (object?.apiVersion !== wanted) return `invalid groupVersion (expected ${wanted}, received ${object?.apiVersion ?? ''})`
  if (object.kind !== before.kind) return `invalid kind (expected ${before.kind}, received ${object.kind})`
  if (typeof object.metadata !== 'object' || object.metadata === null) return 'missing metadata in converted object'
  const other = (['name', 'namespace', 'uid'] as const).find(name => (object.metadata[name] ?? '') !== (before.metadata[name] ?? ''))
  return other === undefined ? undefined : `must have the same ${other}: ${before.metadata[other] ?? ''} != ${object.metadata[other] ?? ''}`
}
