// A model is an API type under its OpenAPI name, with its schema, descriptions and defaults.

import type { KindNames } from '../names/index.js'
import type { Schema } from '../object/index.js'

/** The names of a kind in OpenAPI documents. `plural` is empty for a kind that is only the body of a subresource. */
export type DocumentedKind = Pick<KindNames, 'group' | 'version' | 'kind' | 'plural' | 'schemaName'>

export type Json = { readonly [key: string]: unknown }

export interface Model {
  readonly name: string
  readonly description: string
  readonly schema: Schema
  /** The descriptions of the properties that have one. */
  readonly descriptions: Readonly<Record<string, string>>
  /** The defaults in upstream's OpenAPI. Most are the zero values of fields that are always written. */
  readonly zeros: Readonly<Record<string, unknown>>
  /** An external OpenAPI v3 schema, such as a CRD's. If it is set, the kind's own properties come from it. */
  readonly document?: Json
}

export interface Models {
  /** The Kubernetes version, such as `1.34`. */
  readonly version: string
  readonly byName: ReadonlyMap<string, Model>
  readonly nameOfClass: ReadonlyMap<string, string>
}

/** Returns the named models and all models that they refer to, sorted by name. */
export function reachableModels(models: Models, roots: Iterable<string>): Model[] {
  const found = new Map<string, Model>()
  const visit = (name: string): void => {
    if (found.has(name)) return
    const model = models.byName.get(name)
    if (!model) throw new Error(`models: there is no ${name}`)
    found.set(name, model)
    for (const reference of references(model.schema)) visit(reference)
  }
  for (const root of roots) visit(root)
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

function* references(schema: Schema): Generator<string> {
  if (schema.ref !== undefined) yield schema.ref
  for (const property of Object.values(schema.properties ?? {})) yield* references(property)
  if (schema.additionalProperties) yield* references(schema.additionalProperties)
  if (schema.items) yield* references(schema.items)
}
