// Encodes an object into the same bytes as upstream's generated marshallers. Fields are ordered by number and maps by
// key, and a field that is not a pointer in Go is written even if it is empty.
//
// The writer fills its buffer backwards, so the last field is written first and a length is written after its data.

import type { ProtobufWriter } from '../../../../runtime/protobuf/index.js'
import { parseTime } from '../../../object/index.js'
import type { FieldDescriptor, MessageDescriptor } from './messages.js'

type JsonObject = Readonly<Record<string, unknown>>

const emptyObject: JsonObject = Object.freeze({})

export function writeMessage(writer: ProtobufWriter, { fields }: MessageDescriptor, object: JsonObject): void {
  for (let index = fields.length - 1; index >= 0; index--) {
    const field = fields[index] as FieldDescriptor
    const value = field.name === '' ? object : object[field.name]
    if (value === undefined || value === null) {
      if (field.isAlwaysWritten) writeField(writer, field, undefined)
    } else if (field.cardinality === 'one') writeField(writer, field, value)
    else if (field.cardinality === 'list') {
      const list = value as readonly unknown[]
      for (let item = list.length - 1; item >= 0; item--) writeField(writer, field, list[item])
    } else writeMap(writer, field, value as JsonObject)
  }
}

function writeMap(writer: ProtobufWriter, field: FieldDescriptor, map: JsonObject): void {
  const keys = Object.keys(map).sort()
  for (let index = keys.length - 1; index >= 0; index--) {
    const key = keys[index] as string
    const lengthBefore = writer.length
    writeValue(writer, field, map[key])
    writeLengthAndTag(writer, 2, lengthBefore)
    writeText(writer, 1, key)
    writer.varint(writer.length - lengthBefore)
    writer.varint(field.tag)
  }
}

/** Writes a field with its tag. Undefined is written as the zero value. */
function writeField(writer: ProtobufWriter, field: FieldDescriptor, value: unknown): void {
  switch (field.type) {
    case 'i':
      writer.varint((value as number | undefined) ?? 0)
      break
    case 'b':
      writer.varint(value === true ? 1 : 0)
      break
    case 'd':
      writer.double((value as number | undefined) ?? 0)
      break
    default: {
      const lengthBefore = writer.length
      writeValue(writer, field, value)
      writer.varint(writer.length - lengthBefore)
    }
  }
  writer.varint(field.tag)
}

/** Writes the payload of a length-delimited field, without the length. */
function writeValue(writer: ProtobufWriter, { type, message }: FieldDescriptor, value: unknown): void {
  switch (type) {
    case 's':
      if (value !== undefined) writer.text(value as string)
      return
    case 'm':
      return writeMessage(writer, message as MessageDescriptor, (value as JsonObject | undefined) ?? emptyObject)
    case 'q':
      return writeText(writer, 1, String(value ?? 0))
    case 'x':
      return writeIntOrString(writer, value as number | string | undefined)
    case 't':
    case 'u':
      return writeTime(writer, value as string | undefined, type)
    case 'y':
      return writer.binary(atob((value as string | undefined) ?? ''))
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

function writeText(writer: ProtobufWriter, number: number, text: string): void {
  const lengthBefore = writer.length
  writer.text(text)
  writeLengthAndTag(writer, number, lengthBefore)
}

/** Completes a length-delimited field. `lengthBefore` is the writer's length before the payload was written. */
export function writeLengthAndTag(writer: ProtobufWriter, number: number, lengthBefore: number): void {
  writer.varint(writer.length - lengthBefore)
  writer.varint(number * 8 + 2)
}

function writeTexts(writer: ProtobufWriter, number: number, texts: readonly string[]): void {
  for (let index = texts.length - 1; index >= 0; index--) writeText(writer, number, texts[index] as string)
}

function writeInteger(writer: ProtobufWriter, number: number, value: number): void {
  writer.varint(value)
  writer.varint(number * 8)
}

function writeIntOrString(writer: ProtobufWriter, value: number | string = 0): void {
  const isText = typeof value === 'string'
  writeText(writer, 3, isText ? value : '')
  writeInteger(writer, 2, isText ? 0 : value)
  writeInteger(writer, 1, isText ? 1 : 0)
}

const zeroTimeMs = -62_135_596_800_000 // 0001-01-01T00:00:00Z

/** The zero time is an empty message. A Time has a precision of seconds, and a MicroTime of microseconds. */
function writeTime(writer: ProtobufWriter, text: string | undefined, type: 't' | 'u'): void {
  const ms = text === undefined ? undefined : parseTimeCached(text)
  if (ms === undefined || ms === zeroTimeMs) return
  const seconds = Math.floor(ms / 1000)
  writeInteger(writer, 2, type === 't' ? 0 : Math.round((ms - seconds * 1000) * 1000) * 1000)
  writeInteger(writer, 1, seconds)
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
    const lengthBefore = writer.length
    writeMessage(writer, message, item as JsonObject)
    writeLengthAndTag(writer, number, lengthBefore)
  }
  if (type === 'B') {
    if (typeof value === 'object') writeSchema(2, value)
    writeInteger(writer, 1, value === false || value === undefined ? 0 : 1)
  } else if (!Array.isArray(value)) writeSchema(1, value ?? emptyObject)
  else if (type === 'A') for (const item of value.toReversed()) writeSchema(2, item)
  else writeTexts(writer, 2, value as string[])
}
