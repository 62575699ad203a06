// The aspects of an object that the cluster's history keeps, and the causes that refer to their changes.

export { deletionOf, lastChangeOf, lastChangeOfNamed, stampOf, writeIdOf, writeOf } from './causes.js'
export { aspectValuesOf } from './values.js'
