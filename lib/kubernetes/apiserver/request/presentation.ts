// Presentation: the form in which one client sees objects: as they are stored, converted to another version, as a table, as metadata.
//
// Objects go to clients as the bytes they are stored in wherever the form allows it.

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

/** Who waits for others to convert is told by himself, when it is his time. */
let late = 0

export class Presentation {
  readonly resource: Resource
  readonly accepted: Accepted
  readonly #protobuf: ProtobufForm | undefined
  /** The stored bytes are what the client sees. */
  readonly isRaw: boolean
  /** Raw ones with the same number write the same bytes for an event. */
  readonly variant: number

  /** `protobuf`: for a watch or a list in that form. */
  constructor(resource: Resource, accepted: Accepted, protobuf?: ProtobufForm) {
    this.resource = resource
    this.accepted = accepted
    this.#protobuf = accepted.form === 'protobuf' ? protobuf : undefined
    this.isRaw = accepted.shape === 'object' && resource.convert === undefined
    const { form, heads, tied, light } = accepted
    this.variant = (form === 'protobuf' ? 1 : 0) + (heads ? 2 : 0) + (tied ? 4 : 0) + (light ? 8 : 0)
  }

  /** Those with the same key show the same. */
  get key(): string {
    const { shape, form, include, metaVersion, heads = false, light = false } = this.accepted
    const own = this.resource.convert?.webhook === undefined ? '' : ++late
    return `${this.resource.apiVersion} ${shape} ${form} ${include} ${metaVersion} ${heads} ${light} ${own}`
  }

  /** What selectors look at: fields are named as the version asked for names them. */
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

  /** One object as JSON. */
  bytes(entry: Entry, nowMs: number): Uint8Array {
    if (this.#isHeadOf(entry)) return entry.head
    if (this.#isLight(entry) || (this.isRaw && this.accepted.heads === true)) return excerptOf(entry.members, this.#only).slice()
    return this.isRaw ? entry.bytes : encoder.encode(writeJson(this.value(entry, nowMs)))
  }

  value(entry: Entry, nowMs: number): object {
    return this.accepted.shape === 'object' ? this.#written(entry) : shaped(this.#object(entry), this.accepted, this.#source(), nowMs)
  }

  /** An event of a watch. `known`: the state that the watch has told before. */
  event(type: EventType, entry: Entry, nowMs: number, known?: Entry): Uint8Array {
    if (this.#isLight(entry)) return this.#lightEvent(type, entry, known)
    const protobuf = this.#protobuf
    return protobuf?.event(type, this.#named, this.#body(protobuf, entry, nowMs)) ?? eventLine(type, this.bytes(entry, nowMs))
  }

  /** An event that is not of a stored object. */
  eventOf(type: EventType, object: Named): Uint8Array {
    const protobuf = this.#protobuf
    return protobuf?.event(type, object, protobuf.body(object)) ?? eventLine(type, encoder.encode(JSON.stringify(object)))
  }

  /** A list, to be written piece by piece. */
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

  /** An object that is not stored: a dry run's, a Scale. */
  reply(status: number, json: Uint8Array): Reply {
    return formatted(status, json, this.accepted.form)
  }

  /** A packed object would have to be unpacked and scanned for each event, and its state before too. */
  #isLight(entry: Entry): boolean {
    return this.isRaw && this.accepted.light === true && !entry.isPacked
  }

  /** Which members a light object has besides its metadata; undefined: all. */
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

  /** As a message of protobuf. */
  #body(protobuf: ProtobufForm, entry: Entry, nowMs: number): Uint8Array {
    return this.isRaw ? protobuf.bodyOf(entry) : protobuf.body(this.value(entry, nowMs))
  }

  /** What its objects say they are. */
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
        // Upstream's lists of custom objects always have the field.
        const whole = kind.schema === undefined ? metadata : { continue: '', ...metadata }
        const head = { kind: kind.listKind ?? `${kind.kind}List`, apiVersion, metadata: whole }
        const bytes = (entry: Entry): Uint8Array => this.bytes(entry, nowMs)
        // As upstream: only the typed lists of built-in kinds leave the names out.
        if (namesItems || kind.schema !== undefined)
          return { head, member: 'items', entries, value: entry => this.#written(entry), json: { bytes, namesBytes: 0 } }
        // Every object begins with its kind and apiVersion.
        const namesBytes = encoder.encode(JSON.stringify({ kind: kind.kind, apiVersion })).length
        return { head, member: 'items', entries, value: entry => unnamed(this.#written(entry)), json: { bytes, namesBytes } }
      }
    }
  }
}

const partialOf = ({ metaVersion }: Accepted): Named => ({ kind: 'PartialObjectMetadata', apiVersion: metaVersion })

const unnamed = ({ kind: _kind, apiVersion: _apiVersion, ...object }: ApiObject): object => object

/** An object in the shape a client accepts. */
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

/** Except for lists, protobuf is converted from JSON later, when the response is sent (`inProtobuf`). */
export function formatted(status: number, json: Uint8Array, form: Form): Reply {
  if (form !== 'yaml') return { status, contentType: jsonType, body: json }
  const value = readJson(decoder.decode(json))
  return { status, contentType: yamlType, body: encoder.encode(formatYaml(value)) }
}

/** What has no such form stays as it is, as a list in pieces does, and what is packed already: OpenAPI documents. */
export function inProtobuf(reply: Reply, protobuf: ProtobufForm): Reply {
  const { contentType, body: json, headers } = reply
  if (contentType !== jsonType || json.length === 0 || headers?.['content-encoding'] !== undefined) return reply
  const body = protobuf.write(JSON.parse(decoder.decode(json)))
  return body === undefined ? reply : { ...reply, contentType: protobufType, body }
}

/** The same for people to read. What has an ETag goes out byte by byte. */
export function indented(reply: Reply): Reply {
  const { contentType, body, pieces, headers } = reply
  if (contentType !== jsonType || (body.length === 0 && pieces === undefined) || headers?.etag !== undefined) return reply
  return { ...reply, body: none, pieces: indentedPieces(pieces === undefined ? [[body]] : eachOf(pieces)) }
}

const none = new Uint8Array(0)
const lineEnd = encoder.encode('\n')
/** About 10 ms. */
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

/** An error that is no Status, as Go's http.Error writes it. */
export const plainError = (status: number, text: string, headers?: Reply['headers']): Reply => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  headers: { ...headers, 'x-content-type-options': 'nosniff' },
  body: encoder.encode(`${text}\n`)
})
