// Application: what server-side apply makes of a live object, a configuration and the entries of managedFields.
//
// What the configuration states is merged in; what its applier stated before and nobody owns any more goes; a field that another manager
// owns and that would change is a conflict. Nothing given is changed. (merge/update.go of sigs.k8s.io/structured-merge-diff)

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
  /** Merged, not yet decoded: it may hold nulls and values that are not in canonical form. */
  readonly object: Record<string, unknown>
  readonly entries: ManagedFieldsEntry[]
  /** What it takes from others: allowed if forced. */
  readonly conflicts: readonly Conflict[]
}

export interface Conflict {
  readonly entry: ManagedFieldsEntry
  readonly fields: FieldSet
}

type Configuration = Record<string, unknown>

/** What is wrong with a configuration by its schema; undefined: nothing. */
export const conformityFault = (stated: Configuration, { schemaName, schemas }: TypedBy): string | undefined =>
  faultOf(stated, { ref: schemaName }, schemas)

/** What of it would replace the live object's as a whole. */
export const atomicsIn = (stated: Configuration, { schemaName, schemas }: TypedBy): readonly string[] =>
  atomicPaths(stated, { ref: schemaName }, schemas)

/** Returns the live object as Go writes it, which is what upstream merges a configuration into. */
export const mergeBase = (live: ApiObject, { schemaName, schemas }: TypedBy): Configuration =>
  withZeros(schemas, schemaName, withoutEntries(live))

/** The live object with what is stated, whoever owns it. */
export const mergeStated = (live: Configuration, stated: Configuration, { schemaName, schemas }: TypedBy): Configuration =>
  merge(live, stated, { ref: schemaName }, schemas)

/** What an applier comes to own by it. */
export const fieldsStated = (stated: Configuration, { schemaName, schemas }: TypedBy, reset: FieldSet = {}): FieldSet =>
  without(fieldsOf(stated, { ref: schemaName }, schemas), reset)

/** `object` without those of the fields `left` that are in none of the sets `kept`. All are of one version. */
export const withoutFields = (object: Configuration, left: FieldSet, kept: readonly FieldSet[], typed: TypedBy): Configuration =>
  prune(object, left, [...kept, identity], { ref: typed.schemaName }, typed.schemas)

/**
 * `live` undefined: the configuration is all there will be. Entries of other versions name other fields, and stay as they are. Whoever can
 * convert settles them, and gives the merged object as it is `pruned`.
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
  // An applier that changes nothing keeps the time of its last change, or has none.
  if (isEmptySet(changes.gone) && deepEqual(before, object)) {
    if (last?.time === undefined) delete mine.time
    else mine.time = last.time
  }
  const settled = settle(others, applier.apiVersion, changes)
  return { object, entries: sorted([...ours, ...settled.entries]), conflicts: settled.conflicts }
}

/** What the entries of one version lose by changes in that version. Others stay as they are. */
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

/** The fields of an earlier configuration that the live object still has as they were stated. */
export function statedFields(stated: Configuration, live: ApiObject, { schemaName, schemas }: TypedBy): FieldSet {
  const schema = { ref: schemaName }
  const { changed, removed } = compare(stated, withoutEntries(live), schema, schemas)
  return [changed, removed].reduce(difference, fieldsOf(stated, schema, schemas))
}
