// Updates metadata.managedFields on every write, to record which manager set which fields
// (k8s.io/apimachinery/pkg/util/managedfields).
//
// An update makes its manager the owner of the fields that it changed. An apply makes its manager an owner of the
// fields in the configuration, and takes fields from other managers only if it is forced (`server-side-apply.ts`). The
// fields that identify an object have no owner.

import type { ApiObject, ManagedFieldsEntry, ObjectMeta } from './api-object.js'
import { deepEqual, setOwn } from './compare-clone-and-validate-metadata.js'
import { semanticEqual } from './equality.js'
import { addError, at, child, type FieldError, invalid, tooLong } from './field-errors.js'
import { byteLength } from './name-validation.js'
import type { Schemas } from './schema.js'
import {
  type Comparison,
  compare,
  difference,
  emptySet,
  type FieldSet,
  isEmptySet,
  readFieldSet,
  sortFieldSet,
  union
} from './structured-merge/index.js'
import { withZeros } from './zero-values.js'

export interface FieldManager {
  readonly manager: string
  readonly apiVersion: string
  readonly subresource?: string
  readonly time: string // A timestamp in RFC 3339 format.
  /**
   * The fields, including their children, that this kind of request cannot write. The request does not affect their
   * ownership.
   */
  readonly reset?: FieldSet
}

export interface ObjectSchemaRef {
  readonly schemas: Schemas
  readonly schemaName: string
}

/** Beyond this number of Update entries, the oldest are merged into the manager `ancient-changes`, as in upstream. */
const updateManagersMax = 10
const managerBytesMax = 128
const subresourceBytesMax = 256

/**
 * Returns the managedFields after `manager` has updated the object, or created it if `old` is undefined. `entries` are
 * the current entries. An existing object without entries stays untracked, because a client removed them on purpose.
 */
export function updateManagedFields(
  object: ApiObject,
  old: ApiObject | undefined,
  manager: FieldManager,
  typed: ObjectSchemaRef,
  entries: ManagedFieldsEntry[] = old?.metadata.managedFields ?? []
): ManagedFieldsEntry[] {
  if (entries.length === 0) return old === undefined ? firstEntries(object, manager, typed) : entries
  const { changed, lost } = changesOf(
    old ?? {},
    withZeros(typed.schemas, typed.schemaName, object, false),
    typed,
    manager.reset
  )
  if (isEmptySet(lost)) return entries
  const gained = ownableFields(changed)
  const withoutLost = (entry: ManagedFieldsEntry) =>
    entry.apiVersion === manager.apiVersion ? withoutLostFields(entry, lost) : [entry]
  if (isEmptySet(gained)) return entries.flatMap(withoutLost)
  const newEntry = entryOf(manager, 'Update', gained)
  const ownEntry = entries.find(entry => isSameManager(entry, newEntry))
  // Fields that the manager gains are not removed first, so a manager that rewrites the same fields keeps the identical
  // set object.
  if (ownEntry !== undefined)
    newEntry.fieldsV1 = sortFieldSet(union(difference(ownEntry.fieldsV1 ?? emptySet, difference(lost, gained)), gained))
  return sortEntries(capUpdateEntries([...entries.filter(entry => entry !== ownEntry).flatMap(withoutLost), newEntry]))
}

export interface FieldChanges {
  /** The fields that were added or set to another value. */
  readonly changed: FieldSet
  /** The changed and the removed fields, all of which their previous owners lose. */
  readonly lost: FieldSet
}

/**
 * Compares two states of an object in the same API version, ignoring managedFields and the fields in `reset`.
 * Server-side apply sets `isLiteral`.
 */
export function changesOf(
  before: object,
  after: object,
  typed: ObjectSchemaRef,
  reset = emptySet,
  isLiteral = false
): FieldChanges {
  const { changed, removed } = compareObjects(before, after, typed, skippedWith(reset).onUpdate, isLiteral)
  return { changed, lost: union(changed, removed) }
}

const compareObjects = (
  before: object,
  after: object,
  { schemas, schemaName }: ObjectSchemaRef,
  skipped: FieldSet,
  isLiteral = false
): Comparison =>
  compare(
    before as Record<string, unknown>,
    after as Record<string, unknown>,
    schemas.get(schemaName) ?? {},
    schemas,
    skipped,
    isLiteral
  )

/** Returns the entries of a new object, whose creator owns all its fields. */
function firstEntries(object: ApiObject, manager: FieldManager, typed: ObjectSchemaRef): ManagedFieldsEntry[] {
  // A field that Go always writes is compared with its zero value, so the creator owns it only where it differs from
  // that value.
  const gained = ownableFields(
    compareObjects({}, object, typed, skippedWith(manager.reset ?? emptySet).onCreate).changed
  )
  return isEmptySet(gained) ? [] : [entryOf(manager, 'Update', gained)]
}

