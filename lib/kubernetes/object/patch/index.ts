// Exports JSON patch, JSON merge patch and strategic merge patch. Server-side apply is implemented elsewhere.

export { applyJsonPatch } from './json-patch.js'
export { applyMergePatch } from './merge-patch.js'
export { findOverwrittenChanges } from './overwritten-changes.js'
export type { JsonObject, PatchResult } from './result.js'
export { applyStrategicMergePatch } from './strategic-merge-patch.js'
export { createTwoWayPatch } from './two-way-patch.js'
