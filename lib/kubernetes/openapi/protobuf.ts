// Encodes an OpenAPI document as protobuf, which is the format that kubectl requests first.
//
// The document is converted to the messages that `protobuf-field-mappings.ts` describes, and the codec serializes them.

import { ProtobufCodec, type WireField, type WireType } from '../../runtime/protobuf/index.js'
import { writeJson } from '../object/index.js'
import {
  type MessageMapping,
  type MessageMappings,
  openApiV2,
  openApiV3,
  type ProtoField,
  type ProtoFieldType
} from './protobuf-field-mappings.js'

type Values = Record<string, unknown>

const scalars: ReadonlySet<string> = new Set(['string', 'bool', 'int64', 'double'])

export class OpenApiEncoder {
  readonly #mappings: MessageMappings
  readonly #codec: ProtobufCodec

  constructor(version: 2 | 3) {
    this.#mappings = version === 2 ? openApiV2 : openApiV3
    const messages: Record<string, WireField[]> = { any: [[2, 'yaml', 'string', 0]] }
    for (const [name, mapping] of Object.entries(this.#mappings)) messages[name] = fieldsOf(mapping, messages)
    this.#codec = new ProtobufCodec({ messages }, { isKey: () => false })
  }

  encode(document: object): Uint8Array {
    return this.#codec.encode('Document', this.#message('Document', document))
  }

  #message(type: string, value: unknown): Values {
    if (type === 'any') return { yaml: `${writeJson(value)}\n` } // JSON is valid YAML.
    const mapping = this.#mappings[type]
    if (mapping === undefined) throw new Error(`openapi: there is no message ${type}`)
    if ('oneOf' in mapping) {
      const field = mapping.oneOf.find(([, , test]) => test(value))
      return field === undefined ? {} : { [field[0]]: this.#value(field[1], value) }
    }
    const values: Values = {}
    const extensions: Values[] = []
    const named: Values[] = []
    for (const [key, inner] of Object.entries(value as object)) {
      if (key.startsWith('x-') && mapping.extensions !== undefined)
        extensions.push({ name: key, value: this.#message('any', inner) })
      else if ('named' in mapping) named.push({ name: key, value: this.#message(mapping.named[1], inner) })
      else {
        const field = mapping.keys[key]
        if (field === undefined) throw new Error(`openapi: ${type} has no field for ${key}`)
        values[key] = this.#value(field[1], inner)
      }
    }
    if (extensions.length > 0) values.extensions = extensions
    if (named.length > 0) values.named = named
    return values
  }

  #value(type: string, value: unknown): unknown {
    if (type.startsWith('[]')) return [value].flat().map(item => this.#value(type.slice(2), item))
    // A schema's minimum or maximum may be a bigint, which must be converted to a number.
    return type === 'double' ? Number(value) : scalars.has(type) ? value : this.#message(type, value)
  }
}

function fieldsOf(mapping: MessageMapping, messages: Record<string, WireField[]>): WireField[] {
  // The fields of a oneof are named by their numbers, and are written even if they are zero.
  if ('oneOf' in mapping) return mapping.oneOf.map(([number, type]) => fieldOf(String(number), number, type, 'one of'))
  const fields =
    'keys' in mapping ? Object.entries(mapping.keys).map(([key, [number, type]]) => fieldOf(key, number, type)) : []
  const addPairs = (name: string, [number, type]: ProtoField): void => {
    messages[`Named ${type}`] = [fieldOf('name', 1, 'string'), fieldOf('value', 2, type)]
    fields.push(fieldOf(name, number, `[]Named ${type}`))
  }
  if ('named' in mapping) addPairs('named', mapping.named)
  if (mapping.extensions !== undefined) addPairs('extensions', [mapping.extensions, 'any'])
  return fields
}

function fieldOf(name: string, number: number, type: ProtoFieldType, single: 0 | 'one of' = 0): WireField {
  const isList = type.startsWith('[]')
  const item = isList ? type.slice(2) : type
  const cardinality = isList ? 1 : single
  return scalars.has(item)
    ? [number, name, item as WireType, cardinality]
    : [number, name, 'message', cardinality, item]
}
