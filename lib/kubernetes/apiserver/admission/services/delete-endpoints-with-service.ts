// The ServiceEndpoints plugin deletes a Service's Endpoints with it, even if they were created manually, so that a new
// Service of the same name never routes to the old addresses. Upstream's API server does the same
// (pkg/registry/core/service/storage, afterDelete). From version 1.37 on, both leave this to the controller.

import { endpointsKind } from '../../../kinds/index.js'
import { keyOf } from '../../resources/catalogue.js'
import { decideDeletion } from '../../resources/deletion-rules.js'
import type { AdmissionPlugin } from '../plugin.js'

export const serviceEndpoints: AdmissionPlugin = {
  name: 'ServiceEndpoints',
  handles: [{ operations: ['DELETE'], group: '', resources: ['services'] }],
  txnPart({ catalogue, cache, ctx, gates }, { call: { target }, old }) {
    if (gates.has('EndpointsDeletedByController')) return undefined
    const resource = catalogue.of(endpointsKind)
    const cacher = cache.cacherOf(endpointsKind)
    const key = keyOf(resource, target.namespace, old?.metadata.name ?? '')
    const entry = cacher.get(key)
    const decision = entry && decideDeletion(resource, {}, entry.object(), entry.revision, ctx.clusterMs)
    if (entry === undefined || decision?.kind !== 'store')
      return { keys: [], compares: [], ops: [{ type: 'delete', key }] }
    // The Endpoints have finalizers, so only mark them for deletion.
    const compares = [{ key, target: 'mod', result: 'equal', operand: entry.revision }] as const
    return { keys: [], compares, ops: [{ type: 'put', key, value: cacher.format.encode(decision.object) }] }
  }
}
