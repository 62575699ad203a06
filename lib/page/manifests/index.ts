// manifests: objects applied from text, scaled, restarted and deleted through the API.

export { type Answer, applyText, removeObject } from './apply.js'
export { changeObjects } from './change.js'
