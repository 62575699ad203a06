// CRD names: whoever changes a CustomResourceDefinition is told in the same transaction which of its names are its own, and whether its
// group is approved; the entry in managedFields is as that of upstream's controllers. A new one is stored without conditions, as upstream's,
// and gets them in a write of its own (crd-reconciler.ts): who watches for `Established` waits for a change.

import { ask } from '../../../../runtime/actor/index.js'
import type { CustomResourceDefinition } from '../../../kinds/index.js'
import { type ApiObject, formatTime, type ManagedFieldsEntry, updateManagedFields } from '../../../object/index.js'
import type { Scheme } from '../../apply/versions.js'
import { judged } from '../../crd/crd-reconciler.js'
import type { Resource } from '../../resources/catalogue.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Plugin } from '../plugin.js'

const none: readonly never[] = []

export const definitionNames: Plugin = {
  name: 'DefinitionNames',
  handles: [{ operations: ['UPDATE'], group: 'apiextensions.k8s.io', resources: ['customresourcedefinitions'] }],
  *txnPart(scheme, { object, call }) {
    if (object === undefined) return undefined
    // Whatever was written before this was asked for counts.
    yield* ask(scheme.ctx.self, freshTimeoutMs, 'fresh')
    const definition = object as CustomResourceDefinition
    const status = judged(scheme, definition)
    if (status === definition.status) return undefined
    const managedFields = entriesWith(scheme, call.resource, definition, status)
    const written = { ...definition, metadata: { ...definition.metadata, ...(managedFields && { managedFields }) }, status }
    return { compares: none, ops: none, keys: none, object: written }
  }
}

/** The server has written the status. What else there is may be a megabyte, and is not compared. */
function entriesWith(
  { ctx, schemas }: Scheme,
  { kind, apiVersion }: Resource,
  { apiVersion: version, kind: name, metadata, status: old }: CustomResourceDefinition,
  status: CustomResourceDefinition['status']
): ManagedFieldsEntry[] | undefined {
  if (metadata.managedFields === undefined) return undefined // Nobody keeps any for it.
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
