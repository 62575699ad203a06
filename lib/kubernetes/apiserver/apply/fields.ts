// Records in metadata.managedFields which manager wrote each field, on every write.
//
// As upstream, this happens before admission. So webhooks see the entries, and fields set by admission or allocation
// have no owner.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Part } from '../../kinds/index.js'
import {
  type ApiObject,
  errors,
  type FieldManager,
  type FieldSet,
  formatTime,
  type ManagedFieldsEntry,
  managerOfAgent,
  StatusError,
  statedEntries,
  updateManagedFields,
  validateManagedFields,
  withoutEntries
} from '../../object/index.js'
import type { Call } from '../request/call.js'
import type { Expected } from '../request/decoding.js'
import { hasOtherVersions, type Scheme, Versions } from './versions.js'

/** The type of the written object, which is that of the resource or of its subresource. */
type Typed = Pick<Expected, 'apiVersion' | 'schemaName'>

const typedOf = ({ resource }: Call): Typed => ({ apiVersion: resource.apiVersion, schemaName: resource.kind.schemaName })

/** Sets the managedFields of a new object. Its creator owns all fields. */
export function attributeNew(scheme: Scheme, call: Call, object: ApiObject, { apiVersion, schemaName } = typedOf(call)): void {
  const typed = { schemas: scheme.schemas, schemaName }
  const stated = entriesOf(call, object, []).filter(entry => entry.apiVersion === apiVersion)
  setEntries(object, updateManagedFields(object, undefined, managerOf(scheme, call, apiVersion), typed, stated))
}

/** Sets the managedFields of `object`, which is an update of `old`. */
export function* attribute(
  scheme: Scheme,
  call: Call,
  object: ApiObject,
  old: ApiObject,
  { apiVersion, schemaName } = typedOf(call)
): Flow<void> {
  const live = old.metadata.managedFields ?? []
  const stated = entriesOf(call, object, live)
  const manager = managerOf(scheme, call, apiVersion)
  let entries = updateManagedFields(object, old, manager, { schemas: scheme.schemas, schemaName }, stated)
  if (hasOtherVersions(entries, apiVersion)) {
    try {
      const versions = new Versions(scheme, call.resource)
      entries = (yield* versions.settled(entries, withoutEntries(old), withoutEntries(object), resetFields(call))).entries
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      entries = live // As upstream, the update proceeds even if a conversion for its managedFields fails.
    }
  }
  setEntries(object, entries)
}

/** Returns the entries that a write starts from. A write to a subresource ignores the entries in the request. */
function entriesOf({ resource, target }: Call, { metadata }: ApiObject, live: ManagedFieldsEntry[]): ManagedFieldsEntry[] {
  const stated = target.subresource === '' ? statedEntries(metadata.managedFields, live) : live
  const faults = stated === live ? [] : validateManagedFields(stated, 'metadata.managedFields')
  if (faults.length > 0) throw errors.invalid(resource.groupKind, metadata.name ?? '', faults)
  return stated
}

export const managerOf = ({ ctx }: Scheme, call: Call, apiVersion: string): FieldManager => ({
  manager: call.query.get('fieldManager') || managerOfAgent(call.agent),
  apiVersion,
  time: formatTime(ctx.clusterMs),
  subresource: call.target.subresource,
  reset: resetFields(call)
})

const partOf = ({ resource, target: { subresource } }: Call): Part | undefined =>
  subresource === '' ? undefined : resource.kind.subresources.find(({ name }) => name === subresource)?.part

const nothing: FieldSet = {}
const status: FieldSet = { 'f:status': {} }
const spec: FieldSet = { 'f:spec': {} }

/**
 * Returns the fields that the request cannot write, whose ownership it therefore leaves unchanged (GetResetFields of
 * upstream's strategies).
 */
export function resetFields(call: Call): FieldSet {
  const { kind } = call.resource
  if (call.target.subresource === 'status') return kind.statusResets ?? spec
  if (call.target.subresource === 'scale') return nothing
  const resets = partOf(call)?.resets ?? kind.resets
  if (resets !== undefined) return resets
  // In a custom resource without a status subresource, the status is an ordinary field.
  return kind.schema === undefined || kind.subresources.some(({ name }) => name === 'status') ? status : nothing
}

export function setEntries(object: ApiObject, entries: ManagedFieldsEntry[]): void {
  if (entries.length === 0) delete object.metadata.managedFields
  else object.metadata.managedFields = entries
}
