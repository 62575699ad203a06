// Extracts the API objects from the documents of a manifest file, as kubectl does.

import { type ApiObject, isMap } from '../object/index.js'

/** Replaces each List document with its items. */
export const objectsIn = (documents: readonly unknown[]): unknown[] =>
  documents.flatMap(one => (isMap(one) && /List$/.test(String(one.kind)) && Array.isArray(one.items) ? one.items : [one]))

/** Whether the value has the `apiVersion`, `kind` and name that are needed to apply it. */
export const isManifest = (value: unknown): value is ApiObject =>
  isMap(value) && isMap(value.metadata) && [value.apiVersion, value.kind, value.metadata.name].every(one => typeof one === 'string' && one)
