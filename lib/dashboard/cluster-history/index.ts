// Stores what happened in a cluster, and returns its state at any moment.

export { Chronicle, type EventRecord } from './chronicle.js'
export { objectLine } from './object-line.js'
export { ObjectTeller, storedObject } from './stored-objects.js'
