// Reads an export from files.

export { isExport, loadSchemas, readExport } from './reader.js'
