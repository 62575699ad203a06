// Pure code that all API objects share: metadata, selectors, quantities, patches, errors and tables.

export type * from './api-object.js'
export {
  apiVersionOf,
  carryOverMetadata,
  cloneJson,
  deepEqual,
  immutableMessage,
  isBeingDeleted,
  isMap,
  objectKey,
  replaceMembers,
  setOwn,
  validateAnnotations,
  validateMetadata,
  validateMetadataUpdate,
  validateNames,
  withSortedKeys
} from './compare-clone-and-validate-metadata.js'
export { findCondition, isConditionTrue, removeCondition, setCondition } from './conditions.js'
export { isCustomResource } from './custom-resource-detection.js'
export { applyDelta, deltaOf, excerptOf } from './delta.js'
export { findDuplicateFields, mayHaveDuplicates, strictErrorsInOrder } from './duplicate-json-keys.js'
export { sameMap, sameQuantities, sameQuantity, semanticEqual, withSpellingOf } from './equality.js'
export type { FieldError } from './field-errors.js'
export * as field from './field-errors.js'
export {
  exactField,
  type FieldSelector,
  matchesFields,
  parseFieldSelector
} from './field-selector.js'
export { age, humanDuration } from './format-duration.js'
export { formatConversionError } from './format-unstructured-decoding-error.js'
export { generateName, nameAlphabet, safeEncode } from './generate-name.js'
export { parseSchemas } from './generated-schemas.js'
export { goText, goType } from './go-format.js'
export { formatHistoryKind, historyNameOf } from './history-name.js'
export { narrowInt64 } from './int64.js'
export { checkJsonObject, parseJson } from './json-errors.js'
export { JsonMembers } from './json-member-index.js'
export { findAtPath, type JsonPath, type PathStep, parseJsonPath } from './json-path.js'
export { readJson, writeJson } from './json-with-big-integers.js'
export { everyMap, JsonWriter, type MapIndex, mapsOf } from './json-writer.js'
export { adaptLabelErrors, adaptLabelMessage } from './label-error-messages.js'
export {
  everything,
  formatLabelSelector,
  formatSelector,
  formatSelectorAsGo,
  type LabelOperator,
  type LabelRequirement,
  matchesLabels,
  nothing,
  parseLabelSelector,
  type Selector,
  selectorOf,
  selectorOfMap
} from './label-selector.js'
export {
  changesOf,
  checkManagedFieldsEntries,
  type FieldManager,
  isSameManager,
  keepTimesIfUnchanged,
  managerFromUserAgent,
  type ObjectSchemaRef,
  resolveRequestedEntries,
  sortEntries as sortedEntries,
  updateManagedFields,
  validateFieldManager,
  validateManagedFields,
  withoutLostFields,
  withoutManagedFields
} from './managed-fields.js'
export * from './name-validation.js'
export { evictionOf, isDrained } from './node-drain.js'
export { controllerOf, controllerReference, isControlledBy } from './owner-references.js'
export {
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  createTwoWayPatch,
  findOverwrittenChanges,
  type JsonObject,
  type PatchResult
} from './patch/index.js'
export * from './quantity.js'
export { ConfigReader } from './read-and-validate-config-fields.js'
export type { Schema, Schemas } from './schema.js'
export { schemaIndexer, visitMarked } from './schema-index.js'
export {
  type ApplyConflict,
  type ApplyResult,
  appliedFields,
  applyChangesToEntries,
  applyConfiguration,
  atomicPathsIn,
  checkApplySchema,
  mergeApplied,
  mergeBase,
  unchangedAppliedFields,
  withoutFields
} from './server-side-apply.js'
export { checkSizeLimits, nestingMax, valuesMax } from './size-limits.js'
export type { GroupKind, GroupResource, Status } from './status-errors.js'
export * as errors from './status-errors.js'
export { StatusError } from './status-errors.js'
export {
  difference,
  type FieldSet,
  hasPath,
  intersection,
  isEmptySet,
  pathTexts,
  union
} from './structured-merge/index.js'
export * from './table.js'
export { templatesEqual } from './template-equality.js'
export { checkZoneName, zoneOffsetMinutes } from './time-zone.js'
export { formatMicroTime, formatTime, parseTime } from './timestamp.js'
export {
  createValidators,
  type DecodeFailure,
  decodeErrorText,
  duplicateFieldText,
  type SchemaValidation,
  type SchemaValidator,
  strictErrorText,
  unknownFieldText
} from './validate-against-schema.js'
export { withoutNulls, withZeros } from './zero-values.js'
