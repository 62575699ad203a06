// Encodes an object into the same bytes as upstream's generated marshallers. Fields are ordered by number and maps by
// key, and a field that is not a pointer in Go is written even if it is empty.

import { type ProtobufWriter, toLong, toWellFormed } from '../../../../runtime/protobuf/wire.js'
import { parseTime } from '../../../object/index.js'
import type { FieldDescriptor, MessageDescriptor } from './messages.js'

type JsonObject = Readonly<Record<string, unknown>>

const emptyObject: JsonObject = Object.freeze({})

export function writeMessage(writer: ProtobufWriter, { fields }: MessageDescriptor, object: JsonObject): void {
  for (const field of fields) {
    const value = field.name === '' ? object : object[field.name]
    if (value === undefined || value === null) {
      if (field.isAlwaysWritten) writeField(writer, field, undefined)
    } else if (field.cardinality === 'one') writeField(writer, field, value)
    else if (field.cardinality === 'list') {
      for (const item of value as readonly unknown[]) writeField(writer, field, item)
    } else writeMap(writer, field, value as JsonObject)
  }
}

function writeMap(writer: ProtobufWriter, field: FieldDescriptor, map: JsonObject): void {
  for (const key of Object.keys(map).sort()) {
    writer.uint32(field.tag).fork()
    writeText(writer, 1, key)
    writer.uint32(delimitedTag(2))
    writeValue(writer, field, map[key])
    writer.ldelim()
  }
}

/** Writes a field with its tag. */
function writeField(writer: ProtobufWriter, field: FieldDescriptor, value: unknown): void {
  writer.uint32(field.tag)
  writeValue(writer, field, value)
}

/** Undefined is written as the zero value. */
function writeValue(writer: ProtobufWriter, field: FieldDescriptor, value: unknown): ProtobufWriter {
  switch (field.type) {
    case 's':
      return writer.string(toWellFormed((value as string | undefined) ?? ''))
    case 'i':
      return writer.int64(toLong((value as number | bigint | undefined) ?? 0))
    case 'b':
      return writer.bool(value === true)
    case 'd':
      return writer.double(Number(value ?? 0))
    case 'y':
      // The writer decodes a string as base64.
      return writer.bytes((value as string | undefined) ?? '')
    default:
      writeNested(writer.fork(), field, value)
      return writer.ldelim()
  }
}

/** Writes the fields of a value that is a message in protobuf. */
function writeNested(writer: ProtobufWriter, { type, message }: FieldDescriptor, value: unknown): void {
  switch (type) {
    case 'm':
      return writeMessage(writer, message as MessageDescriptor, (value as JsonObject | undefined) ?? emptyObject)
    case 'q':
      return writeText(writer, 1, String(value ?? 0))
    case 'x':
      return writeIntOrString(writer, value as number | string | undefined)
    case 't':
    case 'u':
      return writeTime(writer, value as string | undefined, type)
    case 'f':
    case 'r':
      if (value !== undefined && value !== null) writeText(writer, 1, JSON.stringify(value))
      return
    case 'l':
      return writeTexts(writer, 1, (value as readonly string[] | undefined) ?? [])
    default:
      return writeSchemaUnion(writer, type, message as MessageDescriptor, value)
  }
}

/** Returns the tag of a field that has a length. */
export const delimitedTag = (number: number): number => number * 8 + 2

export function writeText(writer: ProtobufWriter, number: number, text: string): void {
  writer.uint32(delimitedTag(number)).string(toWellFormed(text))
}

function writeTexts(writer: ProtobufWriter, number: number, texts: readonly string[]): void {
  for (const text of texts) writeText(writer, number, text)
}

function writeInteger(writer: ProtobufWriter, number: number, value: number): void {
  writer.uint32(number * 8).int64(toLong(value))
}

function writeIntOrString(writer: ProtobufWriter, value: number | string = 0): void {
  const isText = typeof value === 'string'
  writeInteger(writer, 1, isText ? 1 : 0)
  writeInteger(writer, 2, isText ? 0 : value)
  writeText(writer, 3, isText ? value : '')
}

const zeroTimeMs = -62_135_596_800_000 // 0001-01-01T00:00:00Z

/** The zero time is an empty message. A Time has a precision of seconds, and a MicroTime of microseconds. */
function writeTime(writer: ProtobufWriter, text: string | undefined, type: 't' | 'u'): void {
  const ms = text === undefined ? undefined : parseTimeCached(text)
  if (ms === undefined || ms === zeroTimeMs) return
  const seconds = Math.floor(ms / 1000)
  writeInteger(writer, 1, seconds)
  writeInteger(writer, 2, type === 't' ? 0 : Math.round((ms - seconds * 1000) * 1000) * 1000)
}

// Parsed times are cached, because the same few timestamps repeat within an object and across objects that changed
// together.
const cachedTimesMax = 256
const timeCache = new Map<string, number | undefined>()

function parseTimeCached(text: string): number | undefined {
  if (timeCache.has(text)) return timeCache.get(text)
  if (timeCache.size === cachedTimesMax) timeCache.clear()
  const ms = parseTime(text)
  timeCache.set(text, ms)
  return ms
}

/**
 * Writes a union in a CRD schema: a schema, or else a boolean (B), a list of schemas (A) or a list of field names (P).
 */
function writeSchemaUnion(writer: ProtobufWriter, type: string, message: MessageDescriptor, value: unknown): void {
  const writeSchema = (number: number, item: unknown): void => {
    writer.uint32(delimitedTag(number)).fork()
    writeMessage(writer, message, item as JsonObject)
    writer.ldelim()
  }
  if (type === 'B') {
    writeInteger(writer, 1, value === false || value === undefined ? 0 : 1)
    if (typeof value === 'object') writeSchema(2, value)
  } else if (!Array.isArray(value)) writeSchema(1, value ?? emptyObject)
  else if (type === 'A') for (const item of value) writeSchema(2, item)
  else writeTexts(writer, 2, value as string[])
}
