// chronicle: what happened in a cluster, and how everything was at any moment of it.

export { Chronicle, type EventRecord } from './chronicle.js'
export { objectLine } from './object-line.js'
export { ObjectTeller, storedObject } from './stored-objects.js'
