// Stores what happened in a cluster, and returns its state at any moment.

export { withoutRepeatedFaults } from './actions.js'
export { ClusterHistory, type EventRecord } from './cluster-history.js'
export { type ClockAdvance, ClusterTime } from './cluster-time.js'
export { decodeStoreEvent, ObjectRecorder } from './decode-store-events.js'
export { formatObjectLine } from './format-object-for-trace.js'
export { tierOf } from './recorded-causes.js'
export { RevisionTimes } from './revision-times.js'
