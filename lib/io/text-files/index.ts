// text-files: the port that reads the text files of a folder.

export { type TextFile, type TextFilesProtocol, textFileBytesMax, textFilesMax, textFilesPort } from './protocol.js'
