// Finds the atomic values of a configuration, which replace the live value as a whole.

import { isMap } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, type JsonObject, resolve } from './schema-lookup.js'

/** Returns paths such as `.spec.template.spec.containers[0].command`. */
export function atomicPaths(value: JsonObject, schema: Schema, schemas: Schemas): readonly string[] {
  const found: string[] = []
  const visit = (node: unknown, declared: Schema, path: string): void => {
    const resolved = resolve(declared, schemas)
    if (isMap(node)) {
      if (resolved.mapType === 'atomic') found.push(path)
      for (const [name, inner] of Object.entries(node))
        visit(inner, fieldSchema(resolved, name) ?? {}, `${path}.${name}`)
    } else if (Array.isArray(node)) {
      if (!isAssociative(resolved)) found.push(path)
      for (const [index, item] of node.entries()) visit(item, resolved.items ?? {}, `${path}[${index}]`)
    }
  }
  visit(value, schema, '')
  return found
}
