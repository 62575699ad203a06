// Exports the code that JS module containers share with host program containers.

export { writeProjected } from './projected-folder.js'
