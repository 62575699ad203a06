// namespace: user namespaces in which this user is root: making one, and what a process knows of its own.

export { type IdMapping, idMapping, subordinateRange } from './id-mapping.js'
export { restrictionText } from './restrictions.js'
export { SocketSource } from './socket-source.js'
export { findTool, withSystemPath } from './tools.js'
export { runInUserNamespace, unshare } from './user-namespace.js'
