// Exports the code that JS module containers share with host program containers.

export { pathBelow, writeProjected } from './projected-folder.js'
