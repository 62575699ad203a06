// Exports the code that the module port shares with the program port.

export { writeProjected } from './projected-folder.js'
