// Encodes and decodes the Kubernetes protobuf format, which upstream's components use. An object is the prefix `k8s\0`
// and a runtime.Unknown that holds its kind and data (apimachinery's serializer/protobuf). Watch events are
// length-prefixed frames.
//
// The rest of the server works on JSON, so bodies are converted when they enter or leave. Custom kinds and tables have
// no protobuf encoding.

import { resourcesPort } from '../../../../io/resources/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { ProtobufReader, ProtobufWriter, WireFormatError } from '../../../../runtime/protobuf/index.js'
import { assert } from '../../../../runtime/std/index.js'
import { type Gates, versionedResourceName, versionOf } from '../../../feature-gates/index.js'
import { errors, type Json, type ListMeta } from '../../../object/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { type BodyChunks, coalesceBuffers } from '../list-chunks.js'
import { readMessage, readText } from './decode.js'
import { writeLengthAndTag, writeMessage } from './encode.js'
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
  readonly #writer = new ProtobufWriter()
  readonly #cache = new ProtobufEncodingCache()

  constructor(messages: WireMessages) {
    this.#messages = new MessageTable(messages)
  }

  /** Decodes a body into a JSON value. Throws BadRequest unless it is a valid object of a known kind. */
  read(body: Uint8Array): Json {
    if (!magic.every((byte, index) => body[index] === byte))
      throw errors.badRequest('provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]')
    try {
      const { apiVersion, kind, raw } = readEnvelope(new ProtobufReader(body.subarray(magic.length)))
      const message = this.#messages.ofKind(apiVersion, kind)
      if (message === undefined)
        throw errors.badRequest(
          `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`
        )
      return { apiVersion, kind, ...readMessage(new ProtobufReader(raw), message, raw.length) }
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
    return this.#capture(0, () =>
      this.#writeEnvelope({ apiVersion, kind }, () => writeMessage(this.#writer, message, object as JsonObject))
    )
  }

  /** Encodes an object without the envelope that names its kind, as it appears in a list. */
  body(object: object): Uint8Array {
    const message = this.#message(object as KindAndVersion)
    return this.#capture(0, () => writeMessage(this.#writer, message, object as JsonObject))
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
    const frame = this.#capture(frameHeadBytes, () => {
      const writer = this.#writer
      this.#writeEnvelope(objectType, () => writer.raw(body))
      writeLengthAndTag(writer, 1, 0) // RawExtension.raw
      writeLengthAndTag(writer, watchEventFieldNumbers.object, 0)
      this.#writeString(watchEventFieldNumbers.type, type)
    })
    new DataView(frame.buffer).setUint32(0, frame.length - frameHeadBytes)
    return frame
  }

  /** Encodes a list in chunks, and returns the last chunk. `lengths` holds the encoded size of each item. */
  *list(head: ListHeader, lengths: readonly number[], bodyAt: (index: number) => Uint8Array): BodyChunks {
    const message = this.#message(head)
    const items = message.fields.find(({ name }) => name === 'items')
    assert(items !== undefined, 'a list has no items', { kind: head.kind })
    const itemHeads = lengths.map(length =>
      this.#capture(0, () => writeLengthAndTag(this.#writer, items.number, -length))
    )
    const itemsBytes = lengths.reduce((sum, length, index) => sum + length + (itemHeads[index] as Uint8Array).length, 0)
    const opening = this.#capture(0, () => {
      writeMessage(this.#writer, message, { metadata: head.metadata })
      this.#writeEnvelopePrefix(head, -itemsBytes)
    })
    let buffers = [opening]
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
    buffers.push(this.#capture(0, () => this.#writeEnvelopeSuffix()))
    return coalesceBuffers(buffers)
  }

  #message(objectType: KindAndVersion): MessageDescriptor {
    const message = this.#messages.ofKind(objectType.apiVersion, objectType.kind)
    if (message === undefined) throw new Error(`${objectType.apiVersion} ${objectType.kind} has no form in protobuf`)
    return message
  }

  #capture(reserve: number, write: () => void): Uint8Array {
    try {
      write()
      return this.#writer.take(reserve)
    } catch (error) {
      this.#writer.reset()
      throw error
    }
  }

  /** The suffix is written first, because the writer fills its buffer backwards. */
  #writeEnvelope(objectType: KindAndVersion, write: () => void): void {
    this.#writeEnvelopeSuffix()
    const before = this.#writer.length
    write()
    this.#writeEnvelopePrefix(objectType, before)
  }

  /** Writes the envelope fields that follow the object. */
  #writeEnvelopeSuffix(): void {
    this.#writeString(unknownFieldNumbers.contentType, '')
    this.#writeString(unknownFieldNumbers.contentEncoding, '')
  }

  /**
   * Writes the envelope fields that precede the object. `lengthBeforeObject` is the writer's length before the object
   * was written.
   */
  #writeEnvelopePrefix({ kind, apiVersion }: KindAndVersion, lengthBeforeObject: number): void {
    const writer = this.#writer
    writeLengthAndTag(writer, unknownFieldNumbers.raw, lengthBeforeObject)
    const before = writer.length
    this.#writeString(typeMetaFieldNumbers.kind, kind)
    this.#writeString(typeMetaFieldNumbers.apiVersion, apiVersion) // This is empty for the APIVersions kind.
    writeLengthAndTag(writer, unknownFieldNumbers.typeMeta, before)
    writer.raw(magic)
  }

  #writeString(number: number, text: string): void {
    const before = this.#writer.length
    this.#writer.text(text)
    writeLengthAndTag(this.#writer, number, before)
  }
}

function readEnvelope(reader: ProtobufReader): KindAndVersion & { readonly raw: Uint8Array } {
  let apiVersion = ''
  let kind = ''
  let raw = new Uint8Array(0)
  const { end } = reader
  while (reader.offset < end) {
    const tag = reader.uint32()
    if (tag === unknownFieldNumbers.raw * 8 + 2) {
      const rawEnd = reader.readDelimitedEnd()
      raw = reader.bytes.slice(reader.offset, rawEnd)
      reader.offset = rawEnd
    } else if (tag === unknownFieldNumbers.typeMeta * 8 + 2) {
      const inner = reader.readDelimitedEnd()
      while (reader.offset < inner) {
        const innerTag = reader.uint32()
        if (innerTag === typeMetaFieldNumbers.apiVersion * 8 + 2) apiVersion = readText(reader)
        else if (innerTag === typeMetaFieldNumbers.kind * 8 + 2) kind = readText(reader)
        else reader.skip(innerTag & 7)
      }
    } else reader.skip(tag & 7)
  }
  return { apiVersion, kind, raw }
}
