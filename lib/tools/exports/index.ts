// Turns an export of a real cluster into the nodes and the stored objects of a new one (docs/reference/exports.md).
// This folder does no I/O; `node` reads the files.

export type { ClusterExport } from './cluster-export.js'
export { findOptionConflict } from './option-conflicts.js'
export { type ParsedExport, parseExport } from './parser.js'
export { restoreExport } from './restore/restore.js'
export { type SchemaLoader, toClusterExport } from './to-cluster-export.js'
export { isUsageTable } from './usage-table.js'
