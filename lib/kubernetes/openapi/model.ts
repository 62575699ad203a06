// Model: an API type under its OpenAPI name, with everything the documents say of it.

import type { KindNames } from '../names/index.js'
import type { Schema } from '../object/index.js'

/** A kind as documents name it. One that is only the body of a subresource has no plural. */
export type DocumentedKind = Pick<KindNames, 'group' | 'version' | 'kind' | 'plural' | 'schemaName'>

export type Json = { readonly [key: string]: unknown }

export interface Model {
  readonly name: string
  readonly description: string
  readonly schema: Schema
  /** Descriptions of properties; a property that is absent here has none of its own. */
  readonly descriptions: Readonly<Record<string, string>>
  /** What upstream's OpenAPI states as defaults. Most are the zero values of fields that are always written. */
  readonly zeros: Readonly<Record<string, unknown>>
  /** How version 3 states it, if somebody else has written that: its own properties are taken from there. */
  readonly document?: Json
}

export interface Models {
  /** The Kubernetes version, such as `1.34`. */
  readonly version: string
  readonly byName: ReadonlyMap<string, Model>
  readonly nameOfClass: ReadonlyMap<string, string>
}

/** The models reached from those named, themselves included, in alphabetical order. */
export function closure(models: Models, roots: Iterable<string>): Model[] {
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
