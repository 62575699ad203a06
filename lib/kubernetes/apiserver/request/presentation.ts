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
import type { Entry, Selectable } from '../storage/watch-cache/entry.js'
import type { Reply } from './call.js'
import { entryAs } from './conversion.js'
import { deltaLine, type EventType, eventLine } from './events.js'
import { Indentation } from './indentation.js'
import { eachOf, jsonPieces, type Listed, type Piece, type Pieces, protobufPieces, yamlPieces } from './list-pieces.js'
import { type Accepted, type Form, jsonType, protobufType, yamlType } from './negotiation.js'
import type { Named, ProtobufForm } from './protobuf/protobuf.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/**
 * Gives a unique key to each watch that needs a conversion webhook, because such a watch receives its events separately
 * once they are converted.
 */
let late = 0

export class Presentation {
  readonly resource: Resource
  readonly accepted: Accepted
  readonly #protobuf: ProtobufForm | undefined
  /** True if the client receives objects as they are stored, without conversion. */
  readonly isRaw: boolean
  /** Raw serializers with the same variant produce the same bytes for an event. */
  readonly variant: number

  /** `protobuf` is needed only for a watch or list in protobuf format. */
  constructor(resource: Resource, accepted: Accepted, protobuf?: ProtobufForm) {
    this.resource = resource
    this.accepted = accepted
    this.#protobuf = accepted.form === 'protobuf' ? protobuf : undefined
    this.isRaw = accepted.shape === 'object' && resource.convert === undefined
    const { form, heads, tied, light } = accepted
    this.variant = (form === 'protobuf' ? 1 : 0) + (heads ? 2 : 0) + (tied ? 4 : 0) + (light ? 8 : 0)
  }

  /** Serializers with the same key produce the same output. */
  get key(): string {
    const { shape, form, include, metaVersion, heads = false, light = false } = this.accepted
    const own = this.resource.convert?.webhook === undefined ? '' : ++late
    return `${this.resource.apiVersion} ${shape} ${form} ${include} ${metaVersion} ${heads} ${light} ${own}`
  }

  /** Returns the labels and fields that selectors match against. Field names are those of the requested version. */
  selectable(entry: Entry): Selectable {
    if (this.resource.convert === undefined) return entry
    const object = this.#object(entry)
    const fields = selectableFields(this.resource.kind, object)
    return { labels: object.metadata.labels, field: name => getOwn(fields, name) ?? '' }
  }