/** The fields that are excluded from comparison. */
interface SkippedFields {
  readonly onUpdate: FieldSet
  readonly onCreate: FieldSet
}

/** This cache is keyed by the set of reset fields, which is a constant for each kind. */
const skipped = new WeakMap<FieldSet, SkippedFields>()

function skippedWith(reset: FieldSet): SkippedFields {
  return skipped.getOrInsertComputed(reset, () => ({
    onUpdate: union(reset, { 'f:metadata': { 'f:managedFields': {} } }),
    onCreate: union(reset, identity)
  }))
}

/** Returns the entry without the given fields, or an empty list if no fields remain. */
export function withoutLostFields(entry: ManagedFieldsEntry, lost: FieldSet): ManagedFieldsEntry[] {
  const fieldsV1 = difference(entry.fieldsV1 ?? emptySet, lost)
  return isEmptySet(fieldsV1) ? [] : [fieldsV1 === entry.fieldsV1 ? entry : { ...entry, fieldsV1 }]
}

/** `fieldsV1` must already be in the order of `sortFieldSet`. */
export function entryOf(manager: FieldManager, operation: 'Apply' | 'Update', fieldsV1: FieldSet): ManagedFieldsEntry {
  const { apiVersion, time, subresource } = manager
  const entry: ManagedFieldsEntry = {
    manager: manager.manager,
    operation,
    apiVersion,
    time,
    fieldsType: 'FieldsV1',
    fieldsV1
  }
  if (subresource !== undefined && subresource !== '') entry.subresource = subresource
  return entry
}

/** An Apply entry belongs to the same manager regardless of its API version. */
export const isSameManager = (a: ManagedFieldsEntry, b: ManagedFieldsEntry): boolean =>
  a.manager === b.manager &&
  a.operation === b.operation &&
  (a.subresource ?? '') === (b.subresource ?? '') &&
  (a.operation === 'Apply' || a.apiVersion === b.apiVersion)

/** Returns the object without managedFields, which have no owner themselves. */
export function withoutManagedFields(object: ApiObject): Record<string, unknown> {
  if (object.metadata.managedFields === undefined) return object as unknown as Record<string, unknown>
  const metadata: Record<string, unknown> = {}
  for (const name in object.metadata)
    if (name !== 'managedFields') setOwn(metadata, name, object.metadata[name as keyof ObjectMeta])
  return { ...object, metadata }
}

// The metadata fields that identify the object or that only the server writes.
const unownedMetadata: FieldSet = Object.fromEntries(
  [
    'name',
    'namespace',
    'creationTimestamp',
    'selfLink',
    'uid',
    'clusterName',
    'generation',
    'managedFields',
    'resourceVersion'
  ].map(name => [`f:${name}`, {}])
)
const identity: FieldSet = { 'f:apiVersion': {}, 'f:kind': {}, 'f:metadata': unownedMetadata }
const unowned = union(identity, { 'f:metadata': {} })

/** Returns the subset of the fields that can have an owner. */
export const ownableFields = (fields: FieldSet): FieldSet => difference(fields, unowned)

/** Sorts entries by operation, time and manager name, as upstream does. */
export const sortEntries = (entries: ManagedFieldsEntry[]): ManagedFieldsEntry[] =>
  entries.length < 2 ? entries : entries.sort(byRank)

const byRank = (a: ManagedFieldsEntry, b: ManagedFieldsEntry): number =>
  byText(a.operation ?? 'Update', b.operation ?? 'Update') ||
  byText(a.time, b.time) ||
  byText(a.manager, b.manager) ||
  byText(a.apiVersion, b.apiVersion) ||
  byText(a.subresource, b.subresource)

const byText = (a = '', b = ''): number => (a === b ? 0 : a < b ? -1 : 1)

/** Merges the oldest Update entries beyond the limit into one entry per API version. */
function capUpdateEntries(entries: ManagedFieldsEntry[]): ManagedFieldsEntry[] {
  if (entries.length <= updateManagersMax) return entries
  const updates = entries.filter(entry => entry.operation === 'Update')
  let excess = updates.length - updateManagersMax
  if (excess <= 0) return entries
  const merged = new Set<ManagedFieldsEntry>()
  const ancient = new Map<string, ManagedFieldsEntry>()
  for (const entry of sortEntries(updates)) {
    if (excess <= 0) break
    const { apiVersion = '', time = '', fieldsV1 = {} } = entry
    const first = ancient.get(apiVersion)
    ancient.set(
      apiVersion,
      first === undefined
        ? entry
        : entryOf(
            { manager: 'ancient-changes', apiVersion, time },
            'Update',
            sortFieldSet(union(first.fieldsV1 ?? {}, fieldsV1))
          )
    )
    merged.add(entry)
    if (first !== undefined) excess--
  }
  return [...ancient.values(), ...entries.filter(entry => !merged.has(entry))]
}

