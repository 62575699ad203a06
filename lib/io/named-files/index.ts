// named-files: the port that reads and writes files which the user has named.

export { type LogRotation, type NamedFilesProtocol, namedFileBytesMax, namedFilesPort } from './protocol.js'
