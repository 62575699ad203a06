// Serializes objects in the form that one client requested, which is as stored, converted to another version, as a
// table or as metadata only.
//
// Wherever the format allows it, the stored bytes are sent without re-encoding.

import { getOwn } from '../../../runtime/std/index.js'
import { selectableFields } from '../../kinds/index.js'
import {
  type ApiObject,
  deltaOf,
  excerptOf,
  type Json,
  type ListMeta,
  partialMetadata,
  readJson,
  type Status,
  type TableSource,
  table,
  tableRow,
  writeJson
} from '../../object/index.js'
import { formatYaml } from '../../yaml/index.js'
import type { Resource } from '../resources/catalogue.js'
import type { CacheEntry, Selectable } from '../storage/watch-cache/entry.js'
import { jsonType, type NegotiatedFormat, protobufType, type WireFormat, yamlType } from './content-negotiation.js'
import { objectInVersion } from './conversion.js'
import { JsonIndenter } from './json-indenter.js'
import {
  type BodyChunk,
  type BodyChunks,
  encodeJsonList,
  encodeProtobufList,
  encodeYamlList,
  iterateChunks,
  type ListContent
} from './list-chunks.js'
import type { KindAndVersion, ProtobufCodec } from './protobuf/codec.js'
import type { HttpReply } from './resource-request-and-response.js'
import { encodeDeltaLine, encodeEventLine, type WatchEventType } from './watch-event-json.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/**
 * Gives a unique key to each watch that needs a conversion webhook, because such a watch receives its events separately
 * once they are converted.
 */
let uniqueKeyCounter = 0

export class ResponseSerializer {
  readonly resource: Resource
  readonly accepted: NegotiatedFormat
  readonly #protobuf: ProtobufCodec | undefined
  /** True if the client receives objects as they are stored, without conversion. */
  readonly isRaw: boolean
  /** Raw serializers with the same variant produce the same bytes for an event. */
  readonly variant: number

  /** `protobuf` is needed only for a watch or list in protobuf format. */
  constructor(resource: Resource, accepted: NegotiatedFormat, protobuf?: ProtobufCodec) {
    this.resource = resource
    this.accepted = accepted
    this.#protobuf = accepted.form === 'protobuf' ? protobuf : undefined
    this.isRaw = accepted.shape === 'object' && resource.convert === undefined
    const { form, heads, light } = accepted
    this.variant = (form === 'protobuf' ? 1 : 0) + (heads ? 2 : 0) + (light ? 4 : 0)
  }

  /** Serializers with the same key produce the same output. */
  get key(): string {
    const { shape, form, include, metaVersion, heads = false, light = false } = this.accepted
    const uniqueSuffix = this.resource.convert?.webhook === undefined ? '' : ++uniqueKeyCounter
    return `${this.resource.apiVersion} ${shape} ${form} ${include} ${metaVersion} ${heads} ${light} ${uniqueSuffix}`
  }

  /** Returns the labels and fields that selectors match against. Field names are those of the requested version. */
  selectable(entry: CacheEntry): Selectable {
    if (this.resource.convert === undefined) return entry
    const object = this.#object(entry)
    const fields = selectableFields(this.resource.kind, object)
    return { labels: object.metadata.labels, field: name => getOwn(fields, name) ?? '' }
  }

