// Provides the schemas and validators of all served kinds. Built-in kinds use the generated schemas from the bundled
// resources, and custom kinds bring their own.
//
// The generated schemas are parsed and compiled once per buffer, so the apiservers in one thread share them.

import type { Kind } from '../../kinds/index.js'
import { createValidators, parseSchemas, type Schema, type Schemas, type SchemaValidator } from '../../object/index.js'
import type { Catalogue, CatalogueChange } from './catalogue.js'

export interface Decoder {
  /** Returns the validator of a model, or undefined if the model has no known schema. */
  get(model: string): SchemaValidator | undefined
  /** Returns whether the kind is served. */
  isKind(apiVersion: string, kind: string): boolean
}

interface CompiledSchemas {
  readonly schemas: Schemas
  readonly validators: { get(model: string): SchemaValidator | undefined }
}

// The buffer is a safe key, because bundled resources never change.
const compiledCache = new WeakMap<Uint8Array, CompiledSchemas>()

const loadGenerated = (bytes: Uint8Array): CompiledSchemas =>
  compiledCache.getOrInsertComputed(bytes, () => compile(parseSchemas(bytes)))

const objectMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta'

const compile = (schemas: Schemas): CompiledSchemas => ({ schemas, validators: createValidators(schemas) })

export class ServedSchemas {
  #generated = compile({ get: () => undefined })
  readonly #custom = new Map<string, CompiledSchemas>()
  readonly schemas: Schemas = { get: name => this.#compiled(name).schemas.get(name) }
  readonly decoders: Decoder

  constructor(catalogue: Catalogue) {
    this.decoders = {
      get: name => this.#compiled(name).validators.get(name),
      isKind: (apiVersion, kind) => catalogue.ofKind(apiVersion, kind) !== undefined
    }
    this.#handleCatalogueChange({ added: catalogue.all, removed: [] })
    catalogue.subscribe(change => this.#handleCatalogueChange(change))
  }

  /** Loads the generated schemas from the bytes of the bundled resource. */
  loadGenerated(bytes: Uint8Array): void {
    this.#generated = loadGenerated(bytes)
  }

  #compiled(name: string): CompiledSchemas {
    return this.#custom.get(name) ?? this.#generated
  }

  /**
   * Sets up a custom kind's schema, which is compiled on first use. It may refer to generated schemas, such as
   * ObjectMeta.
   */
  #compileCustom(kind: Kind, readSchema: () => Schema): CompiledSchemas {
    const { schemaName } = kind
    let schema: Schema | undefined
    const schemas: Schemas = {
      get: name => {
        if (name !== schemaName) return this.#generated.schemas.get(name)
        schema ??= readSchema()
        return schema
      }
    }
    if (kind.decoder === undefined) return compile(schemas)
    let validate: SchemaValidator | undefined
    const get = (name: string): SchemaValidator | undefined => {
      const validateMetadata = this.#generated.validators.get(objectMeta)
      if (name !== schemaName || validateMetadata === undefined) return undefined
      validate ??= kind.decoder?.(validateMetadata)
      return validate
    }
    return { schemas, validators: { get } }
  }

  #handleCatalogueChange({ added, removed }: CatalogueChange): void {
    for (const { kind } of removed) this.#custom.delete(kind.schemaName)
    for (const { kind } of added) {
      if (kind.schema !== undefined) this.#custom.set(kind.schemaName, this.#compileCustom(kind, kind.schema))
    }
  }
}
