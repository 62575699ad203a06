// Serves the OpenAPI documents in the format that the client requests. Documents for built-in kinds come from the
// build, and those for kinds added at runtime are generated here. A client that caches a document downloads it only
// once.
//
// As upstream (kube-openapi, pkg/handler and pkg/handler3), a document's hash is its ETag in every format, a v3
// document requested by its hash is immutable, and only the v2 document is compressed.

import { resourcesPort } from '../../../io/resources/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resourceOf, versionOf } from '../../gates/index.js'
import type { Kind } from '../../kinds/index.js'
import { errors, type Schema, writeJson } from '../../object/index.js'
import {
  buildIndex,
  type CustomKind,
  customDocuments,
  type Json,
  type Machinery,
  OpenApiEncoder,
  type Part,
  partOfKind,
  partOfOther
} from '../../openapi/index.js'
import { type Aggregating, documentOfRemote } from '../aggregation/forwarding.js'
import type { Remote } from '../aggregation/remotes.js'
import type { Reply } from '../request/call.js'
import type { Pieces } from '../request/list-pieces.js'
import { jsonType, type MediaType, parseAccept } from '../request/negotiation.js'
import { type CustomDocument, customDocumentsOf, hashOf } from './crd-openapi.js'
import type { PathRequest } from './paths.js'
import { type Swagger, swaggerJson, swaggerProtobuf } from './swagger.js'

const resourceTimeoutMs = 5_000
const yearSeconds = 31_536_000
const none = new Uint8Array(0)

interface Form {
  readonly extension: 'json' | 'pb'
  readonly types: readonly string[]
  /** The Content-Type of the response. */
  readonly contentType: string
}

const json: Form = { extension: 'json', types: [jsonType], contentType: jsonType }
/** The media type with `@` is the older spelling, which kubectl still sends. */
const protobufOf = (version: string): Form => {
  const contentType = `application/com.github.proto-openapi.spec.${version}.v1.0+protobuf`
  return { extension: 'pb', types: [`application/com.github.proto-openapi.spec.${version}@v1.0+protobuf`, contentType], contentType }
}
const formsOf: Readonly<Record<string, readonly Form[]>> = { v2: [json, protobufOf('v2')], v3: [json, protobufOf('v3')] }

/**
 * Serves `/openapi/v2`, `/openapi/v3` and paths such as `/openapi/v3/apis/apps/v1`. The last argument holds the path
 * segments after `/openapi`.
 */
export function* answerOpenApi(aggregation: Aggregating, { accept, headers, query }: PathRequest, parts: readonly string[]): Flow<Reply> {
  const { catalogue, remotes } = aggregation
  const name = parts.join('/')
  const hashes = yield* readJson<Record<string, string>>(aggregation, 'hashes.json')
  const custom = customDocumentsOf(catalogue)
  const others = [...remotes.all].flatMap(remote => (remote.isAvailable ? { remote, document: remotes.heard(remote).document } : []))
  const isWritten = custom.size + others.length > 0 && (name === 'v2' || name === 'v3' || custom.has(name.slice('v3/'.length)))
  const built = Object.hasOwn(hashes, name) ? hashes[name] : undefined
  const hash = isWritten ? writtenHash(name, built, custom, others) : built
  if (hash === undefined) throw errors.unknownPath()
  // The v3 index is always JSON, regardless of the Accept header.
  const form = name === 'v3' ? json : negotiated(accept, formsOf[parts[0] as string] as readonly Form[])
  const compressed = name === 'v2' && !isWritten && acceptsGzip(headers['accept-encoding'])
  const asked = query.get('hash')
  const isFixed = asked !== undefined && asked !== '' && name !== 'v2' && name !== 'v3'
  if (isFixed && asked !== hash) {
    return { status: 301, contentType: form.contentType, body: none, headers: { location: `/openapi/${name}?hash=${hash}` } }
  }
  const reply = {
    status: 200,
    contentType: form.contentType,
    headers: {
      etag: `"${hash}"`,
      vary: name === 'v2' ? 'Accept, Accept-Encoding' : 'Accept',
      ...(isFixed ? { 'cache-control': `public, immutable, max-age=${yearSeconds}` } : {}),
      ...(compressed ? { 'content-encoding': 'gzip' } : {})
    }
  }
  if (isKnown(headers['if-none-match'], hash)) return { ...reply, status: 304, body: none }
  if (isWritten && name === 'v2') {
    return { ...reply, body: none, pieces: yield* writtenSwagger(aggregation, form, custom, others) }
  }
  if (isWritten) return { ...reply, body: yield* written(aggregation, name, form, custom, others) }
  // These files are large and rarely requested, so they are read on demand and not cached.
  const file = name === 'v3' ? 'index.json' : `${name}.${form.extension}${compressed ? '.gz' : ''}`
  return { ...reply, body: yield* read(aggregation, file) }
}

/** An aggregated API server and the OpenAPI document that it advertises. */
interface Other {
  readonly remote: Remote
  /** The relative URL of the server's OpenAPI v3 document. */
  readonly document: string | undefined
}

