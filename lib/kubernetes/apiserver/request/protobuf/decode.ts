// Decodes upstream's protobuf messages into the JSON values that the rest of the server uses.
//
// Unknown fields are skipped, as protobuf requires. Malformed input throws a `WireFormatError`.

import { type ProtobufReader, WireFormatError } from '../../../../runtime/protobuf/index.js'
import { encodeBase64 } from '../../../../runtime/std/index.js'
import { formatMicroTime, formatTime, type Json, parseJson, setOwn } from '../../../object/index.js'
import type { FieldDescriptor, MessageDescriptor } from './messages.js'

type JsonObject = { [name: string]: Json }

const depthMax = 320 // A CRD schema may be nested 100 levels deep, and each level takes three levels in protobuf.
const dateMsMax = 8.64e15 // The largest time that a `Date` can represent.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Decodes the message that ends at offset `end` into an object. */
export function readMessage(
  reader: ProtobufReader,
  { byNumber }: MessageDescriptor,
  end: number,
  depth = 0,
  target: JsonObject = {}
): JsonObject {
  if (depth > depthMax) throw new WireFormatError('it is nested too deeply')
  withLimit(reader, end, () => {
    while (reader.offset < end) {
      const tag = reader.uint32()
      const field = byNumber[tag >>> 3]
      if (field === undefined) reader.skip(tag & 7)
      else if (tag !== field.tag) throw new WireFormatError(`wire type ${tag & 7} where ${field.tag & 7} was expected`)
      else readField(reader, field, depth, target)
    }
  })
  return target
}

/** Calls `read` with the reader limited to the bytes before `end`. */
function withLimit(reader: ProtobufReader, end: number, read: () => void): void {
  const outer = reader.end
  reader.end = end
  read()
  reader.end = outer
}

function readField(reader: ProtobufReader, field: FieldDescriptor, depth: number, target: JsonObject): void {
  const { name, cardinality } = field
  if (name === '') {
    readMessage(reader, field.message as MessageDescriptor, reader.readDelimitedEnd(), depth + 1, target)
    return
  }
  if (cardinality === 'one') {
    const value = readValue(reader, field, depth)
    if (value === undefined || (field.omitsZero && (value === '' || value === 0 || value === false))) return
    setOwn(target, name, value)
    return
  }
  const existing = Object.hasOwn(target, name) ? target[name] : undefined
  if (cardinality === 'list') {
    const list = (existing ?? []) as Json[]
    const item = readValue(reader, field, depth)
    if (item !== undefined) list.push(item)
    setOwn(target, name, list)
  } else {
    const map = (existing ?? {}) as JsonObject
    readMapEntry(reader, field, depth, map)
    setOwn(target, name, map)
  }
}

function readMapEntry(reader: ProtobufReader, field: FieldDescriptor, depth: number, map: JsonObject): void {
  let key = ''
  let value: Json | undefined
  forEachField(reader, reader.readDelimitedEnd(), (number, wire) => {
    if (number === 1 && wire === 2) key = readText(reader)
    else if (number === 2 && wire === 2) value = readValue(reader, field, depth + 1)
    else reader.skip(wire)
  })
  setOwn(map, key, value ?? zeroOf(field.type))
}

const zeroOf = (type: string): Json => (type === 's' || type === 'y' ? '' : type === 'q' ? '0' : type === 'l' ? [] : {})

function forEachField(reader: ProtobufReader, end: number, read: (number: number, wire: number) => void): void {
  withLimit(reader, end, () => {
    while (reader.offset < end) {
      const tag = reader.uint32()
      read(tag >>> 3, tag & 7)
    }
  })
}

