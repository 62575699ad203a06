// Generates `resources/schemas.json`, which holds the structural schemas of the built-in kinds, by model name.
//
// The file is read at startup, so it contains only the fields that `lib/kubernetes/object/schema.ts` describes.

import type { KindNames } from '../../lib/kubernetes/names/index.js'
import type { Schema } from '../../lib/kubernetes/object/index.js'
import { type Models, reachableModels } from '../../lib/kubernetes/openapi/index.js'
import { metaModels } from './served-kinds.js'

/** Returns the schemas of all models that the kinds use, and of the API machinery's models. */
export function buildSchemas(models: Models, kinds: readonly KindNames[]): Record<string, Schema> {
  const schemas: Record<string, Schema> = {}
  for (const model of reachableModels(models, rootsOf(models, kinds))) schemas[model.name] = model.schema
  return schemas
}

/**
 * Returns the models of the kinds and their lists, where they exist. A version may lack a kind, and create-only kinds
 * such as reviews and bindings have no list.
 */
export function rootsOf(models: Models, kinds: readonly KindNames[]): string[] {
  const lists = kinds.map(({ schemaName }) => `${schemaName}List`).filter(name => models.byName.has(name))
  return [...kinds.map(({ schemaName }) => schemaName).filter(name => models.byName.has(name)), ...lists, ...metaModels]
}
