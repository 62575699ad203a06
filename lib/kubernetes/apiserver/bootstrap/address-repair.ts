// Ensures that every Service IP has an IPAddress object, and that the default ServiceCIDR matches the server's range,
// like upstream's repair loop. Here, IPAddresses are only missing from data that predates them, and the range only
// differs if the cluster had to move to another one.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { type Service, type ServiceCIDR, serviceCIDRKind, serviceKind } from '../../kinds/index.js'
import { firstServiceRange } from '../../names/index.js'
import { addressLabels, isAddressTaken, serviceReference } from '../admission/services/addresses.js'
import type { Send } from '../context/loopback.js'
import { entriesOf } from '../storage/lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import { prefixEnd } from '../storage/watch-cache/watch-cache.js'
import { type BootstrapContext, firstRange, markRangeReady, rangesPath } from './bootstrap.js'

/** Earlier releases stored one key per allocated address and port under these prefixes. */
const formerPrefixes = ['/registry/ranges/serviceips/', '/registry/ranges/servicenodeports/']

export function* repairAddresses(context: BootstrapContext, send: Send): Flow<void> {
  const { ctx, cache, store } = context
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  for (const entry of entriesOf(context, serviceKind)) {
    const service = entry.object() as Service
    for (const address of service.spec.clusterIPs ?? []) {
      if (address === 'None' || isAddressTaken(context, address)) continue
      const metadata = { name: address, labels: addressLabels(address) }
      const object = { apiVersion: 'networking.k8s.io/v1', kind: 'IPAddress', metadata, spec: serviceReference(service) }
      yield* send('POST', '/apis/networking.k8s.io/v1/ipaddresses', object)
    }
  }
  yield* renewRange(context, send)
  if (![...cache.taken].some(key => formerPrefixes.some(prefix => key.startsWith(prefix)))) return
  const former = formerPrefixes.map(key => ({ type: 'delete', key, end: prefixEnd(key) }) as const)
  yield* store.txn({ compares: [], success: former, failure: [] }, ctx.nowMs + freshTimeoutMs, true)
}

/** The ranges of a ServiceCIDR are immutable, so it is deleted and recreated. */
function* renewRange(context: BootstrapContext, send: Send): Flow<void> {
  const { serviceCidrs } = context
  const known = entriesOf(context, serviceCIDRKind).find(entry => entry.object().metadata.name === firstServiceRange)
  const range = known?.object() as ServiceCIDR | undefined
  if (range === undefined || range.spec.cidrs?.join() === serviceCidrs.join()) return
  const { finalizers: _, resourceVersion: __, ...metadata } = range.metadata
  yield* send('PUT', `${rangesPath}/${firstServiceRange}`, { ...range, metadata })
  yield* send('DELETE', `${rangesPath}/${firstServiceRange}`, {})
  yield* send('POST', rangesPath, firstRange(serviceCidrs, context.ctx.clusterMs, context.isPlain))
  yield* markRangeReady(context, send, context.ctx.clusterMs)
}
