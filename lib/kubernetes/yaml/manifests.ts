// Extracts the API objects from the documents of a manifest file, as kubectl does.

import { type ApiObject, isMap } from '../object/index.js'

/** Replaces each List document with its items. */
export const flattenManifestLists = (documents: readonly unknown[]): unknown[] =>
  documents.flatMap(document =>
    isMap(document) && /List$/.test(String(document.kind)) && Array.isArray(document.items) ? document.items : [document]
  )

/** Whether the value has the `apiVersion`, `kind` and name that are needed to apply it. */
export const isManifest = (value: unknown): value is ApiObject =>
  isMap(value) &&
  isMap(value.metadata) &&
  [value.apiVersion, value.kind, value.metadata.name].every(field => typeof field === 'string' && field)
