// Applies, edits, scales, restarts and deletes objects through the API.

export { selectWorkingServer } from './api-servers.js'
export { type ActionResult, applyText, formatKindAndName, type ObjectRef, readObjects, removeObject } from './apply.js'
export { findOverwrittenFields, formatForEditing, planEdit } from './edit.js'
export { performObjectAction, restartPatch } from './perform-object-action.js'
export { locateObject, readObject } from './read-object.js'
