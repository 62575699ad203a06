// Ensures that every Service IP has an IPAddress object, and that the default ServiceCIDR matches the server's range,
// like upstream's repair loop. Here, IPAddresses are only missing from data that predates them, and the range only
// differs if the cluster had to move to another one.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { type Service, type ServiceCIDR, serviceCIDRKind, serviceKind } from '../../kinds/index.js'
import { defaultServiceCidrName } from '../../names/index.js'
import { addressLabels, isAddressTaken, serviceReference } from '../admission/services/look-up-ranges-and-ips.js'
import type { LoopbackClient } from '../context/loopback.js'
import { entriesOf } from '../storage/cache-lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { prefixEnd } from '../storage/watch-cache/watch-cache.js'
import { type BootstrapContext, defaultServiceCidr, markRangeReady, serviceCidrsPath } from './bootstrap.js'

/** Earlier releases stored one key per allocated address and port under these prefixes. */
const legacyPrefixes = ['/registry/ranges/serviceips/', '/registry/ranges/servicenodeports/']

export function* repairAddresses(context: BootstrapContext, send: LoopbackClient): Flow<void> {
  const { ctx, cache, store } = context
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  for (const entry of entriesOf(context, serviceKind)) {
    const service = entry.object() as Service
    for (const address of service.spec.clusterIPs ?? []) {
      if (address === 'None' || isAddressTaken(context, address)) continue
      const metadata = { name: address, labels: addressLabels(address) }
      const object = {
        apiVersion: 'networking.k8s.io/v1',
        kind: 'IPAddress',
        metadata,
        spec: serviceReference(service)
      }
      yield* send('POST', '/apis/networking.k8s.io/v1/ipaddresses', object)
    }
  }
  yield* recreateDefaultRange(context, send)
  if (!cache.allocatedKeys.values().some(key => legacyPrefixes.some(prefix => key.startsWith(prefix)))) return
  const deletions = legacyPrefixes.map(key => ({ type: 'delete', key, end: prefixEnd(key) }) as const)
  yield* store.txn({ compares: [], success: deletions, failure: [] }, ctx.nowMs + freshTimeoutMs, true)
}

/** The ranges of a ServiceCIDR are immutable, so it is deleted and recreated. */
function* recreateDefaultRange(context: BootstrapContext, send: LoopbackClient): Flow<void> {
  const { serviceCidrs } = context
  const stored = entriesOf(context, serviceCIDRKind).find(
    entry => entry.object().metadata.name === defaultServiceCidrName
  )
  const range = stored?.object() as ServiceCIDR | undefined
  if (range === undefined || range.spec.cidrs?.join() === serviceCidrs.join()) return
  const { finalizers: _, resourceVersion: __, ...metadata } = range.metadata
  yield* send('PUT', `${serviceCidrsPath}/${defaultServiceCidrName}`, { ...range, metadata })
  yield* send('DELETE', `${serviceCidrsPath}/${defaultServiceCidrName}`, {})
  yield* send('POST', serviceCidrsPath, defaultServiceCidr(serviceCidrs, context.ctx.clusterMs, context.isPlain))
  yield* markRangeReady(context, send, context.ctx.clusterMs)
}
