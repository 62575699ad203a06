// Looks up what a strategic merge patch needs to know about a field. An unknown field has the empty schema.

import type { Schema, Schemas } from '../schema.js'

export const resolveSchema = (schema: Schema, schemas: Schemas): Schema =>
  (schema.ref === undefined ? undefined : schemas.get(schema.ref)) ?? schema

/** `schema` must have been resolved. */
export const fieldSchema = (schema: Schema, name: string): Schema =>
  (schema.properties !== undefined && Object.hasOwn(schema.properties, name) ? schema.properties[name] : undefined) ??
  schema.additionalProperties ??
  {}

export const strategies = (schema: Schema): readonly string[] => schema.patchStrategy ?? []
