// Exports JSON patch, JSON merge patch and strategic merge patch. Server-side apply is implemented elsewhere.

export { applyJsonPatch } from './json-patch.js'
export { applyMergePatch } from './merge-patch.js'
export type { PatchResult } from './result.js'
export { applyStrategicMergePatch } from './strategic-merge-patch.js'