const writtenHash = (
  name: string,
  built: string | undefined,
  custom: ReadonlyMap<string, CustomDocument>,
  others: readonly Other[]
): string | undefined =>
  custom.get(name.slice('v3/'.length))?.hash ??
  hashOf([built, ...[...custom.values()].map(({ hash }) => hash), ...others.map(({ remote, document }) => document ?? remote.name)].join())

function* written(
  aggregation: Aggregating,
  name: string,
  form: Form,
  custom: ReadonlyMap<string, CustomDocument>,
  others: readonly Other[]
): Flow<Uint8Array> {
  if (name === 'v3') {
    const index = yield* readJson<{ readonly paths: Json }>(aggregation, 'index.json')
    const own = buildIndex(new Map([...custom].map(([document, { hash }]) => [document, hash]))) as typeof index
    const theirs = others.flatMap(({ remote, document }) =>
      document === undefined ? [] : [[`apis/${remote.group}/${remote.version}`, { serverRelativeURL: document }]]
    )
    return encoder.encode(JSON.stringify({ paths: { ...index.paths, ...own.paths, ...Object.fromEntries(theirs) } }))
  }
  const machinery = yield* readJson<Machinery>(aggregation, 'machinery.json')
  const { resources } = custom.get(name.slice('v3/'.length)) as CustomDocument
  const document = customDocuments(
    machinery,
    resources.map(({ kind }) => statedBy(kind))
  ).get(name.slice('v3/'.length))
  if (document === undefined) throw errors.unknownPath()
  return form.extension === 'pb' ? new OpenApiEncoder(3).encode(document) : encoder.encode(writeJson(document))
}

/**
 * Generates the v2 document in chunks, because it contains every kind. Aggregated servers that do not return a document
 * are omitted.
 */
function* writtenSwagger(
  aggregation: Aggregating,
  { extension }: Form,
  custom: ReadonlyMap<string, CustomDocument>,
  others: readonly Other[]
): Flow<Pieces> {
  const built = yield* readJson<Swagger>(aggregation, 'v2.json')
  const machinery = yield* readJson<Machinery>(aggregation, 'machinery.json')
  const resources = [...custom.values()].flatMap(document => document.resources)
  let definitions: Json = { ...built.definitions, ...Object.fromEntries(resources.map(({ kind }) => [kind.schemaName, {}])) }
  const theirs: Part[] = []
  for (const { remote } of others) {
    const document = yield* documentOfRemote(aggregation, remote)
    if (document === undefined) continue
    const part = partOfOther(definitions, document, `/apis/${remote.group}/${remote.version}/`)
    definitions = { ...definitions, ...part.definitions }
    theirs.push(part)
  }
  const parts = function* (): Generator<Part> {
    yield* theirs
    for (const { kind } of resources) yield partOfKind(machinery, statedBy(kind))
  }
  return extension === 'pb' ? swaggerProtobuf(yield* read(aggregation, 'v2.pb'), parts()) : swaggerJson(built, parts())
}

const encoder = new TextEncoder()

const text: Schema = { type: 'string' }
const header: Schema = {
  type: 'object',
  properties: { apiVersion: text, kind: text, metadata: { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' } }
}
const anything: Json = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }

/**
 * Converts a kind to the input of the document generator. The kind's schema is compiled only if it has no OpenAPI
 * schema of its own.
 */
function statedBy({ schema, openApi, ...kind }: Kind): CustomKind {
  if (openApi !== undefined) return { ...kind, schema: header, openApi: openApi() ?? anything }
  return schema === undefined ? kind : { ...kind, schema: schema() }
}

function* readJson<T>(aggregation: Aggregating, name: string): Flow<T> {
  return JSON.parse(new TextDecoder().decode(yield* read(aggregation, name))) as T
}

function* read({ ctx, gates }: Aggregating, name: string): Flow<Uint8Array> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: resourceOf(versionOf(gates), `openapi/${name}`) })
  if (!file.ok) throw errors.internalError(file.error.detail)
  return file.value
}

function negotiated(accept: string | undefined, forms: readonly Form[]): Form {
  for (const { type } of parseAccept(accept || '*/*')) {
    const form = type === '*/*' || type === 'application/*' ? forms[0] : forms.find(({ types }) => types.includes(type))
    if (form !== undefined) return form
  }
  throw errors.notAcceptable(forms.flatMap(({ types }) => types))
}

const acceptsGzip = (encodings: string | undefined): boolean =>
  encodings !== undefined && parseAccept(encodings).some(({ type }: MediaType) => type === 'gzip' || type === '*')

/** Returns whether an If-None-Match header matches the hash. Tags are compared weakly, as for every GET (RFC 9110, 13.1.2). */
export const isKnown = (tags: string | undefined, hash: string): boolean =>
  tags?.split(',').some(tag => tag.trim() === '*' || tag.trim().replace(/^W\//, '') === `"${hash}"`) ?? false
