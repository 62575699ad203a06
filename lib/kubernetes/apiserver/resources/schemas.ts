// Provides the schemas and validators of all served kinds. Built-in kinds use the generated schemas from the bundled
// resources, and custom kinds bring their own.
//
// The generated schemas are parsed and compiled once per buffer, so the apiservers in one thread share them.

import type { Kind } from '../../kinds/index.js'
import { createValidators, type Schema, type Schemas, type Validate } from '../../object/index.js'
import type { Catalogue, Change } from './catalogue.js'

export interface Decoder {
  /** Returns the validator of a model, or undefined if the model has no known schema. */
  get(model: string): Validate | undefined
  /** Returns whether the kind is served. */
  isKind(apiVersion: string, kind: string): boolean
}

interface Compiled {
  readonly schemas: Schemas
  readonly validators: { get(model: string): Validate | undefined }
}

const known = new WeakMap<Uint8Array, Compiled>() // The buffer is a safe key, because bundled resources never change.

function read(bytes: Uint8Array): Compiled {
  let compiled = known.get(bytes)
  if (compiled === undefined) {
    const models = new Map(Object.entries(JSON.parse(new TextDecoder().decode(bytes)) as Record<string, Schema>))
    compiled = compile({ get: name => models.get(name) })
    known.set(bytes, compiled)
  }
  return compiled
}

const objectMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta'

const compile = (schemas: Schemas): Compiled => ({ schemas, validators: createValidators(schemas) })

export class ServedSchemas {
  #generated = compile({ get: () => undefined })
  readonly #own = new Map<string, Compiled>()
  readonly schemas: Schemas = { get: name => this.#compiled(name).schemas.get(name) }
  readonly decoders: Decoder

  constructor(catalogue: Catalogue) {
    this.decoders = {
      get: name => this.#compiled(name).validators.get(name),
      isKind: (apiVersion, kind) => catalogue.ofKind(apiVersion, kind) !== undefined
    }
    this.#follow({ added: catalogue.all, removed: [] })
    catalogue.follow(change => this.#follow(change))
  }

  /** Loads the generated schemas from the bytes of the bundled resource. */
  use(bytes: Uint8Array): void {
    this.#generated = read(bytes)
  }

  #compiled(name: string): Compiled {
    return this.#own.get(name) ?? this.#generated
  }

  /** Sets up a custom kind's schema, which is compiled on first use. It may refer to generated schemas, such as ObjectMeta. */
  #ownOf(kind: Kind, read: () => Schema): Compiled {
    const { schemaName } = kind
    let schema: Schema | undefined
    const schemas: Schemas = {
      get: name => {
        if (name !== schemaName) return this.#generated.schemas.get(name)
        schema ??= read()
        return schema
      }
    }
    if (kind.decoder === undefined) return compile(schemas)
    let validate: Validate | undefined
    const get = (name: string): Validate | undefined => {
      const ofMetadata = this.#generated.validators.get(objectMeta)
      if (name !== schemaName || ofMetadata === undefined) return undefined
      validate ??= kind.decoder?.(ofMetadata)
      return validate
    }
    return { schemas, validators: { get } }
  }

  #follow({ added, removed }: Change): void {
    for (const { kind } of removed) this.#own.delete(kind.schemaName)
    for (const { kind } of added) {
      if (kind.schema !== undefined) this.#own.set(kind.schemaName, this.#ownOf(kind, kind.schema))
    }
  }
}
