// Encodes and decodes the Kubernetes protobuf format, which upstream's components use. An object is the prefix `k8s\0`
// and a runtime.Unknown that holds its kind and data (apimachinery's serializer/protobuf). Watch events are
// length-prefixed frames.
//
// The rest of the server works on JSON, so bodies are converted when they enter or leave. Custom kinds and tables have
// no protobuf encoding.

import { resourcesPort } from '../../../../io/resources/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { WireFormatError } from '../../../../runtime/protobuf/index.js'
import {
  type ProtobufReader,
  type ProtobufWriter,
  readProtobuf,
  writeProtobuf
} from '../../../../runtime/protobuf/wire.js'
import { assert } from '../../../../runtime/std/index.js'
import { type Gates, versionedResourceName, versionOf } from '../../../feature-gates/index.js'
import { errors, type Json, type ListMeta } from '../../../object/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { type BodyChunks, coalesceBuffers } from '../list-chunks.js'
import { forEachField, readMessage } from './decode.js'
import { delimitedTag, writeMessage, writeText } from './encode.js'
import { ProtobufEncodingCache } from './encoding-cache.js'
import { type MessageDescriptor, MessageTable, type WireMessages } from './messages.js'

const magic = Uint8Array.of(0x6b, 0x38, 0x73, 0x00)
const frameHeadBytes = 4
const resourceTimeoutMs = 5_000
// The field numbers of runtime.Unknown, its TypeMeta, and metav1.WatchEvent.
const unknownFieldNumbers = { typeMeta: 1, raw: 2, contentEncoding: 3, contentType: 4 }
const typeMetaFieldNumbers = { apiVersion: 1, kind: 2 }
const watchEventFieldNumbers = { type: 1, object: 2 }

/** The codec is loaded on first use, because many clients use only JSON. */
export function* loadProtobuf(ctx: Pick<ServerContext, 'port'>, gates: Gates): Flow<ProtobufCodec> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', {
    name: versionedResourceName(versionOf(gates), 'protobuf.json')
  })
  if (!file.ok) throw errors.internalError(file.error.detail)
  return new ProtobufCodec(JSON.parse(new TextDecoder().decode(file.value)))
}

export interface KindAndVersion {
  readonly apiVersion: string
  readonly kind: string
}

/** All fields of a list except its items. */
export interface ListHeader extends KindAndVersion {
  readonly metadata: ListMeta
}

type JsonObject = Readonly<Record<string, unknown>>

/** The chunk size of a list. It can be large, because building a chunk only copies bytes. */
const chunkBytesMax = 4 << 20

export class ProtobufCodec {
  readonly #messages: MessageTable
  readonly #cache = new ProtobufEncodingCache()

  constructor(messages: WireMessages) {
    this.#messages = new MessageTable(messages)
  }

  /** Decodes a body into a JSON value. Throws BadRequest unless it is a valid object of a known kind. */
  read(body: Uint8Array): Json {
    if (!magic.every((byte, index) => body[index] === byte))
      throw errors.badRequest('provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]')
    try {
      const { apiVersion, kind, raw } = readProtobuf(body.subarray(magic.length), readEnvelope)
      const message = this.#messages.ofKind(apiVersion, kind)
      if (message === undefined)
        throw errors.badRequest(
          `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`
        )
      return { apiVersion, kind, ...readProtobuf(raw, reader => readMessage(reader, message)) }
    } catch (error) {
      if (error instanceof WireFormatError)
        throw errors.badRequest(`the body is not a valid protobuf message: ${error.message}`)
      throw error
    }
  }

  /** Decodes a body into JSON text, encoded as UTF-8. */
  toJsonBytes = (body: Uint8Array): Uint8Array => new TextEncoder().encode(JSON.stringify(this.read(body)))

  has({ apiVersion, kind }: KindAndVersion): boolean {
    return this.#messages.ofKind(apiVersion, kind) !== undefined
  }

  /** Encodes an object with its envelope. Returns undefined if its kind has no protobuf encoding. */
  write(object: object): Uint8Array | undefined {
    const { apiVersion = '', kind = '' } = object as Partial<KindAndVersion>
    const message = this.#messages.ofKind(apiVersion, kind)
    if (message === undefined) return undefined
    return writeProtobuf(writer => writeEnvelope(writer, { apiVersion, kind }, this.body(object, message)))
  }

  /** Encodes an object without the envelope that names its kind, as it appears in a list. */
  body(object: object, message = this.#message(object as KindAndVersion)): Uint8Array {
    return writeProtobuf(writer => writeMessage(writer, message, object as JsonObject))
  }

