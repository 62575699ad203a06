// Schemas: those of all kinds that are served, with what checks objects against them: the generated ones, as the resources hold them, and
// those that kinds bring with them.
//
// The generated ones are read once for all who are handed the same bytes, as the apiservers of one thread are: what they are compiled to is
// shared, too.

import type { Kind } from '../../kinds/index.js'
import { createValidators, type Schema, type Schemas, type Validate } from '../../object/index.js'
import type { Catalogue, Change } from './catalogue.js'

export interface Decoder {
  /** The validator of a model; undefined if no schema of it is known. */
  get(model: string): Validate | undefined
  /** Whether there is such a kind. */
  isKind(apiVersion: string, kind: string): boolean
}

interface Compiled {
  readonly schemas: Schemas
  readonly validators: { get(model: string): Validate | undefined }
}

const known = new WeakMap<Uint8Array, Compiled>() // Resources are never changed.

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

  /** The generated schemas, as they are in the resources. */
  use(bytes: Uint8Array): void {
    this.#generated = read(bytes)
  }

  #compiled(name: string): Compiled {
    return this.#own.get(name) ?? this.#generated
  }

  /** What it refers to may be generated: metadata, for one. Nothing is compiled before it is needed. */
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
