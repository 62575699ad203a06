// Schemas: `resources/schemas.json`, the structural schemas of the named kinds, by model name.
//
// The file is read on the start-up path, so it holds nothing but what lib/kubernetes/object/schema.ts describes.

import type { KindNames } from '../../lib/kubernetes/names/index.js'
import type { Schema } from '../../lib/kubernetes/object/index.js'
import { closure, type Models } from '../../lib/kubernetes/openapi/index.js'
import { metaModels } from './served.js'

/** The models that the kinds are made of, with those of the machinery, reduced to their schemas. */
export function buildSchemas(models: Models, kinds: readonly KindNames[]): Record<string, Schema> {
  const schemas: Record<string, Schema> = {}
  for (const model of closure(models, rootsOf(models, kinds))) schemas[model.name] = model.schema
  // Only documents name the values of an enum. What a server refuses is decided by the rules of each kind.
  return JSON.parse(JSON.stringify(schemas, (key, value) => (key === 'enum' && Array.isArray(value) ? undefined : value)))
}

/** A version may lack a kind. Kinds that are only ever created (reviews, bindings) have no lists. */
export function rootsOf(models: Models, kinds: readonly KindNames[]): string[] {
  const lists = kinds.map(({ schemaName }) => `${schemaName}List`).filter(name => models.byName.has(name))
  return [...kinds.map(({ schemaName }) => schemaName).filter(name => models.byName.has(name)), ...lists, ...metaModels]
}
