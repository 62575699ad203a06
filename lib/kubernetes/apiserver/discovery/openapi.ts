// Serves the OpenAPI documents in the format that the client requests. Documents for built-in kinds come from the
// build, and those for kinds added at runtime are generated here. A client that caches a document downloads it only
// once.
//
// As upstream (kube-openapi, pkg/handler and pkg/handler3), a document's hash is its ETag in every format, a v3
// document requested by its hash is immutable, and only the v2 document is compressed.

import { resourcesPort } from '../../../io/resources/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { versionedResourceName, versionOf } from '../../feature-gates/index.js'
import type { Kind } from '../../kinds/index.js'
import { errors, type Schema, writeJson } from '../../object/index.js'
import {
  aggregatedFragmentOf,
  buildIndex,
  type CustomKind,
  type CustomKindTemplate,
  customDocuments,
  type Json,
  OpenApiEncoder,
  type SwaggerFragment,
  swaggerFragmentOf
} from '../../openapi/index.js'
import { type AggregationContext, fetchOpenApiV2 } from '../aggregation/proxy.js'
import type { RemoteApiService } from '../aggregation/remote-api-services.js'
import { jsonType, type MediaType, parseAccept } from '../request/content-negotiation.js'
import type { BodyChunks } from '../request/list-chunks.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { type CrdOpenApiDocument, crdOpenApiDocumentsOf, documentHash } from './crd-openapi.js'
import type { NonResourceRequest } from './non-resource-paths.js'
import { encodeSwaggerJson, encodeSwaggerProtobuf, type Swagger } from './swagger.js'

const resourceTimeoutMs = 5_000
const yearSeconds = 31_536_000
const emptyBody = new Uint8Array(0)

interface DocumentFormat {
  readonly extension: 'json' | 'pb'
  readonly types: readonly string[]
  /** The Content-Type of the response. */
  readonly contentType: string
}

const json: DocumentFormat = { extension: 'json', types: [jsonType], contentType: jsonType }
/** The media type with `@` is the older spelling, which kubectl still sends. */
const protobufFormat = (version: string): DocumentFormat => {
  const contentType = `application/com.github.proto-openapi.spec.${version}.v1.0+protobuf`
  return {
    extension: 'pb',
    types: [`application/com.github.proto-openapi.spec.${version}@v1.0+protobuf`, contentType],
    contentType
  }
}
const formatsByVersion: Readonly<Record<string, readonly DocumentFormat[]>> = {
  v2: [json, protobufFormat('v2')],
  v3: [json, protobufFormat('v3')]
}

/**
 * Serves `/openapi/v2`, `/openapi/v3` and paths such as `/openapi/v3/apis/apps/v1`. The last argument holds the path
 * segments after `/openapi`.
 */
export function* serveOpenApi(
  aggregation: AggregationContext,
  { accept, headers, query }: NonResourceRequest,
  segments: readonly string[]
): Flow<HttpReply> {
  const { catalogue, remotes } = aggregation
  const name = segments.join('/')
  const hashes = yield* readJson<Record<string, string>>(aggregation, 'hashes.json')
  const custom = crdOpenApiDocumentsOf(catalogue)
  const remoteApis = [...remotes.all].flatMap(remote =>
    remote.isAvailable ? { remote, document: remotes.discoveryOf(remote).document } : []
  )
  const isGenerated =
    custom.size + remoteApis.length > 0 && (name === 'v2' || name === 'v3' || custom.has(name.slice('v3/'.length)))
  const prebuilt = Object.hasOwn(hashes, name) ? hashes[name] : undefined
  const hash = isGenerated ? generatedDocumentHash(name, prebuilt, custom, remoteApis) : prebuilt
  if (hash === undefined) throw errors.unknownPath()
  // The v3 index is always JSON, regardless of the Accept header.
  const format =
    name === 'v3' ? json : negotiateFormat(accept, formatsByVersion[segments[0] as string] as readonly DocumentFormat[])
  const compressed = name === 'v2' && !isGenerated && acceptsGzip(headers['accept-encoding'])
  const requestedHash = query.get('hash')
  const isImmutable = requestedHash !== undefined && requestedHash !== '' && name !== 'v2' && name !== 'v3'
  if (isImmutable && requestedHash !== hash) {
    return {
      status: 301,
      contentType: format.contentType,
      body: emptyBody,
      headers: { location: `/openapi/${name}?hash=${hash}` }
    }
  }
  const reply = {
    status: 200,
    contentType: format.contentType,
    headers: {
      etag: `"${hash}"`,
      vary: name === 'v2' ? 'Accept, Accept-Encoding' : 'Accept',
      ...(isImmutable ? { 'cache-control': `public, immutable, max-age=${yearSeconds}` } : {}),
      ...(compressed ? { 'content-encoding': 'gzip' } : {})
    }
  }
  if (matchesEtag(headers['if-none-match'], hash)) return { ...reply, status: 304, body: emptyBody }
  if (isGenerated && name === 'v2') {
    return { ...reply, body: emptyBody, chunks: yield* generateV2Document(aggregation, format, custom, remoteApis) }
  }
  if (isGenerated) return { ...reply, body: yield* generateV3Document(aggregation, name, format, custom, remoteApis) }
  // These files are large and rarely requested, so they are read on demand and not cached.
  const file = name === 'v3' ? 'index.json' : `${name}.${format.extension}${compressed ? '.gz' : ''}`
  return { ...reply, body: yield* readBundledFile(aggregation, file) }
}

/** An aggregated API server and the OpenAPI document that it advertises. */
interface RemoteApi {
  readonly remote: RemoteApiService
  /** The relative URL of the server's OpenAPI v3 document. */
  readonly document: string | undefined
}

