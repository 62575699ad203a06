// ServiceEndpoints: the Endpoints of a Service go with it, also those that were written by hand. Upstream's API server does that itself
// (pkg/registry/core/service/storage, afterDelete), so that a new Service of the name never leads to the old addresses.
// Since 1.37 it leaves that to the controller.

import { endpointsKind } from '../../../kinds/index.js'
import { keyOf } from '../../resources/catalogue.js'
import { decideDeletion } from '../../resources/deletion-rules.js'
import type { Plugin } from '../plugin.js'

export const serviceEndpoints: Plugin = {
  name: 'ServiceEndpoints',
  handles: [{ operations: ['DELETE'], group: '', resources: ['services'] }],
  txnPart({ catalogue, cache, ctx, gates }, { call: { target }, old }) {
    if (gates.has('EndpointsDeletedByController')) return undefined
    const resource = catalogue.of(endpointsKind)
    const cacher = cache.cacherOf(endpointsKind)
    const key = keyOf(resource, target.namespace, old?.metadata.name ?? '')
    const entry = cacher.get(key)
    const decision = entry && decideDeletion(resource, {}, entry.object(), entry.revision, ctx.clusterMs)
    if (entry === undefined || decision?.kind !== 'store') return { keys: [], compares: [], ops: [{ type: 'delete', key }] }
    // Finalizers hold them.
    const compares = [{ key, target: 'mod', result: 'equal', operand: entry.revision }] as const
    return { keys: [], compares, ops: [{ type: 'put', key, value: cacher.format.encode(decision.object) }] }
  }
}
