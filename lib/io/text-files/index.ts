// text-files: the port that reads the text files of a folder.

export * from './protocol.js'