  /** Whether only this entry's metadata is returned. */
  #isHeadOf(entry: Entry): boolean {
    return this.isRaw && this.accepted.heads === true && entry.isPacked
  }

  /** Encodes one object as JSON. */
  bytes(entry: Entry, nowMs: number): Uint8Array {
    if (this.#isHeadOf(entry)) return entry.head
    if (this.#isLight(entry) || (this.isRaw && this.accepted.heads === true)) return excerptOf(entry.members, this.#only).slice()
    return this.isRaw ? entry.bytes : encoder.encode(writeJson(this.value(entry, nowMs)))
  }

  value(entry: Entry, nowMs: number): object {
    return this.accepted.shape === 'object' ? this.#written(entry) : shaped(this.#object(entry), this.accepted, this.#source(), nowMs)
  }

  /** Encodes a watch event. `known` is the version of the object that the watch sent last. */
  event(type: EventType, entry: Entry, nowMs: number, known?: Entry): Uint8Array {
    if (this.#isLight(entry)) return this.#lightEvent(type, entry, known)
    const protobuf = this.#protobuf
    return protobuf?.event(type, this.#named, this.#body(protobuf, entry, nowMs)) ?? eventLine(type, this.bytes(entry, nowMs))
  }

  /** Encodes a watch event that is not about a stored object, such as a bookmark or an error. */
  eventOf(type: EventType, object: Named): Uint8Array {
    const protobuf = this.#protobuf
    return protobuf?.event(type, object, protobuf.body(object)) ?? eventLine(type, encoder.encode(JSON.stringify(object)))
  }

  /** Encodes a list in chunks. */
  list(entries: readonly Entry[], metadata: ListMeta, nowMs: number): { readonly contentType: string; readonly pieces: Pieces } {
    const listed = this.#listed(entries, metadata, nowMs)
    const protobuf = this.#protobuf
    if (protobuf?.has(listed.head)) {
      const isAtHand = (entry: Entry): boolean => this.isRaw && protobuf.isKept(entry)
      return { contentType: protobufType, pieces: protobufPieces(listed, protobuf, isAtHand, entry => this.#body(protobuf, entry, nowMs)) }
    }
    return this.accepted.form === 'yaml'
      ? { contentType: yamlType, pieces: yamlPieces(listed) }
      : { contentType: jsonType, pieces: jsonPieces(listed) }
  }

  /** Builds the response for an object that is not stored, such as a dry run result or a Scale. */
  reply(status: number, json: Uint8Array): Reply {
    return formatted(status, json, this.accepted.form)
  }

  /**
   * Compressed entries are always sent whole, because every event would otherwise have to decompress and scan both the
   * new and the old object.
   */
  #isLight(entry: Entry): boolean {
    return this.isRaw && this.accepted.light === true && !entry.isPacked
  }

  /** The top-level fields that a reduced object includes besides its metadata. Undefined means all fields. */
  get #only(): readonly string[] | undefined {
    return this.accepted.heads === true ? [] : undefined
  }

  #lightEvent(type: EventType, { members }: Entry, known: Entry | undefined): Uint8Array {
    if (known !== undefined && !known.isPacked) {
      const delta = deltaOf(known.members, members, this.#only)
      if (delta !== undefined) return deltaLine(type, delta, known.revision)
    }
    return eventLine(type, excerptOf(members, this.#only))
  }

  #object(entry: Entry): ApiObject {
    return entryAs(this.resource, entry)
  }

  #written(entry: Entry): ApiObject {
    return this.resource.withZeros(this.#object(entry))
  }

  #source(): TableSource {
    return this.resource.kind
  }

  /** Encodes one object as a protobuf message. */
  #body(protobuf: ProtobufForm, entry: Entry, nowMs: number): Uint8Array {
    return this.isRaw ? protobuf.bodyOf(entry) : protobuf.body(this.value(entry, nowMs))
  }

  /** The kind and API version of the objects in the response. */
  get #named(): Named {
    const { apiVersion, kind } = this.resource
    return this.accepted.shape === 'partial' ? partialOf(this.accepted) : { apiVersion, kind: kind.kind }
  }

  #listed(entries: readonly Entry[], metadata: ListMeta, nowMs: number): Listed {
    const { shape, include, metaVersion, namesItems } = this.accepted
    const { kind, apiVersion } = this.resource
    switch (shape) {
      case 'partial': {
        const head = { kind: 'PartialObjectMetadataList', apiVersion: metaVersion, metadata }
        return { head, member: 'items', entries, value: entry => partialMetadata(this.#object(entry), metaVersion) }
      }
      case 'table': {
        const cells = kind.cellsAmong?.(entries.map(entry => this.#object(entry)))
        const source = cells === undefined ? this.#source() : { columns: kind.columns, cells }
        const head = { kind: 'Table', apiVersion: metaVersion, metadata, columnDefinitions: source.columns }
        return { head, member: 'rows', entries, value: entry => tableRow(source, this.#object(entry), include, nowMs, metaVersion) }
      }
      case 'object': {
        // Upstream's lists of custom objects always have the `continue` field.
        const whole = kind.schema === undefined ? metadata : { continue: '', ...metadata }
        const head = { kind: kind.listKind ?? `${kind.kind}List`, apiVersion, metadata: whole }
        const bytes = (entry: Entry): Uint8Array => this.bytes(entry, nowMs)
        // As upstream, only the typed lists of built-in kinds omit the kind and API version of their items.
        if (namesItems || kind.schema !== undefined)
          return { head, member: 'items', entries, value: entry => this.#written(entry), json: { bytes, namesBytes: 0 } }
        // Every object's JSON starts with its `kind` and `apiVersion`, so they can be cut off by length.
        const namesBytes = encoder.encode(JSON.stringify({ kind: kind.kind, apiVersion })).length
        return { head, member: 'items', entries, value: entry => unnamed(this.#written(entry)), json: { bytes, namesBytes } }
      }
    }
  }
}

const partialOf = ({ metaVersion }: Accepted): Named => ({ kind: 'PartialObjectMetadata', apiVersion: metaVersion })

const unnamed = ({ kind: _kind, apiVersion: _apiVersion, ...object }: ApiObject): object => object

/** Returns the object itself, its partial metadata or a table, depending on what the client accepts. */
export function shaped<T extends ApiObject>(
  object: T,
  { shape, include, metaVersion }: Accepted,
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
      return table(source, [object], resourceVersion === undefined ? {} : { resourceVersion }, include, nowMs, metaVersion)
    }
  }
}

/**
 * Builds a JSON or YAML response. Except for lists, protobuf is converted from JSON later, when the response is sent
 * (`inProtobuf`).
 */
export function formatted(status: number, json: Uint8Array, form: Form): Reply {
  if (form !== 'yaml') return { status, contentType: jsonType, body: json }
  const value = readJson(decoder.decode(json))
  return { status, contentType: yamlType, body: encoder.encode(formatYaml(value)) }
}

/**
 * Converts a JSON response to protobuf. Kinds without a protobuf encoding, chunked lists and compressed OpenAPI
 * documents are returned unchanged.
 */
export function inProtobuf(reply: Reply, protobuf: ProtobufForm): Reply {
  const { contentType, body: json, headers } = reply
  if (contentType !== jsonType || json.length === 0 || headers?.['content-encoding'] !== undefined) return reply
  const body = protobuf.write(JSON.parse(decoder.decode(json)))
  return body === undefined ? reply : { ...reply, contentType: protobufType, body }
}

/** Indents a JSON response. A response with an ETag is returned unchanged, because its bytes must match the tag. */
export function indented(reply: Reply): Reply {
  const { contentType, body, pieces, headers } = reply
  if (contentType !== jsonType || (body.length === 0 && pieces === undefined) || headers?.etag !== undefined) return reply
  return { ...reply, body: none, pieces: indentedPieces(pieces === undefined ? [[body]] : eachOf(pieces)) }
}

const none = new Uint8Array(0)
const lineEnd = encoder.encode('\n')
/** Indenting this many bytes takes about 10 ms. */
const indentedBytesMax = 512 << 10

function* indentedPieces(pieces: Iterable<Piece>): Pieces {
  const indentation = new Indentation()
  let parts: Uint8Array[] = []
  let bytes = 0
  for (const piece of pieces) {
    for (const part of piece) {
      for (let at = 0; at < part.length; at += indentedBytesMax) {
        if (bytes >= indentedBytesMax) {
          yield parts
          parts = []
          bytes = 0
        }
        const some = part.subarray(at, at + indentedBytesMax)
        parts.push(indentation.of(some))
        bytes += some.length
      }
    }
  }
  return [...parts, lineEnd]
}

export const statusReply = (status: Status, code = status.code ?? 200): Reply => ({
  status: code,
  contentType: jsonType,
  body: encoder.encode(JSON.stringify(status))
})

export const jsonReply = (value: Json | object, status = 200): Reply => ({
  status,
  contentType: jsonType,
  body: encoder.encode(writeJson(value))
})

/** Builds a plain-text error response instead of a Status, as Go's http.Error does. */
export const plainError = (status: number, text: string, headers?: Reply['headers']): Reply => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  headers: { ...headers, 'x-content-type-options': 'nosniff' },
  body: encoder.encode(`${text}\n`)
})
