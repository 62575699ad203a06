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
  setOwn,
  type Validate,
  type Validation,
  writeJson
} from '../../../object/index.js'
import type { ObjectSchema } from './object-schema.js'

type Fields = Record<string, unknown>

const header: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata'])
const unknownMax = 100

/** `ofMetadata` is the standard decoder for object metadata. */
export function decodeBy(schema: ObjectSchema, ofMetadata: Validate, object: unknown): Validation {
  const unknown: string[] = []
  if (!isMap(object)) return { object, unknown }
  if (object.metadata !== undefined) {
    const decoded = ofMetadata(object.metadata)
    if (decoded.failure !== undefined) return { object, unknown, failure: decoded.failure }
    object.metadata = decoded.object
    unknown.push(...decoded.unknown.map(path => `metadata.${path}`))
  }
  const pruning = new Pruning(ofMetadata, unknown)
  pruning.fields(object, schema, false)
  return { object, unknown, ...(pruning.fault === undefined ? {} : { failure: pruning.fault }) }
}

class Pruning {
  fault: Validation['failure']
  readonly #ofMetadata: Validate
  readonly #unknown: string[]
  readonly #steps: (string | number)[] = []

  constructor(ofMetadata: Validate, unknown: string[]) {
    this.#ofMetadata = ofMetadata
    this.#unknown = unknown
  }

  /** `keeps` is true for the items of a list that preserves unknown fields. */
  fields(fields: Fields, schema: ObjectSchema, keeps: boolean): void {
    const isObject = this.#steps.length === 0 || schema.isEmbedded === true
    const keepsUnknown = keeps || schema.preserveUnknownFields === true
    const { properties, additionalProperties } = schema
    if (schema.isEmbedded === true) this.#header(fields)
    for (const name of Object.keys(fields)) {
      if (isObject && header.has(name)) continue
      const part = properties !== undefined && Object.hasOwn(properties, name) ? properties[name] : additionalProperties
      const value = fields[name]
      if (part === undefined) {
        if (keepsUnknown) continue
        if (this.#unknown.length < unknownMax) this.#unknown.push(this.#path(name))
        delete fields[name]
      } else if (value === null) {
        if (part.nullable !== true && part.default === undefined) delete fields[name]
      } else if (typeof value === 'object') this.#within(name, value, part, false)
    }
  }

  #within(step: string | number, value: unknown, schema: ObjectSchema | undefined, keeps: boolean): void {
    if (typeof value !== 'object' || value === null || (schema === undefined && keeps)) return
    this.#steps.push(step)
    if (Array.isArray(value)) {
      const keepsItems = keeps || schema?.preserveUnknownFields === true
      for (const [index, item] of value.entries()) this.#within(index, item, schema?.items, keepsItems)
    } else this.fields(value as Fields, schema ?? {}, keeps)
    this.#steps.pop()
  }

  /** Checks the apiVersion, kind and metadata of an embedded object. */
  #header(fields: Fields): void {
    for (const name of ['apiVersion', 'kind']) {
      if (fields[name] !== undefined && typeof fields[name] !== 'string') this.#refuse(name, fields[name], 'must be a string')
    }
    if (fields.metadata === undefined) return
    const decoded = this.#ofMetadata(fields.metadata)
    if (decoded.failure !== undefined) return this.#refuse('metadata', fields.metadata, decoded.failure.message)
    fields.metadata = decoded.object
    if (this.#unknown.length < unknownMax) this.#unknown.push(...decoded.unknown.map(name => `${this.#path('metadata')}.${name}`))
  }

  #refuse(name: string, value: unknown, why: string): void {
    if (this.fault !== undefined) return
    const path = this.#path(name)
    this.fault = { message: field.fieldErrorText(field.invalid(path, value, why)), path }
  }

  #path(name: string): string {
    return field.pathText([...this.#steps, name])
  }
}

/** The limit on the bytes that defaults may add to a client's object. It is more than the store accepts. */
const defaultsBytesMax = 3 << 20

/** Like `fillIn`, but for objects from clients. It throws before defaults can expand a list of empty maps to gigabytes. */
export function fillInSent(object: unknown, schema: ObjectSchema): void {
  let bytes = 0
  fillIn(object, schema, (given, name) => {
    bytes += name.length + writeJson(given).length
    if (bytes > defaultsBytesMax) throw errors.requestEntityTooLarge(`defaults add more than ${defaultsBytesMax} bytes`)
    return cloneJson(given)
  })
}

/** Applies the default of each field that is absent, or that is null but not nullable. */
export function fillIn(value: unknown, schema: ObjectSchema, copy: (given: unknown, name: string) => unknown = cloneJson): void {
  if (schema.hasDefaults !== true) return
  if (Array.isArray(value)) {
    const { items } = schema
    if (items === undefined) return
    for (const [index, item] of value.entries()) {
      if (item === null && items.nullable !== true && items.default !== undefined) value[index] = copy(items.default, '')
      fillIn(value[index], items, copy)
    }
    return
  }
  if (!isMap(value)) return
  const { properties = {}, additionalProperties } = schema
  for (const name in properties) {
    const part = properties[name] as ObjectSchema
    const isMissing = !Object.hasOwn(value, name) || (value[name] === null && part.nullable !== true)
    if (part.default !== undefined && isMissing) setOwn(value, name, copy(part.default, name))
    if (part.hasDefaults === true && Object.hasOwn(value, name)) fillIn(value[name], part, copy)
  }
  if (additionalProperties?.hasDefaults !== true) return
  for (const name of Object.keys(value)) if (!Object.hasOwn(properties, name)) fillIn(value[name], additionalProperties, copy)
}

/**
 * Converts an object to another version by setting its `apiVersion` and pruning the fields that the version does not
 * declare. The mode 'filled in' also applies defaults, and modifies the input.
 */
export function readBy(schema: ObjectSchema, apiVersion: string, given: ApiObject, how: 'as it is' | 'filled in'): ApiObject {
  // An object that is about to be stored is cloned, because the caller still uses it.
  const object = how === 'filled in' ? given : cloneJson(given)
  object.apiVersion = apiVersion
  new Pruning(known => ({ object: known, unknown: [] }), []).fields(object as unknown as Fields, schema, false)
  if (how === 'filled in') fillIn(object, schema)
  return object
}
