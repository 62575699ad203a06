// When a CustomResourceDefinition is updated, this plugin sets its accepted names and the approval of its group in the
// same transaction. The managedFields entry matches that of upstream's controllers. As upstream, a new CRD is stored
// without conditions and gets them in a separate write (`crd-reconciler.ts`), because clients that watch for
// `Established` expect a change.

import { ask } from '../../../../runtime/actor/index.js'
import type { CustomResourceDefinition } from '../../../kinds/index.js'
import { type ApiObject, formatTime, type ManagedFieldsEntry, updateManagedFields } from '../../../object/index.js'
import type { Scheme } from '../../apply/cross-version-ownership.js'
import { computeCrdStatus } from '../../crd/crd-reconciler.js'
import type { Resource } from '../../resources/catalogue.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import type { AdmissionPlugin } from '../plugin.js'

const none: readonly never[] = []

export const definitionNames: AdmissionPlugin = {
  name: 'DefinitionNames',
  handles: [{ operations: ['UPDATE'], group: 'apiextensions.k8s.io', resources: ['customresourcedefinitions'] }],
  *txnPart(scheme, { object, call }) {
    if (object === undefined) return undefined
    // Wait until the cache includes all writes that preceded this request.
    yield* ask(scheme.ctx.self, freshTimeoutMs, 'fresh')
    const definition = object as CustomResourceDefinition
    const status = computeCrdStatus(scheme, definition)
    if (status === definition.status) return undefined
    const managedFields = managedFieldsWithStatus(scheme, call.resource, definition, status)
    const written = {
      ...definition,
      metadata: { ...definition.metadata, ...(managedFields && { managedFields }) },
      status
    }
    return { compares: none, ops: none, keys: none, object: written }
  }
}

/**
 * Records the server as the manager of the status. The rest of the CRD is not compared, because it may be a megabyte in
 * size.
 */
function managedFieldsWithStatus(
  { ctx, schemas }: Scheme,
  { kind, apiVersion }: Resource,
  { apiVersion: version, kind: name, metadata, status: old }: CustomResourceDefinition,
  status: CustomResourceDefinition['status']
): ManagedFieldsEntry[] | undefined {
  if (metadata.managedFields === undefined) return undefined // Field ownership is not tracked for this object.
  const object = { apiVersion: version, kind: name, metadata: {} }
  const manager = { manager: 'kube-apiserver', apiVersion, time: formatTime(ctx.clusterMs), subresource: 'status' }
  const typed = { schemas, schemaName: kind.schemaName }
  return updateManagedFields(
    { ...object, status } as ApiObject,
    { ...object, status: old } as ApiObject,
    manager,
    typed,
    metadata.managedFields
  )
}
