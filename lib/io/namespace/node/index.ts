// Exports the functions that create a user namespace in which the current user is root, and that inspect the current
// namespace.

export { SocketSource } from './cross-namespace-sockets.js'
export { explainUnshareFailure } from './explain-namespace-denial.js'
export { type IdMapping, idMapping, subordinateRange } from './id-mapping.js'
export { findTool, withSystemPath } from './system-tools.js'
export { runInUserNamespace, unshare } from './user-namespace.js'
