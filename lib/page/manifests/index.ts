// manifests: objects written as text: applied, and deleted, through the API.

export { type Answer, applyText, removeObject } from './apply.js'
