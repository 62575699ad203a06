// Pure code that all API objects share: metadata, selectors, quantities, patches, errors and tables.

export type * from './api-object.js'
export {
  type Application,
  applyConfiguration,
  atomicsIn,
  type Conflict,
  conformityFault,
  fieldsStated,
  mergeBase,
  mergeStated,
  settle,
  statedFields,
  withoutFields
} from './application.js'
export { findCondition, isConditionTrue, removeCondition, setCondition } from './conditions.js'
export { Fields } from './configuration.js'
export { conversionText } from './conversion-text.js'
export { isCustom } from './custom.js'
export { deltaOf, excerptOf, withDelta } from './delta.js'
export { evictionOf, isDrained } from './drain.js'
export { age, humanDuration } from './duration.js'
export { sameMap, sameQuantities, sameQuantity, semanticEqual, withSpellingOf } from './equality.js'
export { readJson, writeJson } from './exact-json.js'
export type { FieldError } from './field.js'
export * as field from './field.js'
export { everyField, exactField, type FieldSelector, matchesFields, parseFieldSelector } from './fields.js'
export { generateName, nameAlphabet, safeEncode } from './generate-name.js'
export { goText, goType } from './go-text.js'
export { jsonFault, parseJson } from './json-fault.js'
export { type JsonPath, parseJsonPath } from './json-path.js'
export { everyMap, JsonWriter, type MapIndex, mapsOf } from './json-writer.js'
export { labelWording, withLabelWording } from './label-wording.js'
export {
  everything,
  formatLabelSelector,
  formatSelector,
  type LabelOperator,
  type LabelRequirement,
  matchesLabels,
  nothing,
  parseLabelSelector,
  type Selector,
  selectorInGo,
  selectorOf,
  selectorOfMap
} from './labels.js'
export {
  changesOf,
  entriesFault,
  type FieldManager,
  isSameManager,
  keepTimes,
  lessened,
  managerOfAgent,
  sorted as sortedEntries,
  statedEntries,
  type TypedBy,
  updateManagedFields,
  validateFieldManager,
  validateManagedFields,
  withoutEntries
} from './managed-fields.js'
export { Members } from './members.js'
export {
  apiVersionOf,
  carryOverMetadata,
  cloneJson,
  deepEqual,
  immutableFault,
  isBeingDeleted,
  isMap,
  objectKey,
  replaceMembers,
  setOwn,
  shallowCopy,
  validateAnnotations,
  validateMetadata,
  validateMetadataUpdate,
  validateNames,
  withSortedNames
} from './meta.js'
export * from './names.js'
export { controllerOf, controllerReference, isControlledBy, isTied } from './owner-references.js'
export { applyJsonPatch, applyMergePatch, applyStrategicMergePatch, type PatchResult } from './patch/index.js'
export * from './quantity.js'
export type { Schema, Schemas } from './schema.js'
export { schemaIndexer, visitMarked } from './schema-index.js'
export { nestingMax, sizeFault, valuesMax } from './size.js'
export type { GroupKind, GroupResource, Status } from './status.js'
export * as errors from './status.js'
export { StatusError } from './status.js'
export { difference, type FieldSet, hasPath, intersection, isEmptySet, pathTexts } from './structured-merge/index.js'
export * from './table.js'
export { templatesEqual } from './template-equality.js'
export { zoneNameFault, zoneOffsetMinutes } from './time-zone.js'
export { formatMicroTime, formatTime, parseTime } from './timestamp.js'
export { faultsInOrder, findDuplicateFields, mayHaveDuplicates } from './validate-duplicates.js'
export {
  createValidators,
  decodeErrorText,
  duplicateFieldText,
  type Failure,
  strictErrorText,
  unknownFieldText,
  type Validate,
  type Validation
} from './validate-schema.js'
export { wholeNumber } from './whole-number.js'
export { withoutNulls, withZeros } from './zeros.js'
