// Serves ComponentStatus objects, which report whether the store responds and whether the scheduler and the controller
// manager have a leader.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ComponentStatus, type Lease, leaseKind } from '../../kinds/index.js'
import { type ApiObject, errors, parseTime } from '../../object/index.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { ResponseSerializer } from '../request/serializer.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { CacheEntry } from '../storage/watch-cache/entry.js'
import { entryReply, listReply } from './get-and-list.js'
import type { Registry } from './handler-dependencies.js'

export function* readComponentStatuses(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const store = yield* registry.store.revision(call.deadlineMs)
  const errorsByComponent: Readonly<Record<string, string | undefined>> = {
    'controller-manager': checkLeaderLease(registry, 'kube-controller-manager'),
    'etcd-0': store.ok ? undefined : formatStoreFailure(store.error),
    scheduler: checkLeaderLease(registry, registry.schedulerLease)
  }
  const { resource, cacher, target } = call
  const entries = Object.entries(errorsByComponent).map(([name, error]) => {
    const health = error === undefined ? { status: 'True', message: 'ok' } : { status: 'False', error }
    const object: Pick<ComponentStatus, 'conditions' | 'metadata'> = {
      metadata: { name },
      conditions: [{ type: 'Healthy', ...health }]
    }
    const key = resource.prefix + name
    return new CacheEntry(cacher.format, key, cacher.format.encode(object as ApiObject), 0)
  })
  if (target.verb === 'list')
    return listReply(registry, new ResponseSerializer(resource, call.accepted), { entries, metadata: {} })
  const entry = entries.find(({ key }) => key === resource.prefix + target.name)
  if (entry === undefined) throw errors.notFound(resource.groupResource, target.name)
  return entryReply(registry, call, entry)
}

/** Returns an error message, or undefined if the Lease has a live holder. */
function checkLeaderLease(storage: Storage, name: string): string | undefined {
  const entry = cachedEntry(storage, leaseKind, name, 'kube-system')
  const { spec } = (entry?.object() ?? {}) as Partial<Lease>
  const renewedMs = parseTime(spec?.renewTime ?? '')
  if (entry === undefined || renewedMs === undefined || !spec?.holderIdentity) return `no ${name} leads`
  const { clusterMs, nowMs } = storage.ctx
  // In a shared store, the holder may have another clock.
  const isShared = storage.ages !== undefined
  const sinceRenewalMs = isShared ? storage.cache.ages.ageMs(entry.revision, nowMs) : clusterMs - renewedMs
  return sinceRenewalMs > (spec.leaseDurationSeconds ?? 0) * 1000
    ? `no ${name} has led for ${Math.round(sinceRenewalMs / 1000)} s`
    : undefined
}