  /** Returns whether the entry is compressed and the client needs only its metadata. */
  #isMetadataOnly(entry: CacheEntry): boolean {
    return this.isRaw && this.accepted.heads === true && entry.isPacked
  }

  /** Encodes one object as JSON. */
  bytes(entry: CacheEntry, nowMs: number): Uint8Array {
    if (this.#isMetadataOnly(entry)) return entry.metadataBytes
    if (this.#isLight(entry) || (this.isRaw && this.accepted.heads === true))
      return excerptOf(entry.members, this.#includedFields).slice()
    return this.isRaw ? entry.bytes : encoder.encode(writeJson(this.value(entry, nowMs)))
  }

  value(entry: CacheEntry, nowMs: number): object {
    return this.accepted.shape === 'object'
      ? this.#objectWithZeros(entry)
      : toAcceptedShape(this.#object(entry), this.accepted, this.#tableSource(), nowMs)
  }

  /** Encodes a watch event. `previous` is the version of the object that the watch sent last. */
  event(type: WatchEventType, entry: CacheEntry, nowMs: number, previous?: CacheEntry): Uint8Array {
    if (this.#isLight(entry)) return this.#lightEvent(type, entry, previous)
    const protobuf = this.#protobuf
    return (
      protobuf?.event(type, this.#typeMeta, this.#protobufBody(protobuf, entry, nowMs)) ??
      encodeEventLine(type, this.bytes(entry, nowMs))
    )
  }

  /** Encodes a watch event that is not about a stored object, such as a bookmark or an error. */
  syntheticEvent(type: WatchEventType, object: KindAndVersion): Uint8Array {
    const protobuf = this.#protobuf
    return (
      protobuf?.event(type, object, protobuf.body(object)) ??
      encodeEventLine(type, encoder.encode(JSON.stringify(object)))
    )
  }

  /** Encodes a list in chunks. */
  list(
    entries: readonly CacheEntry[],
    metadata: ListMeta,
    nowMs: number
  ): { readonly contentType: string; readonly chunks: BodyChunks } {
    const content = this.#listContent(entries, metadata, nowMs)
    const protobuf = this.#protobuf
    if (protobuf?.has(content.head)) {
      const isCached = (entry: CacheEntry): boolean => this.isRaw && protobuf.isCached(entry)
      return {
        contentType: protobufType,
        chunks: encodeProtobufList(content, protobuf, isCached, entry => this.#protobufBody(protobuf, entry, nowMs))
      }
    }
    return this.accepted.form === 'yaml'
      ? { contentType: yamlType, chunks: encodeYamlList(content) }
      : { contentType: jsonType, chunks: encodeJsonList(content) }
  }

  /** Builds the response for an object that is not stored, such as a dry run result or a Scale. */
  reply(status: number, json: Uint8Array): HttpReply {
    return formatReply(status, json, this.accepted.form)
  }

  /**
   * Returns whether the entry is sent in the reduced form that informers request. A compressed entry is not, because
   * every event would have to decompress and scan both the new and the old object.
   */
  #isLight(entry: CacheEntry): boolean {
    return this.isRaw && this.accepted.light === true && !entry.isPacked
  }

  /** The top-level fields that a reduced object includes besides its metadata. Undefined means all fields. */
  get #includedFields(): readonly string[] | undefined {
    return this.accepted.heads === true ? [] : undefined
  }

  #lightEvent(type: WatchEventType, { members }: CacheEntry, previous: CacheEntry | undefined): Uint8Array {
    if (previous !== undefined && !previous.isPacked) {
      const delta = deltaOf(previous.members, members, this.#includedFields)
      if (delta !== undefined) return encodeDeltaLine(type, delta, previous.revision)
    }
    return encodeEventLine(type, excerptOf(members, this.#includedFields))
  }

  #object(entry: CacheEntry): ApiObject {
    return objectInVersion(this.resource, entry)
  }

  #objectWithZeros(entry: CacheEntry): ApiObject {
    return this.resource.withZeros(this.#object(entry))
  }

  #tableSource(): TableSource {
    return this.resource.kind
  }

  /** Encodes one object as a protobuf message. */
  #protobufBody(protobuf: ProtobufCodec, entry: CacheEntry, nowMs: number): Uint8Array {
    return this.isRaw ? protobuf.encodeEntry(entry) : protobuf.body(this.value(entry, nowMs))
  }

  /** The kind and API version of the objects in the response. */
  get #typeMeta(): KindAndVersion {
    const { apiVersion, kind } = this.resource
    return this.accepted.shape === 'partial' ? partialMetadataTypeOf(this.accepted) : { apiVersion, kind: kind.kind }
  }

  #listContent(entries: readonly CacheEntry[], metadata: ListMeta, nowMs: number): ListContent {
    const { shape, include, metaVersion, includesItemTypeMeta } = this.accepted
    const { kind, apiVersion } = this.resource
    switch (shape) {
      case 'partial': {
        const head = { kind: 'PartialObjectMetadataList', apiVersion: metaVersion, metadata }
        return { head, itemsField: 'items', entries, value: entry => partialMetadata(this.#object(entry), metaVersion) }
      }
      case 'table': {
        const cells = kind.cellsForList?.(entries.map(entry => this.#object(entry)))
        const source = cells === undefined ? this.#tableSource() : { columns: kind.columns, cells }
        const head = { kind: 'Table', apiVersion: metaVersion, metadata, columnDefinitions: source.columns }
        return {
          head,
          itemsField: 'rows',
          entries,
          value: entry => tableRow(source, this.#object(entry), include, nowMs, metaVersion)
        }
      }
      case 'object': {
        // Upstream's lists of custom objects always have the `continue` field.
        const listMeta = kind.schema === undefined ? metadata : { continue: '', ...metadata }
        const head = { kind: kind.listKind ?? `${kind.kind}List`, apiVersion, metadata: listMeta }
        const bytes = (entry: CacheEntry): Uint8Array => this.bytes(entry, nowMs)
        // As upstream, only the typed lists of built-in kinds omit the kind and API version of their items.
        if (includesItemTypeMeta || kind.schema !== undefined)
          return {
            head,
            itemsField: 'items',
            entries,
            value: entry => this.#objectWithZeros(entry),
            json: { bytes, typeMetaBytes: 0 }
          }
        // Every object's JSON starts with its `kind` and `apiVersion`, so they can be cut off by length.
        const typeMetaBytes = encoder.encode(JSON.stringify({ kind: kind.kind, apiVersion })).length
        return {
          head,
          itemsField: 'items',
          entries,
          value: entry => withoutTypeMeta(this.#objectWithZeros(entry)),
          json: { bytes, typeMetaBytes }
        }
      }
    }
  }
}

const partialMetadataTypeOf = ({ metaVersion }: NegotiatedFormat): KindAndVersion => ({
  kind: 'PartialObjectMetadata',
  apiVersion: metaVersion
})

const withoutTypeMeta = ({ kind: _kind, apiVersion: _apiVersion, ...object }: ApiObject): object => object

/** Returns the object itself, its partial metadata or a table, depending on what the client accepts. */
export function toAcceptedShape<T extends ApiObject>(
  object: T,
  { shape, include, metaVersion }: NegotiatedFormat,
  source: TableSource<T>,
  nowMs: number
): object {
  switch (shape) {
    case 'object':
      return object
    case 'partial':
      return partialMetadata(object, metaVersion)
    case 'table': {
      const { resourceVersion } = object.metadata
      return table(
        source,
        [object],
        resourceVersion === undefined ? {} : { resourceVersion },
        include,
        nowMs,
        metaVersion
      )
    }
  }
}

/**
 * Builds a JSON or YAML response. Except for lists, protobuf is converted from JSON later, when the response is sent
 * (`toProtobufReply`).
 */
export function formatReply(status: number, json: Uint8Array, form: WireFormat): HttpReply {
  if (form !== 'yaml') return { status, contentType: jsonType, body: json }
  const value = readJson(decoder.decode(json))
  return { status, contentType: yamlType, body: encoder.encode(formatYaml(value)) }
}

/**
 * Converts a JSON response to protobuf. Kinds without a protobuf encoding, chunked lists and compressed OpenAPI
 * documents are returned unchanged.
 */
export function toProtobufReply(reply: HttpReply, protobuf: ProtobufCodec): HttpReply {
  const { contentType, body: json, headers } = reply
  if (contentType !== jsonType || json.length === 0 || headers?.['content-encoding'] !== undefined) return reply
  const body = protobuf.write(JSON.parse(decoder.decode(json)))
  return body === undefined ? reply : { ...reply, contentType: protobufType, body }
}

/** Indents a JSON response. A response with an ETag is returned unchanged, because its bytes must match the tag. */
export function prettyPrintReply(reply: HttpReply): HttpReply {
  const { contentType, body, chunks, headers } = reply
  if (contentType !== jsonType || (body.length === 0 && chunks === undefined) || headers?.etag !== undefined)
    return reply
  return { ...reply, body: emptyBody, chunks: indentChunks(chunks === undefined ? [[body]] : iterateChunks(chunks)) }
}

const emptyBody = new Uint8Array(0)
const lineEnd = encoder.encode('\n')
/** Indenting this many bytes takes about 10 ms. */
const indentChunkBytesMax = 512 << 10

function* indentChunks(chunks: Iterable<BodyChunk>): BodyChunks {
  const indenter = new JsonIndenter()
  let buffers: Uint8Array[] = []
  let bytes = 0
  for (const chunk of chunks) {
    for (const buffer of chunk) {
      for (let at = 0; at < buffer.length; at += indentChunkBytesMax) {
        if (bytes >= indentChunkBytesMax) {
          yield buffers
          buffers = []
          bytes = 0
        }
        const slice = buffer.subarray(at, at + indentChunkBytesMax)
        buffers.push(indenter.indent(slice))
        bytes += slice.length
      }
    }
  }
  return [...buffers, lineEnd]
}

export const statusReply = (status: Status, code = status.code ?? 200): HttpReply => ({
  status: code,
  contentType: jsonType,
  body: encoder.encode(JSON.stringify(status))
})

export const jsonReply = (value: Json | object, status = 200): HttpReply => ({
  status,
  contentType: jsonType,
  body: encoder.encode(writeJson(value))
})

/** Builds a plain-text error response instead of a Status, as Go's http.Error does. */
export const plainError = (status: number, text: string, headers?: HttpReply['headers']): HttpReply => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  headers: { ...headers, 'x-content-type-options': 'nosniff' },
  body: encoder.encode(`${text}\n`)
})
