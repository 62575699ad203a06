// The server side of a running cluster's dashboard: access control, the event stream and actions.

export { bodyBytesMax, PageServer } from './page-server.js'
export type { ApiPlace } from './pod-streams.js'
export { Witness } from './witness.js'
