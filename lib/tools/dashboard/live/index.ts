// The server side of a running cluster's dashboard: the event stream and actions.

export { ClusterRecorder } from './cluster-recorder.js'
export { bodyBytesMax, DashboardServer } from './dashboard-server.js'
export type { ApiEndpoint } from './pod-streams.js'
