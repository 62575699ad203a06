// Repairs an object's metadata before and after mutating admission, with a warning instead of a rejection (apiserver,
// endpoints/handlers: dedupOwnerReferences, and the admission of managed fields).

import { type ApiObject, checkManagedFieldsEntries, type ManagedFieldsEntry } from '../../object/index.js'
import { setEntries } from '../apply/field-ownership.js'
import { addWarnings, type ResourceCall } from '../request/resource-request-and-response.js'

/** `entries` are the object's managedFields from before admission. They are restored if a webhook made them invalid. */
export function repairMetadata(call: ResourceCall, object: ApiObject, entries: ManagedFieldsEntry[] | undefined): void {
  dedupOwnerReferences(call, object, ' after mutating admission happens')
  const { managedFields } = object.metadata
  if (managedFields === entries || managedFields === undefined) return
  const problem = checkManagedFieldsEntries(managedFields)
  setEntries(object, problem === undefined ? managedFields : (entries ?? []))
  if (problem === undefined) return
  const cause = 'this could be caused by an outdated mutating admission controller'
  addWarnings(call, [
    `.metadata.managedFields was in an invalid state after admission; ${cause}; please fix your requests: ${problem}`
  ])
}

/** Removes owner references that equal an earlier one in every field. */
export function dedupOwnerReferences(call: ResourceCall, { metadata }: ApiObject, when = ''): void {
  const { ownerReferences: references } = metadata
  if (references === undefined || references.length < 2) return
  const seen = new Set<string>()
  const duplicates: string[] = []
  metadata.ownerReferences = references.filter(({ apiVersion, kind, name, uid, controller, blockOwnerDeletion }) => {
    const text = JSON.stringify([apiVersion, kind, name, uid, controller, blockOwnerDeletion])
    if (!seen.has(text)) return seen.add(text)
    duplicates.push(uid)
    return false
  })
  if (duplicates.length === 0) return
  const rule = 'API server dedups owner references in 1.20+, and may reject such requests as early as 1.24'
  const advice = `please fix your requests; duplicate UID(s) observed: ${duplicates.join(', ')}`
  addWarnings(call, [`.metadata.ownerReferences contains duplicate entries${when}; ${rule}; ${advice}`])
}
