// CompiledSchema: what a comparison asks of a schema, worked out once: references are resolved, and each field has its step.
//
// Every write is compared. To look these up in the schema for each field took longer than to compare it.

import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, isDeclared, resolve } from './typed.js'

export interface CompiledField {
  /** `f:name` */
  readonly step: string
  readonly type: CompiledSchema
  readonly omitEmpty: boolean
  /** What Go writes if nobody sets it; undefined: it leaves it out. */
  readonly zero: unknown
}

const anything: Schema = {}
const compiled = new WeakMap<Schema, CompiledSchema>() // Schemas never change.

export function compiledSchema(given: Schema, schemas: Schemas): CompiledSchema {
  const schema = resolve(given, schemas)
  let type = compiled.get(schema)
  if (type === undefined) {
    type = new CompiledSchema(schema)
    compiled.set(schema, type)
  }
  return type
}

/** Its parts are compiled when they are first asked for, since types may contain themselves. */
export class CompiledSchema {
  readonly schema: Schema
  readonly isAtomicMap: boolean
  readonly isAssociative: boolean
  /** Names of the fields that have a zero. */
  readonly zeros: readonly string[]
  /** Declared ones only: the keys of a map are the user's, and have no bound. */
  readonly #fields = new Map<string, CompiledField>()
  #item: CompiledSchema | undefined

  constructor(schema: Schema) {
    this.schema = schema
    this.isAtomicMap = schema.mapType === 'atomic'
    this.isAssociative = isAssociative(schema)
    this.zeros = Object.keys(schema.zeros ?? {})
  }

  field(name: string, schemas: Schemas): CompiledField {
    return this.#fields.get(name) ?? this.#compile(name, schemas)
  }

  item(schemas: Schemas): CompiledSchema {
    this.#item ??= compiledSchema(this.schema.items ?? anything, schemas)
    return this.#item
  }

  #compile(name: string, schemas: Schemas): CompiledField {
    const { schema } = this
    const given = fieldSchema(schema, name) ?? anything
    const field: CompiledField = {
      step: `f:${name}`,
      type: compiledSchema(given, schemas),
      omitEmpty: given.omitEmpty === true,
      zero: this.zeros.includes(name) ? schema.zeros?.[name] : undefined
    }
    if (isDeclared(schema, name)) this.#fields.set(name, field)
    return field
  }
}