/**
 * Returns the entries to use when a client's update includes managedFields. The requested entries replace the live
 * ones, and `[]` or `[{}]` clears them. If any requested entry is invalid, the live entries are kept.
 */
export function resolveRequestedEntries(
  requested: ManagedFieldsEntry[] | undefined,
  live: ManagedFieldsEntry[]
): ManagedFieldsEntry[] {
  if (requested === undefined || deepEqual(requested, live)) return live
  if (
    requested.length === 0 ||
    (requested.length === 1 && Object.values(requested[0] as object).every(value => value === ''))
  )
    return []
  if (checkManagedFieldsEntries(requested) !== undefined) return live
  const byManager = new Map<string, ManagedFieldsEntry>() // The last entry of each manager wins.
  for (const entry of requested)
    byManager.set(managerKeyOf(entry), { ...entry, fieldsV1: sortFieldSet(readFieldSet(entry.fieldsV1 ?? {}) ?? {}) })
  return sortEntries([...byManager.values()].filter(entry => !isEmptySet(entry.fieldsV1 ?? {})))
}

const managerKeyOf = ({ manager = '', operation, apiVersion, subresource = '' }: ManagedFieldsEntry): string =>
  JSON.stringify([manager, operation, subresource, operation === 'Apply' ? '' : apiVersion])

/** Returns upstream's error message if entries from a client cannot be decoded. */
export function checkManagedFieldsEntries(entries: readonly ManagedFieldsEntry[]): string | undefined {
  for (const [index, { operation, apiVersion, fieldsType, fieldsV1 }] of entries.entries()) {
    if (operation !== 'Apply' && operation !== 'Update') return 'operation must be `Apply` or `Update`'
    if (!apiVersion) return 'apiVersion must not be empty'
    if (!fieldsType) return `missing fieldsType in managed fields entry ${index}`
    if (fieldsType !== 'FieldsV1')
      return `invalid fieldsType ${JSON.stringify(fieldsType)} in managed fields entry ${index}`
    if (readFieldSet(fieldsV1 ?? {}) === undefined) return `error decoding set of managed fields entry ${index}`
  }
  return undefined
}

/**
 * Restores the old entries if only their times differ, which makes the write a no-op. This happens when admission or
 * defaulting reverts the client's change.
 */
export function keepTimesIfUnchanged(object: ApiObject, old: ApiObject): void {
  const { managedFields: entries } = object.metadata
  const { managedFields: before } = old.metadata
  if (entries === undefined || before === undefined || entries.length !== before.length) return
  if (entries.every((entry, index) => entry.time === before[index]?.time) || !isSameExceptManagedFields(object, old))
    return
  // As in upstream, the write does count as a change if the new time reorders the entries.
  const isSame = (entry: ManagedFieldsEntry, index: number): boolean =>
    deepEqual({ ...entry, time: '' }, { ...before[index], time: '' })
  if (entries.every(isSame)) object.metadata.managedFields = before
}

/** Metadata is compared last, because it is the slowest to compare and most writes change something else. */
function isSameExceptManagedFields(object: ApiObject, old: ApiObject): boolean {
  for (const name of Object.keys(object) as (keyof ApiObject)[]) {
    if (name !== 'metadata' && !semanticEqual(object[name], old[name])) return false
  }
  return semanticEqual(withoutManagedFields(object), withoutManagedFields(old))
}

export function validateManagedFields(entries: readonly ManagedFieldsEntry[], path: string): FieldError[] {
  const errors: FieldError[] = []
  for (const [index, { manager = '', subresource = '' }] of entries.entries()) {
    validateFieldManager(manager, child(at(path, index), 'manager'), errors)
    if (byteLength(subresource) <= subresourceBytesMax) continue
    addError(errors, () => tooLong(child(at(path, index), 'subresource'), subresourceBytesMax))
  }
  return errors
}

const plainAgent = /^[ -.0-~]{1,128}$/ // This fast path matches nearly all manager names.
/** Matches the characters that Go's unicode.IsPrint rejects. */
const unprintable = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu

/** Appends any errors to `errors` and returns that list. */
export function validateFieldManager(manager: string, path: string, errors: FieldError[] = []): FieldError[] {
  if (plainAgent.test(manager)) return errors
  if (byteLength(manager) > managerBytesMax) addError(errors, () => tooLong(path, managerBytesMax))
  for (const { 0: character, index } of manager.matchAll(unprintable)) {
    const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
    addError(errors, () =>
      invalid(path, manager, `invalid character U+${code} (at position ${byteLength(manager.slice(0, index))})`)
    )
  }
  return errors
}

/** Derives the default field manager from a User-Agent: the printable characters before the first slash. */
export function managerFromUserAgent(agent: string): string {
  if (plainAgent.test(agent)) return agent
  let name = ''
  for (const character of (agent.split('/')[0] as string).replaceAll(unprintable, '')) {
    if (byteLength(name + character) > managerBytesMax) break
    name += character
  }
  return name === '' ? 'unknown' : name
}