function readValue(reader: ProtobufReader, { type, message }: FieldDescriptor, depth: number): Json | undefined {
  switch (type) {
    case 's':
      return readText(reader)
    case 'i':
      return reader.int64()
    case 'b':
      return reader.int64() !== 0
    case 'd':
      return reader.double()
    case 'm':
      return readMessage(reader, message as MessageDescriptor, reader.readDelimitedEnd(), depth + 1)
    case 'y':
      return encodeBase64(readBytes(reader))
    case 'q':
      return readTexts(reader)[0] ?? ''
    case 'l':
      return readTexts(reader)
    case 'x':
      return readIntOrString(reader)
    case 't':
    case 'u':
      return readTime(reader, type)
    case 'f':
    case 'r':
      return parseEmbeddedJson(readTexts(reader)[0] ?? '')
    default:
      return readSchemaUnion(reader, type, message as MessageDescriptor, depth + 1)
  }
}

function readBytes(reader: ProtobufReader): Uint8Array {
  const end = reader.readDelimitedEnd()
  const bytes = reader.bytes.subarray(reader.offset, end)
  reader.offset = end
  return bytes
}

export function readText(reader: ProtobufReader): string {
  try {
    return decoder.decode(readBytes(reader))
  } catch (error) {
    throw error instanceof WireFormatError ? error : new WireFormatError('a string is not UTF-8')
  }
}

/** Reads a message whose first field is a string or a list of strings. */
function readTexts(reader: ProtobufReader): string[] {
  const texts: string[] = []
  forEachField(reader, reader.readDelimitedEnd(), (number, wire) => {
    if (number === 1 && wire === 2) texts.push(readText(reader))
    else reader.skip(wire)
  })
  return texts
}

/** Parses a field that upstream embeds as JSON text, such as FieldsV1 or RawExtension. */
function parseEmbeddedJson(json: string): Json {
  try {
    return parseJson(json || 'null') as Json
  } catch {
    throw new WireFormatError('what should be JSON is not')
  }
}

function readIntOrString(reader: ProtobufReader): number | string {
  let isText = false
  let number = 0
  let text = ''
  forEachField(reader, reader.readDelimitedEnd(), (field, wire) => {
    if (field === 1 && wire === 0) isText = reader.int64() === 1
    else if (field === 2 && wire === 0) number = reader.int64()
    else if (field === 3 && wire === 2) text = readText(reader)
    else reader.skip(wire)
  })
  return isText ? text : number
}

// An empty message is the zero time, which is omitted in JSON.
function readTime(reader: ProtobufReader, type: 't' | 'u'): string | undefined {
  let seconds: number | undefined
  let nanos: number | undefined
  forEachField(reader, reader.readDelimitedEnd(), (number, wire) => {
    if (number === 1 && wire === 0) seconds = reader.int64()
    else if (number === 2 && wire === 0) nanos = reader.int64()
    else reader.skip(wire)
  })
  if (seconds === undefined && nanos === undefined) return undefined
  const ms = (seconds ?? 0) * 1000 + (nanos ?? 0) / 1e6
  if (!(Math.abs(ms) <= dateMsMax)) throw new WireFormatError('a time lies outside the calendar')
  return type === 't' ? formatTime(ms) : formatMicroTime(ms)
}

/**
 * Reads a union in a CRD schema. It holds a schema, or else a boolean (B), a list of schemas (A) or a list of field
 * names (P).
 */
function readSchemaUnion(reader: ProtobufReader, type: string, message: MessageDescriptor, depth: number): Json {
  let schema: JsonObject | undefined
  let allows = false
  const list: Json[] = []
  forEachField(reader, reader.readDelimitedEnd(), (number, wire) => {
    if (type === 'B' && number === 1 && wire === 0) allows = reader.int64() !== 0
    else if (wire !== 2 || number > 2) reader.skip(wire)
    else if (number === (type === 'B' ? 2 : 1)) schema = readMessage(reader, message, reader.readDelimitedEnd(), depth)
    else list.push(type === 'P' ? readText(reader) : readMessage(reader, message, reader.readDelimitedEnd(), depth))
  })
  return schema ?? (type === 'B' ? allows : list)
}
