// The server side of a running cluster's dashboard: access control, the event stream and actions.

export { bodyBytesMax, DashboardServer } from './page-server.js'
export type { ApiEndpoint } from './pod-streams.js'
export { ClusterRecorder } from './witness.js'
