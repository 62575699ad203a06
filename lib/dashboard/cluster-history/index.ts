// Stores what happened in a cluster, and returns its state at any moment.

export { ClusterHistory, type EventRecord } from './chronicle.js'
export { formatObjectLine } from './object-line.js'
export { decodeStoreEvent, ObjectRecorder } from './stored-objects.js'