const generatedDocumentHash = (
  name: string,
  prebuilt: string | undefined,
  custom: ReadonlyMap<string, CrdOpenApiDocument>,
  remoteApis: readonly RemoteApi[]
): string | undefined =>
  custom.get(name.slice('v3/'.length))?.hash ??
  documentHash(
    [
      prebuilt,
      ...custom.values().map(({ hash }) => hash),
      ...remoteApis.map(({ remote, document }) => document ?? remote.name)
    ].join()
  )

function* generateV3Document(
  aggregation: AggregationContext,
  name: string,
  format: DocumentFormat,
  custom: ReadonlyMap<string, CrdOpenApiDocument>,
  remoteApis: readonly RemoteApi[]
): Flow<Uint8Array> {
  if (name === 'v3') {
    const index = yield* readJson<{ readonly paths: Json }>(aggregation, 'index.json')
    const crdIndex = buildIndex(new Map([...custom].map(([document, { hash }]) => [document, hash]))) as typeof index
    const remotePaths = remoteApis.flatMap(({ remote, document }) =>
      document === undefined ? [] : [[`apis/${remote.group}/${remote.version}`, { serverRelativeURL: document }]]
    )
    return encoder.encode(
      JSON.stringify({ paths: { ...index.paths, ...crdIndex.paths, ...Object.fromEntries(remotePaths) } })
    )
  }
  const machinery = yield* readJson<CustomKindTemplate>(aggregation, 'machinery.json')
  const { resources } = custom.get(name.slice('v3/'.length)) as CrdOpenApiDocument
  const document = customDocuments(
    machinery,
    resources.map(({ kind }) => toCustomKind(kind))
  ).get(name.slice('v3/'.length))
  if (document === undefined) throw errors.unknownPath()
  return format.extension === 'pb' ? new OpenApiEncoder(3).encode(document) : encoder.encode(writeJson(document))
}

/**
 * Generates the v2 document in chunks, because it contains every kind. Aggregated servers that do not return a document
 * are omitted.
 */
function* generateV2Document(
  aggregation: AggregationContext,
  { extension }: DocumentFormat,
  custom: ReadonlyMap<string, CrdOpenApiDocument>,
  remoteApis: readonly RemoteApi[]
): Flow<BodyChunks> {
  const prebuilt = yield* readJson<Swagger>(aggregation, 'v2.json')
  const machinery = yield* readJson<CustomKindTemplate>(aggregation, 'machinery.json')
  const resources = [...custom.values()].flatMap(document => document.resources)
  let definitions: Json = {
    ...prebuilt.definitions,
    ...Object.fromEntries(resources.map(({ kind }) => [kind.schemaName, {}]))
  }
  const remoteFragments: SwaggerFragment[] = []
  for (const { remote } of remoteApis) {
    const document = yield* fetchOpenApiV2(aggregation, remote)
    if (document === undefined) continue
    const fragment = aggregatedFragmentOf(definitions, document, `/apis/${remote.group}/${remote.version}/`)
    definitions = { ...definitions, ...fragment.definitions }
    remoteFragments.push(fragment)
  }
  const fragments = function* (): Generator<SwaggerFragment> {
    yield* remoteFragments
    for (const { kind } of resources) yield swaggerFragmentOf(machinery, toCustomKind(kind))
  }
  return extension === 'pb'
    ? encodeSwaggerProtobuf(yield* readBundledFile(aggregation, 'v2.pb'), fragments())
    : encodeSwaggerJson(prebuilt, fragments())
}

const encoder = new TextEncoder()

const stringSchema: Schema = { type: 'string' }
const baseObjectSchema: Schema = {
  type: 'object',
  properties: {
    apiVersion: stringSchema,
    kind: stringSchema,
    metadata: { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }
  }
}
const unconstrainedSchema: Json = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }

/**
 * Converts a kind to the input of the document generator. The kind's schema is compiled only if it has no OpenAPI
 * schema of its own.
 */
function toCustomKind({ schema, openApi, ...kind }: Kind): CustomKind {
  if (openApi !== undefined) return { ...kind, schema: baseObjectSchema, openApi: openApi() ?? unconstrainedSchema }
  return schema === undefined ? kind : { ...kind, schema: schema() }
}

function* readJson<T>(aggregation: AggregationContext, name: string): Flow<T> {
  return JSON.parse(new TextDecoder().decode(yield* readBundledFile(aggregation, name))) as T
}

function* readBundledFile({ ctx, gates }: AggregationContext, name: string): Flow<Uint8Array> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', {
    name: versionedResourceName(versionOf(gates), `openapi/${name}`)
  })
  if (!file.ok) throw errors.internalError(file.error.detail)
  return file.value
}

function negotiateFormat(accept: string | undefined, formats: readonly DocumentFormat[]): DocumentFormat {
  for (const { type } of parseAccept(accept || '*/*')) {
    const format =
      type === '*/*' || type === 'application/*' ? formats[0] : formats.find(({ types }) => types.includes(type))
    if (format !== undefined) return format
  }
  throw errors.notAcceptable(formats.flatMap(({ types }) => types))
}

const acceptsGzip = (encodings: string | undefined): boolean =>
  encodings !== undefined && parseAccept(encodings).some(({ type }: MediaType) => type === 'gzip' || type === '*')

/**
 * Returns whether an If-None-Match header matches the hash. Tags are compared weakly, as for every GET (RFC 9110,
 * 13.1.2).
 */
export const matchesEtag = (tags: string | undefined, hash: string): boolean =>
  tags?.split(',').some(tag => tag.trim() === '*' || tag.trim().replace(/^W\//, '') === `"${hash}"`) ?? false
