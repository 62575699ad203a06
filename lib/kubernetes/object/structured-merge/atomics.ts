// Finds the atomic values of a configuration, which replace the live value as a whole.

import { isMap } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, type JsonObject, resolve } from './typed.js'

/** Returns paths such as `.spec.template.spec.containers[0].command`. */
export function atomicPaths(value: JsonObject, schema: Schema, schemas: Schemas): readonly string[] {
  const found: string[] = []
  const visit = (part: unknown, given: Schema, path: string): void => {
    const own = resolve(given, schemas)
    if (isMap(part)) {
      if (own.mapType === 'atomic') found.push(path)
      for (const [name, inner] of Object.entries(part)) visit(inner, fieldSchema(own, name) ?? {}, `${path}.${name}`)
    } else if (Array.isArray(part)) {
      if (!isAssociative(own)) found.push(path)
      for (const [index, item] of part.entries()) visit(item, own.items ?? {}, `${path}[${index}]`)
    }
  }
  visit(value, schema, '')
  return found
}
