// Reads and compiles a user's file.

export { compile } from './compile.js'
export { importCompiled } from './import-compiled.js'
