// Prepares a parsed custom resource for validation. It prunes unknown fields and meaningless nulls, and decodes the
// metadata as for any other object.
//
// This follows upstream (apiextensions-apiserver, pkg/apiserver/schema/pruning and objectmeta). The object is modified
// in place. Types are checked later, by validation.

import {
  type ApiObject,
  cloneJson,
  errors,
  field,
  isMap,
  type SchemaValidation,
  type SchemaValidator,
  setOwn,
  writeJson
} from '../../../object/index.js'
import type { ObjectSchema } from './compile-crd-schema.js'

type Fields = Record<string, unknown>

const metaFieldNames: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata'])
const reportedUnknownFieldsMax = 100

/** `metadataDecoder` is the standard decoder for object metadata. */
export function decodeCustomObject(
  schema: ObjectSchema,
  metadataDecoder: SchemaValidator,
  object: unknown
): SchemaValidation {
  const unknown: string[] = []
  if (!isMap(object)) return { object, unknown }
  if (object.metadata !== undefined) {
    const decoded = metadataDecoder(object.metadata)
    if (decoded.failure !== undefined) return { object, unknown, failure: decoded.failure }
    object.metadata = decoded.object
    unknown.push(...decoded.unknown.map(path => `metadata.${path}`))
  }
  const pruner = new Pruner(metadataDecoder, unknown)
  pruner.pruneFields(object, schema, false)
  return { object, unknown, ...(pruner.failure === undefined ? {} : { failure: pruner.failure }) }
}

class Pruner {
  failure: SchemaValidation['failure']
  readonly #metadataDecoder: SchemaValidator
  readonly #unknown: string[]
  readonly #pathSegments: (string | number)[] = []

  constructor(metadataDecoder: SchemaValidator, unknown: string[]) {
    this.#metadataDecoder = metadataDecoder
    this.#unknown = unknown
  }

  /** `inheritsPreserveUnknown` is true for the items of a list that preserves unknown fields. */
  pruneFields(fields: Fields, schema: ObjectSchema, inheritsPreserveUnknown: boolean): void {
    const isObject = this.#pathSegments.length === 0 || schema.isEmbedded === true
    const keepsUnknown = inheritsPreserveUnknown || schema.preserveUnknownFields === true
    const { properties, additionalProperties } = schema
    if (schema.isEmbedded === true) this.#checkEmbeddedMeta(fields)
    for (const name of Object.keys(fields)) {
      if (isObject && metaFieldNames.has(name)) continue
      const fieldSchema =
        properties !== undefined && Object.hasOwn(properties, name) ? properties[name] : additionalProperties
      const value = fields[name]
      if (fieldSchema === undefined) {
        if (keepsUnknown) continue
        if (this.#unknown.length < reportedUnknownFieldsMax) this.#unknown.push(this.#path(name))
        delete fields[name]
      } else if (value === null) {
        if (fieldSchema.nullable !== true && fieldSchema.default === undefined) delete fields[name]
      } else if (typeof value === 'object') this.#pruneChild(name, value, fieldSchema, false)
    }
  }

  #pruneChild(
    step: string | number,
    value: unknown,
    schema: ObjectSchema | undefined,
    inheritsPreserveUnknown: boolean
  ): void {
    if (typeof value !== 'object' || value === null || (schema === undefined && inheritsPreserveUnknown)) return
    this.#pathSegments.push(step)
    if (Array.isArray(value)) {
      const keepsItems = inheritsPreserveUnknown || schema?.preserveUnknownFields === true
      for (const [index, item] of value.entries()) this.#pruneChild(index, item, schema?.items, keepsItems)
    } else this.pruneFields(value as Fields, schema ?? {}, inheritsPreserveUnknown)
    this.#pathSegments.pop()
  }

  /** Checks the apiVersion, kind and metadata of an embedded object. */
  #checkEmbeddedMeta(fields: Fields): void {
    for (const name of ['apiVersion', 'kind']) {
      if (fields[name] !== undefined && typeof fields[name] !== 'string')
        this.#reject(name, fields[name], 'must be a string')
    }
    if (fields.metadata === undefined) return
    const decoded = this.#metadataDecoder(fields.metadata)
    if (decoded.failure !== undefined) return this.#reject('metadata', fields.metadata, decoded.failure.message)
    fields.metadata = decoded.object
    if (this.#unknown.length < reportedUnknownFieldsMax)
      this.#unknown.push(...decoded.unknown.map(name => `${this.#path('metadata')}.${name}`))
  }

  #reject(name: string, value: unknown, detail: string): void {
    if (this.failure !== undefined) return
    const path = this.#path(name)
    this.failure = { message: field.fieldErrorText(field.invalid(path, value, detail)), path }
  }

  #path(name: string): string {
    return field.pathText([...this.#pathSegments, name])
  }
}

/** The limit on the bytes that defaults may add to a client's object. It is more than the store accepts. */
const defaultsBytesMax = 3 << 20

/**
 * Like `applyDefaults`, but for objects from clients. It throws before defaults can expand a list of empty maps to
 * gigabytes.
 */
export function applyDefaultsWithLimit(object: unknown, schema: ObjectSchema): void {
  let bytes = 0
  applyDefaults(object, schema, (defaultValue, name) => {
    bytes += name.length + writeJson(defaultValue).length
    if (bytes > defaultsBytesMax) throw errors.requestEntityTooLarge(`defaults add more than ${defaultsBytesMax} bytes`)
    return cloneJson(defaultValue)
  })
}

/** Applies the default of each field that is absent, or that is null but not nullable. */
export function applyDefaults(
  value: unknown,
  schema: ObjectSchema,
  copy: (defaultValue: unknown, name: string) => unknown = cloneJson
): void {
  if (schema.hasDefaults !== true) return
  if (Array.isArray(value)) {
    const { items } = schema
    if (items === undefined) return
    for (const [index, item] of value.entries()) {
      if (item === null && items.nullable !== true && items.default !== undefined)
        value[index] = copy(items.default, '')
      applyDefaults(value[index], items, copy)
    }
    return
  }
  if (!isMap(value)) return
  const { properties = {}, additionalProperties } = schema
  for (const name in properties) {
    const fieldSchema = properties[name] as ObjectSchema
    const isMissing = !Object.hasOwn(value, name) || (value[name] === null && fieldSchema.nullable !== true)
    if (fieldSchema.default !== undefined && isMissing) setOwn(value, name, copy(fieldSchema.default, name))
    if (fieldSchema.hasDefaults === true && Object.hasOwn(value, name)) applyDefaults(value[name], fieldSchema, copy)
  }
  if (additionalProperties?.hasDefaults !== true) return
  for (const name of Object.keys(value))
    if (!Object.hasOwn(properties, name)) applyDefaults(value[name], additionalProperties, copy)
}

/**
 * Converts an object to another version by setting its `apiVersion` and pruning the fields that the version does not
 * declare. The mode 'filled in' also applies defaults, and modifies the input.
 */
export function convertToVersion(
  schema: ObjectSchema,
  apiVersion: string,
  input: ApiObject,
  mode: 'as it is' | 'filled in'
): ApiObject {
  // An object that is about to be stored is cloned, because the caller still uses it.
  const object = mode === 'filled in' ? input : cloneJson(input)
  object.apiVersion = apiVersion
  new Pruner(metadata => ({ object: metadata, unknown: [] }), []).pruneFields(
    object as unknown as Fields,
    schema,
    false
  )
  if (mode === 'filled in') applyDefaults(object, schema)
  return object
}