  /** Encodes a stored object that is returned unchanged, and caches the result. */
  encodeEntry(entry: CacheEntry): Uint8Array {
    return this.#cache.get(entry) ?? this.#cache.insert(entry, this.body(entry.object()))
  }

  isCached(entry: CacheEntry): boolean {
    return this.#cache.get(entry) !== undefined
  }

  /** Encodes a watch event as a length-prefixed frame. */
  event(type: string, objectType: KindAndVersion, body: Uint8Array): Uint8Array {
    const frame = writeProtobuf(writer => {
      writeText(writer, watchEventFieldNumbers.type, type)
      writer.uint32(delimitedTag(watchEventFieldNumbers.object)).fork()
      writer.uint32(delimitedTag(1)).fork() // RawExtension.raw
      writeEnvelope(writer, objectType, body)
      writer.ldelim().ldelim()
    }, frameHeadBytes)
    new DataView(frame.buffer).setUint32(0, frame.length - frameHeadBytes)
    return frame
  }

  /** Encodes a list in chunks, and returns the last chunk. `lengths` holds the encoded size of each item. */
  *list(head: ListHeader, lengths: readonly number[], bodyAt: (index: number) => Uint8Array): BodyChunks {
    const message = this.#message(head)
    const items = message.fields.find(({ name }) => name === 'items')
    assert(items !== undefined, 'a list has no items', { kind: head.kind })
    const itemTag = delimitedTag(items.number)
    const itemHeads = lengths.map(length => writeProtobuf(writer => writer.uint32(itemTag).uint32(length)))
    const itemsBytes = lengths.reduce((sum, length, index) => sum + length + (itemHeads[index] as Uint8Array).length, 0)
    const metadata = this.body({ metadata: head.metadata }, message)
    const prefix = writeProtobuf(writer => writeEnvelopePrefix(writer, head, metadata.length + itemsBytes))
    let buffers = [prefix, metadata]
    let bytes = 0
    for (const [index, itemHead] of itemHeads.entries()) {
      const body = bodyAt(index)
      buffers.push(itemHead, body)
      bytes += body.length
      if (bytes < chunkBytesMax) continue
      yield coalesceBuffers(buffers)
      buffers = []
      bytes = 0
    }
    buffers.push(writeProtobuf(writeEnvelopeSuffix))
    return coalesceBuffers(buffers)
  }

  #message(objectType: KindAndVersion): MessageDescriptor {
    const message = this.#messages.ofKind(objectType.apiVersion, objectType.kind)
    if (message === undefined) throw new Error(`${objectType.apiVersion} ${objectType.kind} has no form in protobuf`)
    return message
  }
}

function writeEnvelope(writer: ProtobufWriter, objectType: KindAndVersion, body: Uint8Array): void {
  writeEnvelopePrefix(writer, objectType, body.length)
  writer.raw(body)
  writeEnvelopeSuffix(writer)
}

/** Writes the envelope fields that precede an object of `objectBytes`. */
function writeEnvelopePrefix(writer: ProtobufWriter, { kind, apiVersion }: KindAndVersion, objectBytes: number): void {
  writer.raw(magic)
  writer.uint32(delimitedTag(unknownFieldNumbers.typeMeta)).fork()
  writeText(writer, typeMetaFieldNumbers.apiVersion, apiVersion) // This is empty for the APIVersions kind.
  writeText(writer, typeMetaFieldNumbers.kind, kind)
  writer.ldelim()
  writer.uint32(delimitedTag(unknownFieldNumbers.raw)).uint32(objectBytes)
}

/** Writes the envelope fields that follow the object. */
function writeEnvelopeSuffix(writer: ProtobufWriter): void {
  writeText(writer, unknownFieldNumbers.contentEncoding, '')
  writeText(writer, unknownFieldNumbers.contentType, '')
}

/** `raw` is the encoded object, preceded by its length. */
function readEnvelope(reader: ProtobufReader): KindAndVersion & { readonly raw: Uint8Array } {
  let apiVersion = ''
  let kind = ''
  let raw: Uint8Array = Uint8Array.of(0)
  const readTypeMetaField = (number: number, wire: number): void => {
    if (number === typeMetaFieldNumbers.apiVersion && wire === 2) apiVersion = reader.stringVerify()
    else if (number === typeMetaFieldNumbers.kind && wire === 2) kind = reader.stringVerify()
    else reader.skipType(wire)
  }
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    const start = reader.pos
    if (tag === delimitedTag(unknownFieldNumbers.typeMeta)) forEachField(reader, readTypeMetaField)
    else reader.skipType(tag & 7)
    if (tag === delimitedTag(unknownFieldNumbers.raw)) raw = reader.buf.subarray(start, reader.pos)
  }
  return { apiVersion, kind, raw }
}
