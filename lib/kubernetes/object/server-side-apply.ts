// Server-side apply computes a new object from the live object, an applied configuration and the managedFields entries
// (merge/update.go of sigs.k8s.io/structured-merge-diff).
//
// The configuration is merged into the live object. Fields that the applier set earlier and that no manager owns any
// longer are removed. Changing a field that another manager owns is a conflict. The inputs are never modified.

import type { ApiObject, ManagedFieldsEntry } from './api-object.js'
import { deepEqual } from './compare-clone-and-validate-metadata.js'
import {
  changesOf,
  entryOf,
  type FieldChanges,
  type FieldManager,
  isSameManager,
  type ObjectSchemaRef,
  ownableFields,
  sortEntries,
  updateManagedFields,
  withoutLostFields,
  withoutManagedFields
} from './managed-fields.js'
import {
  atomicPaths,
  compare,
  difference,
  type FieldSet,
  validateConfiguration as faultOf,
  fieldsOf,
  intersection,
  isEmptySet,
  merge,
  prune,
  sortFieldSet,
  withoutSubtrees
} from './structured-merge/index.js'
import { withZeros } from './zero-values.js'

export interface ApplyResult {
  /** The merged object. It is not decoded yet, so it may contain nulls and values that are not in canonical form. */
  readonly object: Record<string, unknown>
  readonly entries: ManagedFieldsEntry[]
  /** The fields that the apply takes from other managers, which is allowed only if it is forced. */
  readonly conflicts: readonly ApplyConflict[]
}

export interface ApplyConflict {
  readonly entry: ManagedFieldsEntry
  readonly fields: FieldSet
}

type Configuration = Record<string, unknown>

/** Returns an error message if the configuration does not match its schema. */
export const checkApplySchema = (
  applied: Configuration,
  { schemaName, schemas }: ObjectSchemaRef
): string | undefined => faultOf(applied, { ref: schemaName }, schemas)

/** Returns the paths in the configuration whose values would replace the live value as a whole. */
export const atomicPathsIn = (applied: Configuration, { schemaName, schemas }: ObjectSchemaRef): readonly string[] =>
  atomicPaths(applied, { ref: schemaName }, schemas)

/** Returns the live object as Go writes it, which is what upstream merges a configuration into. */
export const mergeBase = (live: ApiObject, { schemaName, schemas }: ObjectSchemaRef): Configuration =>
  withZeros(schemas, schemaName, withoutManagedFields(live))

/** Merges the configuration into the live object, ignoring field ownership. */
export const mergeApplied = (
  live: Configuration,
  applied: Configuration,
  { schemaName, schemas }: ObjectSchemaRef
): Configuration => merge(live, applied, { ref: schemaName }, schemas)

/** Returns the fields that an applier owns after applying the configuration. */
export const appliedFields = (
  applied: Configuration,
  { schemaName, schemas }: ObjectSchemaRef,
  reset: FieldSet = {}
): FieldSet => withoutSubtrees(fieldsOf(applied, { ref: schemaName }, schemas), reset)

/**
 * Removes the fields in `dropped` from the object, except those in one of the `retained` sets. All sets must use the
 * same API version.
 */
export const withoutFields = (
  object: Configuration,
  dropped: FieldSet,
  retained: readonly FieldSet[],
  typed: ObjectSchemaRef
): Configuration => prune(object, dropped, [...retained, identity], { ref: typed.schemaName }, typed.schemas)

/**
 * Applies a configuration. If `live` is undefined, the configuration becomes the whole object. Entries of other API
 * versions use different field names and are left unchanged. A caller that can convert between versions must update
 * those entries itself, and pass the merged and pruned object as `pruned`.
 */
export function applyConfiguration(
  live: ApiObject | undefined,
  applied: Configuration,
  applier: FieldManager,
  typed: ObjectSchemaRef,
  pruned?: Configuration
): ApplyResult {
  const fields = appliedFields(applied, typed, applier.reset)
  const applierEntry = entryOf(applier, 'Apply', sortFieldSet(ownableFields(fields)))
  const applierEntries = isEmptySet(applierEntry.fieldsV1 ?? {}) ? [] : [applierEntry]
  if (live === undefined) return { object: applied, entries: applierEntries, conflicts: [] }

  const entries = entriesOf(live, applier, typed)
  const last = entries.find(entry => isSameManager(entry, applierEntry))
  const others = entries.filter(entry => entry !== last)
  const before = mergeBase(live, typed)
  const retained = [fields, ...others.map(entry => entry.fieldsV1 ?? {})]
  const object = pruned ?? withoutFields(mergeApplied(before, applied, typed), last?.fieldsV1 ?? {}, retained, typed)
  const changes = changesOf(before, object, typed, applier.reset, true)
  // An apply that changes nothing keeps the time of the applier's last change, if it has one.
  if (isEmptySet(changes.lost) && deepEqual(before, object)) {
    if (last?.time === undefined) delete applierEntry.time
    else applierEntry.time = last.time
  }
  const updated = applyChangesToEntries(others, applier.apiVersion, changes)
  return { object, entries: sortEntries([...applierEntries, ...updated.entries]), conflicts: updated.conflicts }
}

/**
 * Removes changed fields from the entries of one API version, and reports the conflicts. Entries of other versions are
 * unchanged.
 */
export function applyChangesToEntries(
  entries: readonly ManagedFieldsEntry[],
  apiVersion: string,
  { changed, lost }: FieldChanges
): Omit<ApplyResult, 'object'> {
  return {
    entries: entries.flatMap(entry => (entry.apiVersion === apiVersion ? withoutLostFields(entry, lost) : [entry])),
    conflicts: entries.flatMap(entry => {
      const conflicting = entry.apiVersion === apiVersion ? intersection(entry.fieldsV1 ?? {}, changed) : {}
      return isEmptySet(conflicting) ? [] : [{ entry, fields: conflicting }]
    })
  }
}

const identity: FieldSet = { 'f:metadata': { 'f:name': {} } }

/** If an object has no managed fields yet, all its fields belong to the manager `before-first-apply`. */
const entriesOf = (live: ApiObject, applier: FieldManager, typed: ObjectSchemaRef): ManagedFieldsEntry[] =>
  live.metadata.managedFields ??
  updateManagedFields(live, undefined, { ...applier, manager: 'before-first-apply' }, typed, [])

/** Returns the fields of an earlier configuration that still have the same values in the live object. */
export function unchangedAppliedFields(
  applied: Configuration,
  live: ApiObject,
  { schemaName, schemas }: ObjectSchemaRef
): FieldSet {
  const schema = { ref: schemaName }
  const { changed, removed } = compare(applied, withoutManagedFields(live), schema, schemas)
  return [changed, removed].reduce(difference, fieldsOf(applied, schema, schemas))
}
