// Decodes upstream's protobuf messages into the JSON values that the rest of the server uses.
//
// Unknown fields are skipped, as protobuf requires. Malformed input throws an error.

import { longToNumber, type ProtobufReader } from '../../../../runtime/protobuf/wire.js'
import { formatMicroTime, formatTime, type Json, parseJson, setOwn } from '../../../object/index.js'
import type { FieldDescriptor, MessageDescriptor } from './messages.js'

type JsonObject = { [name: string]: Json }

const depthMax = 320 // A CRD schema may be nested 100 levels deep, and each level takes three levels in protobuf.
const dateMsMax = 8.64e15 // The largest time that a `Date` can represent.

/** Decodes a message, which starts with its length, into an object. */
export function readMessage(
  reader: ProtobufReader,
  { byNumber }: MessageDescriptor,
  depth = 0,
  target: JsonObject = {}
): JsonObject {
  if (depth > depthMax) throw new Error('it is nested too deeply')
  forEachField(reader, (number, wire) => {
    const field = byNumber[number]
    if (field === undefined) reader.skipType(wire)
    else if (wire !== (field.tag & 7)) throw new Error(`wire type ${wire} where ${field.tag & 7} was expected`)
    else readField(reader, field, depth, target)
  })
  return target
}

function readField(reader: ProtobufReader, field: FieldDescriptor, depth: number, target: JsonObject): void {
  const { name, cardinality } = field
  if (name === '') {
    readMessage(reader, field.message as MessageDescriptor, depth + 1, target)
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
  forEachField(reader, (number, wire) => {
    if (number === 1 && wire === 2) key = reader.stringVerify()
    else if (number === 2 && wire === 2) value = readValue(reader, field, depth + 1)
    else reader.skipType(wire)
  })
  setOwn(map, key, value ?? zeroOf(field.type))
}

const zeroOf = (type: string): Json => (type === 's' || type === 'y' ? '' : type === 'q' ? '0' : type === 'l' ? [] : {})

/** Calls `read` for each field of a message that starts with its length, with the reader limited to that message. */
export function forEachField(reader: ProtobufReader, read: (number: number, wire: number) => void): void {
  const outerEnd = reader.len
  const length = reader.uint32()
  if (length > outerEnd - reader.pos) throw new Error('it ends early')
  reader.len = reader.pos + length
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    read(tag >>> 3, tag & 7)
  }
  reader.len = outerEnd
}

function readValue(reader: ProtobufReader, { type, message }: FieldDescriptor, depth: number): Json | undefined {
  switch (type) {
    case 's':
      return reader.stringVerify()
    case 'i':
      return longToNumber(reader.int64())
    case 'b':
      return reader.bool()
    case 'd':
      return reader.double()
    case 'm':
      return readMessage(reader, message as MessageDescriptor, depth + 1)
    case 'y':
      return reader.bytes().toBase64()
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

/** Reads a message whose first field is a string or a list of strings. */
function readTexts(reader: ProtobufReader): string[] {
  const texts: string[] = []
  forEachField(reader, (number, wire) => {
    if (number === 1 && wire === 2) texts.push(reader.stringVerify())
    else reader.skipType(wire)
  })
  return texts
}

/** Parses a field that upstream embeds as JSON text, such as FieldsV1 or RawExtension. */
function parseEmbeddedJson(json: string): Json {
  try {
    return parseJson(json || 'null') as Json
  } catch {
    throw new Error('what should be JSON is not')
  }
}

function readIntOrString(reader: ProtobufReader): number | string {
  let isText = false
  let number = 0
  let text = ''
  forEachField(reader, (field, wire) => {
    if (field === 1 && wire === 0) isText = longToNumber(reader.int64()) === 1
    else if (field === 2 && wire === 0) number = longToNumber(reader.int64())
    else if (field === 3 && wire === 2) text = reader.stringVerify()
    else reader.skipType(wire)
  })
  return isText ? text : number
}

// An empty message is the zero time, which is omitted in JSON.
function readTime(reader: ProtobufReader, type: 't' | 'u'): string | undefined {
  let seconds: number | undefined
  let nanos: number | undefined
  forEachField(reader, (number, wire) => {
    if (number === 1 && wire === 0) seconds = longToNumber(reader.int64())
    else if (number === 2 && wire === 0) nanos = longToNumber(reader.int64())
    else reader.skipType(wire)
  })
  if (seconds === undefined && nanos === undefined) return undefined
  const ms = (seconds ?? 0) * 1000 + (nanos ?? 0) / 1e6
  if (!(Math.abs(ms) <= dateMsMax)) throw new Error('a time lies outside the calendar')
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
  forEachField(reader, (number, wire) => {
    if (type === 'B' && number === 1 && wire === 0) allows = reader.bool()
    else if (wire !== 2 || number > 2) reader.skipType(wire)
    else if (number === (type === 'B' ? 2 : 1)) schema = readMessage(reader, message, depth)
    else list.push(type === 'P' ? reader.stringVerify() : readMessage(reader, message, depth))
  })
  return schema ?? (type === 'B' ? allows : list)
}
