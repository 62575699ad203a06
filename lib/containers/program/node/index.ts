// program/node: what the port of JS modules shares with that of programs.

export { writeProjected } from './projected-folder.js'
