// Takes over the fields that were applied in another way, so that an apply removes those that its manifest lacks.
// `kubectl apply --server-side` does the same after a client-side apply (k8s.io/client-go/util/csaupgrade).

import { type ApiObject, type FieldSet, union } from '../../../kubernetes/object/index.js'

type ManagedFieldsEntry = NonNullable<ApiObject['metadata']['managedFields']>[number]

/** The page applies as kubectl does, so that the user can switch between the two. */
export const applyManager = 'kubectl'
/** These apply a user's manifests too: an experiment, the library and the dashboard of earlier releases. */
const ownManagers: readonly unknown[] = ['kabuki-experiment', 'kabuki', 'kabuki-page']
/** It keeps the annotation alive, which a later client-side apply needs. */
const annotationManager = 'kubectl-last-applied'
const annotationField = 'f:kubectl.kubernetes.io/last-applied-configuration'

const fieldsOf = ({ fieldsV1 = {} }: ManagedFieldsEntry): FieldSet => fieldsV1

const isClientSideApply = (entry: ManagedFieldsEntry): boolean =>
  entry.operation === 'Update' && fieldsOf(entry)['f:metadata']?.['f:annotations']?.[annotationField] !== undefined

const isEarlierApply = (entry: ManagedFieldsEntry): boolean =>
  !entry.subresource &&
  (isClientSideApply(entry) || (entry.operation === 'Apply' && ownManagers.includes(entry.manager)))

/** `entries` are those of an object that has just been applied. Returns undefined if there is nothing to take over. */
export function adoptAppliedFields(entries: readonly ManagedFieldsEntry[]): ManagedFieldsEntry[] | undefined {
  const earlier = entries.filter(isEarlierApply)
  const [first] = earlier
  if (first === undefined) return undefined
  // An apply that sets no field leaves no entry.
  const own = entries.find(
    ({ manager, operation, subresource }) => manager === applyManager && operation === 'Apply' && !subresource
  ) ?? { ...first, manager: applyManager, operation: 'Apply' as const }
  const sameVersion = earlier.filter(({ apiVersion }) => apiVersion === own.apiVersion)
  const fieldsV1 = [own, ...sameVersion].map(fieldsOf).reduce((all, fields) => union(all, fields))
  const adopted = [...entries.filter(entry => entry !== own && !earlier.includes(entry)), { ...own, fieldsV1 }]
  if (!earlier.some(isClientSideApply) || entries.some(({ manager }) => manager === annotationManager)) return adopted
  const annotation = { 'f:metadata': { 'f:annotations': { [annotationField]: {} } } }
  return [...adopted, { ...own, manager: annotationManager, fieldsV1: annotation }]
}
