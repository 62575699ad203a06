// Encodes and decodes the Kubernetes protobuf format, which upstream's components use. An object is the prefix `k8s\0`
// and a runtime.Unknown that holds its kind and data (apimachinery's serializer/protobuf). Watch events are
// length-prefixed frames.
//
// The rest of the server works on JSON, so bodies are converted when they enter or leave. Custom kinds and tables have
// no protobuf encoding.

import { resourcesPort } from '../../../../io/resources/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { Reader, WireFault, Writer } from '../../../../runtime/protobuf/index.js'
import { assert } from '../../../../runtime/std/index.js'
import { type Gates, resourceOf, versionOf } from '../../../gates/index.js'
import { errors, type Json, type ListMeta } from '../../../object/index.js'
import type { ServerContext } from '../../context/context.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { fewer, type Pieces } from '../list-pieces.js'
import { KeptBodies } from './kept-bodies.js'
import { type Message, MessageTable, type WireMessages } from './messages.js'
import { readMessage, readText } from './reading.js'
import { endField, writeMessage } from './writing.js'

const magic = Uint8Array.of(0x6b, 0x38, 0x73, 0x00)
const frameHeadBytes = 4
const resourceTimeoutMs = 5_000
// The field numbers of runtime.Unknown, its TypeMeta, and metav1.WatchEvent.
const unknown = { typeMeta: 1, raw: 2, contentEncoding: 3, contentType: 4 }
const typeMeta = { apiVersion: 1, kind: 2 }
const watchEvent = { type: 1, object: 2 }

/** The codec is loaded on first use, because many clients use only JSON. */
export function* loadProtobuf(ctx: Pick<ServerContext, 'port'>, gates: Gates): Flow<ProtobufForm> {
  const file = yield* ask(ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: resourceOf(versionOf(gates), 'protobuf.json') })
  if (!file.ok) throw errors.internalError(file.error.detail)
  return new ProtobufForm(JSON.parse(new TextDecoder().decode(file.value)))
}

export interface Named {
  readonly apiVersion: string
  readonly kind: string
}

/** All fields of a list except its items. */
export interface ListHead extends Named {
  readonly metadata: ListMeta
}

type JsonObject = Readonly<Record<string, unknown>>

/** The chunk size of a list. It can be large, because building a chunk only copies bytes. */
const pieceBytesMax = 4 << 20

export class ProtobufForm {
  readonly #messages: MessageTable
  readonly #writer = new Writer()
  readonly #kept = new KeptBodies()

  constructor(messages: WireMessages) {
    this.#messages = new MessageTable(messages)
  }

  /** Decodes a body into a JSON value. Throws BadRequest unless it is a valid object of a known kind. */
  read(body: Uint8Array): Json {
    if (!magic.every((byte, index) => body[index] === byte))
      throw errors.badRequest('provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]')
    try {
      const { apiVersion, kind, raw } = readEnvelope(new Reader(body.subarray(magic.length)))
      const message = this.#messages.ofKind(apiVersion, kind)
      if (message === undefined)
        throw errors.badRequest(`no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`)
      return { apiVersion, kind, ...readMessage(new Reader(raw), message, raw.length) }
    } catch (error) {
      if (error instanceof WireFault) throw errors.badRequest(`the body is not a valid protobuf message: ${error.message}`)
      throw error
    }
  }

  /** Decodes a body into JSON text, encoded as UTF-8. */
  jsonOf = (body: Uint8Array): Uint8Array => new TextEncoder().encode(JSON.stringify(this.read(body)))

  has({ apiVersion, kind }: Named): boolean {
    return this.#messages.ofKind(apiVersion, kind) !== undefined
  }

  /** Encodes an object with its envelope. Returns undefined if its kind has no protobuf encoding. */
  write(object: object): Uint8Array | undefined {
    const { apiVersion = '', kind = '' } = object as Partial<Named>
    const message = this.#messages.ofKind(apiVersion, kind)
    if (message === undefined) return undefined
    return this.#written(0, () => this.#envelope({ apiVersion, kind }, () => writeMessage(this.#writer, message, object as JsonObject)))
  }

  /** Encodes an object without the envelope that names its kind, as it appears in a list. */
  body(object: object): Uint8Array {
    const message = this.#message(object as Named)
    return this.#written(0, () => writeMessage(this.#writer, message, object as JsonObject))
  }

