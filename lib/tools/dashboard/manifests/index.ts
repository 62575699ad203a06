// Applies, scales, restarts and deletes objects through the API.

export { type ActionResult, applyText, removeObject } from './apply.js'
export { performObjectAction } from './perform-object-action.js'
