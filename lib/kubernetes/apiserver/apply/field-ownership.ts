// Records in metadata.managedFields which manager wrote each field, on every write.
//
// As upstream, this happens before admission. So webhooks see the entries, and fields set by admission or allocation
// have no owner.

import type { Flow } from '../../../runtime/actor/index.js'
import type { SubresourceStrategy } from '../../kinds/index.js'
import {
  type ApiObject,
  errors,
  type FieldManager,
  type FieldSet,
  formatTime,
  type ManagedFieldsEntry,
  managerFromUserAgent,
  resolveRequestedEntries,
  StatusError,
  updateManagedFields,
  validateManagedFields,
  withoutManagedFields
} from '../../object/index.js'
import type { ExpectedType } from '../request/decoding.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { CrossVersionOwnership, hasOtherVersions, type Scheme } from './cross-version-ownership.js'

/** The type of the written object, which is that of the resource or of its subresource. */
type ObjectType = Pick<ExpectedType, 'apiVersion' | 'schemaName'>

const objectTypeOf = ({ resource }: ResourceCall): ObjectType => ({
  apiVersion: resource.apiVersion,
  schemaName: resource.kind.schemaName
})

/** Sets the managedFields of a new object. Its creator owns all fields. */
export function trackFieldsOnCreate(
  scheme: Scheme,
  call: ResourceCall,
  object: ApiObject,
  { apiVersion, schemaName } = objectTypeOf(call)
): void {
  const typed = { schemas: scheme.schemas, schemaName }
  const initial = entriesOf(call, object, []).filter(entry => entry.apiVersion === apiVersion)
  setEntries(object, updateManagedFields(object, undefined, managerOf(scheme, call, apiVersion), typed, initial))
}

/** Sets the managedFields of `object`, which is an update of `old`. */
export function* trackFieldsOnUpdate(
  scheme: Scheme,
  call: ResourceCall,
  object: ApiObject,
  old: ApiObject,
  { apiVersion, schemaName } = objectTypeOf(call)
): Flow<void> {
  const live = old.metadata.managedFields ?? []
  const initial = entriesOf(call, object, live)
  const manager = managerOf(scheme, call, apiVersion)
  let entries = updateManagedFields(object, old, manager, { schemas: scheme.schemas, schemaName }, initial)
  if (hasOtherVersions(entries, apiVersion)) {
    try {
      const versions = new CrossVersionOwnership(scheme, call.resource)
      entries = (yield* versions.updateEntries(
        entries,
        withoutManagedFields(old),
        withoutManagedFields(object),
        resetFields(call)
      )).entries
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      entries = live // As upstream, the update proceeds even if a conversion for its managedFields fails.
    }
  }
  setEntries(object, entries)
}

/** Returns the entries that a write starts from. A write to a subresource ignores the entries in the request. */
function entriesOf(
  { resource, target }: ResourceCall,
  { metadata }: ApiObject,
  live: ManagedFieldsEntry[]
): ManagedFieldsEntry[] {
  const initial = target.subresource === '' ? resolveRequestedEntries(metadata.managedFields, live) : live
  const fieldErrors = initial === live ? [] : validateManagedFields(initial, 'metadata.managedFields')
  if (fieldErrors.length > 0) throw errors.invalid(resource.groupKind, metadata.name ?? '', fieldErrors)
  return initial
}

export const managerOf = ({ ctx }: Scheme, call: ResourceCall, apiVersion: string): FieldManager => ({
  manager: call.query.get('fieldManager') || managerFromUserAgent(call.agent),
  apiVersion,
  time: formatTime(ctx.clusterMs),
  subresource: call.target.subresource,
  reset: resetFields(call)
})

const partOf = ({ resource, target: { subresource } }: ResourceCall): SubresourceStrategy | undefined =>
  subresource === '' ? undefined : resource.kind.subresources.find(({ name }) => name === subresource)?.part

const noFields: FieldSet = {}
const statusField: FieldSet = { 'f:status': {} }
const specField: FieldSet = { 'f:spec': {} }

/**
 * Returns the fields that the request cannot write, whose ownership it therefore leaves unchanged (GetResetFields of
 * upstream's strategies).
 */
export function resetFields(call: ResourceCall): FieldSet {
  const { kind } = call.resource
  if (call.target.subresource === 'status') return kind.statusResetFields ?? specField
  if (call.target.subresource === 'scale') return noFields
  const resets = partOf(call)?.resetFields ?? kind.resetFields
  if (resets !== undefined) return resets
  // In a custom resource without a status subresource, the status is an ordinary field.
  return kind.schema === undefined || kind.subresources.some(({ name }) => name === 'status') ? statusField : noFields
}

export function setEntries(object: ApiObject, entries: ManagedFieldsEntry[]): void {
  if (entries.length === 0) delete object.metadata.managedFields
  else object.metadata.managedFields = entries
}