  /** Encodes a stored object that is returned unchanged, and caches the result. */
  bodyOf(entry: Entry): Uint8Array {
    return this.#kept.get(entry) ?? this.#kept.keep(entry, this.body(entry.object()))
  }

  isKept(entry: Entry): boolean {
    return this.#kept.get(entry) !== undefined
  }

  /** Encodes a watch event as a length-prefixed frame. */
  event(type: string, named: Named, body: Uint8Array): Uint8Array {
    const frame = this.#written(frameHeadBytes, () => {
      const writer = this.#writer
      this.#envelope(named, () => writer.raw(body))
      endField(writer, 1, 0) // RawExtension.raw
      endField(writer, watchEvent.object, 0)
      this.#text(watchEvent.type, type)
    })
    new DataView(frame.buffer).setUint32(0, frame.length - frameHeadBytes)
    return frame
  }

  /** Encodes a list in chunks, and returns the last chunk. `lengths` holds the encoded size of each item. */
  *list(head: ListHead, lengths: readonly number[], bodyAt: (index: number) => Uint8Array): Pieces {
    const message = this.#message(head)
    const items = message.fields.find(({ name }) => name === 'items')
    assert(items !== undefined, 'a list has no items', { kind: head.kind })
    const itemHeads = lengths.map(length => this.#written(0, () => endField(this.#writer, items.number, -length)))
    const itemsBytes = lengths.reduce((sum, length, index) => sum + length + (itemHeads[index] as Uint8Array).length, 0)
    const opening = this.#written(0, () => {
      writeMessage(this.#writer, message, { metadata: head.metadata })
      this.#open(head, -itemsBytes)
    })
    let parts = [opening]
    let bytes = 0
    for (const [index, itemHead] of itemHeads.entries()) {
      const body = bodyAt(index)
      parts.push(itemHead, body)
      bytes += body.length
      if (bytes < pieceBytesMax) continue
      yield fewer(parts)
      parts = []
      bytes = 0
    }
    parts.push(this.#written(0, () => this.#close()))
    return fewer(parts)
  }

  #message(named: Named): Message {
    const message = this.#messages.ofKind(named.apiVersion, named.kind)
    if (message === undefined) throw new Error(`${named.apiVersion} ${named.kind} has no form in protobuf`)
    return message
  }

  #written(reserve: number, write: () => void): Uint8Array {
    try {
      write()
      return this.#writer.take(reserve)
    } catch (error) {
      this.#writer.reset()
      throw error
    }
  }

  /** The suffix is written first, because the writer fills its buffer backwards. */
  #envelope(named: Named, write: () => void): void {
    this.#close()
    const before = this.#writer.length
    write()
    this.#open(named, before)
  }

  /** Writes the envelope fields that follow the object. */
  #close(): void {
    this.#text(unknown.contentType, '')
    this.#text(unknown.contentEncoding, '')
  }

  /** Writes the envelope fields that precede the object. `objectBefore` is the writer's length before the object was written. */
  #open({ kind, apiVersion }: Named, objectBefore: number): void {
    const writer = this.#writer
    endField(writer, unknown.raw, objectBefore)
    const before = writer.length
    this.#text(typeMeta.kind, kind)
    this.#text(typeMeta.apiVersion, apiVersion) // This is empty for the APIVersions kind.
    endField(writer, unknown.typeMeta, before)
    writer.raw(magic)
  }

  #text(number: number, text: string): void {
    const before = this.#writer.length
    this.#writer.text(text)
    endField(this.#writer, number, before)
  }
}

function readEnvelope(reader: Reader): Named & { readonly raw: Uint8Array } {
  let apiVersion = ''
  let kind = ''
  let raw = new Uint8Array(0)
  const { end } = reader
  while (reader.at < end) {
    const tag = reader.uint32()
    if (tag === unknown.raw * 8 + 2) {
      const rawEnd = reader.delimited()
      raw = reader.bytes.slice(reader.at, rawEnd)
      reader.at = rawEnd
    } else if (tag === unknown.typeMeta * 8 + 2) {
      const inner = reader.delimited()
      while (reader.at < inner) {
        const innerTag = reader.uint32()
        if (innerTag === typeMeta.apiVersion * 8 + 2) apiVersion = readText(reader)
        else if (innerTag === typeMeta.kind * 8 + 2) kind = readText(reader)
        else reader.skip(innerTag & 7)
      }
    } else reader.skip(tag & 7)
  }
  return { apiVersion, kind, raw }
}
