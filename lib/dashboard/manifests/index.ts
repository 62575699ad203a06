// Applies, scales, restarts and deletes objects through the API.

export { type Answer, applyText, removeObject } from './apply.js'
export { changeObjects } from './change.js'
