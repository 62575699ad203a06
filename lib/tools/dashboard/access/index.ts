// The access control and the security headers that the dashboard and a served playground share.

export { AccessControl } from './access-control.js'
export { type DashboardResponse, responseHeaders, textResponse } from './responses.js'
