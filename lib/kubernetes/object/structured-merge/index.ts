// Merges, compares and prunes objects field by field according to their schema, like sigs.k8s.io/structured-merge-diff.

export { type Comparison, compare } from './compare.js'
export {
  difference,
  emptySet,
  type FieldSet,
  hasPath,
  intersection,
  isEmptySet,
  pathTexts,
  readFieldSet,
  sortFieldSet,
  union,
  withoutSubtrees
} from './field-set.js'
export { atomicPaths } from './find-values-replaced-whole.js'
export { merge } from './merge.js'
export { prune } from './prune.js'
export { fieldsOf } from './to-field-set.js'
export { validateConfiguration } from './validate-configuration.js'
