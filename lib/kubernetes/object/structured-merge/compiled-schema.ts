// Precomputes what a comparison needs from a schema: resolved references and the path step of each field.
//
// Every write is compared, and looking these up in the schema takes longer than comparing the field itself.

import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, isDeclared, resolve } from './schema-lookup.js'

export interface CompiledField {
  /** The field's step in a field set, in the form `f:name`. */
  readonly step: string
  readonly type: CompiledSchema
  readonly omitEmpty: boolean
  /** The value that Go writes if the field is unset, or undefined if Go omits it. */
  readonly zero: unknown
}

const anySchema: Schema = {}
const compiled = new WeakMap<Schema, CompiledSchema>() // Caching is safe, because schemas never change.

export function compiledSchema(declared: Schema, schemas: Schemas): CompiledSchema {
  const schema = resolve(declared, schemas)
  let type = compiled.get(schema)
  if (type === undefined) {
    type = new CompiledSchema(schema)
    compiled.set(schema, type)
  }
  return type
}

/** Fields and items are compiled on first use, because types can be recursive. */
export class CompiledSchema {
  readonly schema: Schema
  readonly isAtomicMap: boolean
  readonly isAssociative: boolean
  /** The names of the fields for which Go writes a zero value. */
  readonly zeros: readonly string[]
  /** Only declared fields are cached, because map keys come from users and are unbounded. */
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
    this.#item ??= compiledSchema(this.schema.items ?? anySchema, schemas)
    return this.#item
  }

  #compile(name: string, schemas: Schemas): CompiledField {
    const { schema } = this
    const declared = fieldSchema(schema, name) ?? anySchema
    const field: CompiledField = {
      step: `f:${name}`,
      type: compiledSchema(declared, schemas),
      omitEmpty: declared.omitEmpty === true,
      zero: this.zeros.includes(name) ? schema.zeros?.[name] : undefined
    }
    if (isDeclared(schema, name)) this.#fields.set(name, field)
    return field
  }
}
