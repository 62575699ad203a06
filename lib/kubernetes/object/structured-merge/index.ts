// structured-merge: objects merged, compared and taken apart field by field, by their schema.

export { atomicPaths } from './atomics.js'
export { type Comparison, compare } from './compare.js'
export { conformityFault } from './conformity.js'
export {
  difference,
  emptySet,
  type FieldSet,
  hasPath,
  intersection,
  isEmptySet,
  ordered,
  pathTexts,
  readFieldSet,
  union,
  without
} from './field-set.js'
export { fieldsOf } from './fields.js'
export { merge } from './merge.js'
export { prune } from './prune.js'
