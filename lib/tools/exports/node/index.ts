// Reads an export from files. It also has what a cluster's start needs of the pure part, so that one file is loaded on
// demand.

export { findOptionConflict, restoreExport } from '../index.js'
export { isExport, loadSchemas, readExport } from './reader.js'
