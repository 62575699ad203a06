// The files that belong to findings: the accept file, and what a failure leaves for debugging.

export { addToAcceptFile, readAcceptFile } from './accept-file.js'
export { writePrivateFile } from './private-file.js'
