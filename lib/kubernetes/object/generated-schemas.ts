// Parses the schemas that the build has generated, once for each buffer.

import type { Schema, Schemas } from './schema.js'

// The buffer is a safe key, because bundled resources never change.
const parsed = new WeakMap<Uint8Array, Schemas>()

export const parseSchemas = (bytes: Uint8Array): Schemas =>
  parsed.getOrInsertComputed(bytes, () => new Map(Object.entries<Schema>(JSON.parse(new TextDecoder().decode(bytes)))))
