// Repairs an object's metadata before and after mutating admission, with a warning instead of a rejection (apiserver,
// endpoints/handlers: dedupOwnerReferences, and the admission of managed fields).

import { type ApiObject, entriesFault, type ManagedFieldsEntry } from '../../object/index.js'
import { setEntries } from '../apply/fields.js'
import { type Call, warn } from '../request/call.js'

/** `entries` are the object's managedFields from before admission. They are restored if a webhook made them invalid. */
export function tidyMetadata(call: Call, object: ApiObject, entries: ManagedFieldsEntry[] | undefined): void {
  dropDoubleOwners(call, object, ' after mutating admission happens')
  const { managedFields } = object.metadata
  if (managedFields === entries || managedFields === undefined) return
  const fault = entriesFault(managedFields)
  setEntries(object, fault === undefined ? managedFields : (entries ?? []))
  if (fault === undefined) return
  const cause = 'this could be caused by an outdated mutating admission controller'
  warn(call, [`.metadata.managedFields was in an invalid state after admission; ${cause}; please fix your requests: ${fault}`])
}

/** Removes owner references that equal an earlier one in every field. */
export function dropDoubleOwners(call: Call, { metadata }: ApiObject, when = ''): void {
  const { ownerReferences: references } = metadata
  if (references === undefined || references.length < 2) return
  const seen = new Set<string>()
  const doubles: string[] = []
  metadata.ownerReferences = references.filter(({ apiVersion, kind, name, uid, controller, blockOwnerDeletion }) => {
    const text = JSON.stringify([apiVersion, kind, name, uid, controller, blockOwnerDeletion])
    if (!seen.has(text)) return seen.add(text)
    doubles.push(uid)
    return false
  })
  if (doubles.length === 0) return
  const rule = 'API server dedups owner references in 1.20+, and may reject such requests as early as 1.24'
  const advice = `please fix your requests; duplicate UID(s) observed: ${doubles.join(', ')}`
  warn(call, [`.metadata.ownerReferences contains duplicate entries${when}; ${rule}; ${advice}`])
}
