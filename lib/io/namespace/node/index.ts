// Exports the functions that create a user namespace in which the current user is root, and that inspect the current namespace.

export { type IdMapping, idMapping, subordinateRange } from './id-mapping.js'
export { explainUnshareFailure } from './restrictions.js'
export { SocketSource } from './socket-source.js'
export { findTool, withSystemPath } from './system-tools.js'
export { runInUserNamespace, unshare } from './user-namespace.js'
