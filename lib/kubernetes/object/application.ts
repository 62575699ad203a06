// Server-side apply computes a new object from the live object, an applied configuration and the managedFields entries
// (merge/update.go of sigs.k8s.io/structured-merge-diff).
//
// The configuration is merged into the live object. Fields that the applier set earlier and that no manager owns any
// longer are removed. Changing a field that another manager owns is a conflict. The inputs are never modified.

import type { ApiObject, ManagedFieldsEntry } from './api-object.js'
import {
  type Changes,
  changesOf,
  entryOf,
  type FieldManager,
  isSameManager,
  lessened,
  owned,
  sorted,
  type TypedBy,
  updateManagedFields,
  withoutEntries
} from './managed-fields.js'
import { deepEqual } from './meta.js'
import {
  atomicPaths,
  compare,
  difference,
  type FieldSet,
  conformityFault as faultOf,
  fieldsOf,
  intersection,
  isEmptySet,
  merge,
  ordered,
  prune,
  without
} from './structured-merge/index.js'
import { withZeros } from './zeros.js'

export interface Application {
  /** The merged object. It is not decoded yet, so it may contain nulls and values that are not in canonical form. */
  readonly object: Record<string, unknown>
  readonly entries: ManagedFieldsEntry[]
  /** The fields that the apply takes from other managers, which is allowed only if it is forced. */
  readonly conflicts: readonly Conflict[]
}

export interface Conflict {
  readonly entry: ManagedFieldsEntry
  readonly fields: FieldSet
}

type Configuration = Record<string, unknown>

/** Returns an error message if the configuration does not match its schema. */
export const conformityFault = (stated: Configuration, { schemaName, schemas }: TypedBy): string | undefined =>
  faultOf(stated, { ref: schemaName }, schemas)

/** Returns the paths in the configuration whose values would replace the live value as a whole. */
export const atomicsIn = (stated: Configuration, { schemaName, schemas }: TypedBy): readonly string[] =>
  atomicPaths(stated, { ref: schemaName }, schemas)

/** Returns the live object as Go writes it, which is what upstream merges a configuration into. */
export const mergeBase = (live: ApiObject, { schemaName, schemas }: TypedBy): Configuration =>
  withZeros(schemas, schemaName, withoutEntries(live))

/** Merges the configuration into the live object, ignoring field ownership. */
export const mergeStated = (live: Configuration, stated: Configuration, { schemaName, schemas }: TypedBy): Configuration =>
  merge(live, stated, { ref: schemaName }, schemas)

/** Returns the fields that an applier owns after applying the configuration. */
export const fieldsStated = (stated: Configuration, { schemaName, schemas }: TypedBy, reset: FieldSet = {}): FieldSet =>
  without(fieldsOf(stated, { ref: schemaName }, schemas), reset)

/** Removes the fields in `left` from the object, except those in one of the `kept` sets. All sets must use the same API version. */
export const withoutFields = (object: Configuration, left: FieldSet, kept: readonly FieldSet[], typed: TypedBy): Configuration =>
  prune(object, left, [...kept, identity], { ref: typed.schemaName }, typed.schemas)

/**
 * Applies a configuration. If `live` is undefined, the configuration becomes the whole object. Entries of other API
 * versions use different field names and are left unchanged. A caller that can convert between versions must update
 * those entries itself, and pass the merged and pruned object as `pruned`.
 */
export function applyConfiguration(
  live: ApiObject | undefined,
  stated: Configuration,
  applier: FieldManager,
  typed: TypedBy,
  pruned?: Configuration
): Application {
  const fields = fieldsStated(stated, typed, applier.reset)
  const mine = entryOf(applier, 'Apply', ordered(owned(fields)))
  const ours = isEmptySet(mine.fieldsV1 ?? {}) ? [] : [mine]
  if (live === undefined) return { object: stated, entries: ours, conflicts: [] }

  const entries = entriesOf(live, applier, typed)
  const last = entries.find(entry => isSameManager(entry, mine))
  const others = entries.filter(entry => entry !== last)
  const before = mergeBase(live, typed)
  const kept = [fields, ...others.map(entry => entry.fieldsV1 ?? {})]
  const object = pruned ?? withoutFields(mergeStated(before, stated, typed), last?.fieldsV1 ?? {}, kept, typed)
  const changes = changesOf(before, object, typed, applier.reset, true)
  // An apply that changes nothing keeps the time of the applier's last change, if it has one.
  if (isEmptySet(changes.gone) && deepEqual(before, object)) {
    if (last?.time === undefined) delete mine.time
    else mine.time = last.time
  }
  const settled = settle(others, applier.apiVersion, changes)
  return { object, entries: sorted([...ours, ...settled.entries]), conflicts: settled.conflicts }
}

/** Removes changed fields from the entries of one API version, and reports the conflicts. Entries of other versions are unchanged. */
export function settle(
  entries: readonly ManagedFieldsEntry[],
  apiVersion: string,
  { changed, gone }: Changes
): Omit<Application, 'object'> {
  return {
    entries: entries.flatMap(entry => (entry.apiVersion === apiVersion ? lessened(entry, gone) : [entry])),
    conflicts: entries.flatMap(entry => {
      const taken = entry.apiVersion === apiVersion ? intersection(entry.fieldsV1 ?? {}, changed) : {}
      return isEmptySet(taken) ? [] : [{ entry, fields: taken }]
    })
  }
}

const identity: FieldSet = { 'f:metadata': { 'f:name': {} } }

/** If an object has no managed fields yet, all its fields belong to the manager `before-first-apply`. */
const entriesOf = (live: ApiObject, applier: FieldManager, typed: TypedBy): ManagedFieldsEntry[] =>
  live.metadata.managedFields ?? updateManagedFields(live, undefined, { ...applier, manager: 'before-first-apply' }, typed, [])

/** Returns the fields of an earlier configuration that still have the same values in the live object. */
export function statedFields(stated: Configuration, live: ApiObject, { schemaName, schemas }: TypedBy): FieldSet {
  const schema = { ref: schemaName }
  const { changed, removed } = compare(stated, withoutEntries(live), schema, schemas)
  return [changed, removed].reduce(difference, fieldsOf(stated, schema, schemas))
}
