// Checks that the server's Service range has the same primary IP family as the stored data. A Service keeps its primary
// address for life, and components, nodes and pods use the same family. So data of one family cannot be served with a
// range of the other.

import { contains } from '../../../io/sockets/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import { type Service, type ServiceCIDR, serviceCIDRKind, serviceKind } from '../../kinds/index.js'
import { firstServiceRange } from '../../names/index.js'
import { cachedEntry } from '../storage/lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import type { BootstrapContext } from './bootstrap.js'

const retryMs = 200
const triesMax = 10 // A longer outage of the store is reported elsewhere.

/** Waits for the cache to load, and returns an error message if the server's ranges do not fit the stored objects. */
export function* awaitFamilyFault(context: BootstrapContext, isRouted: boolean, isAdvertised = false): Flow<string | undefined> {
  for (let tries = 0; tries < triesMax; tries++) {
    const loaded = yield* ask(context.ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
    if (loaded.ok) break
    yield* sleep('real', retryMs)
  }
  const service = cachedEntry(context, serviceKind, 'kubernetes', 'default')?.object() as Service | undefined
  const range = cachedEntry(context, serviceCIDRKind, firstServiceRange)?.object() as ServiceCIDR | undefined
  const found = [service?.spec.clusterIP, range?.spec.cidrs, context.serviceCidrs] as const
  if (isAdvertised && /^127\.|:/.test(found[0] ?? '')) return unreachableServices(found[0])
  return isRouted || isAdvertised ? rangeFault(...found) : familyFault(...found)
}

const unreachableServices = (address: string | undefined): string =>
  `the Services in this data have addresses such as ${address}, which other machines cannot reach, and keep them: start it without --advertise-address, or begin with other data`

/** A stricter form of `familyFault`, for clusters in which only the configured range is routed. */
export function rangeFault(
  address: string | undefined,
  before: readonly string[] | undefined,
  [range = '']: readonly string[]
): string | undefined {
  if (address === undefined || contains(range, address)) return undefined
  const how = familyOf(address) === 'IPv6' ? 'without --runtime runc' : `with --service-cluster-ip-range ${before?.[0] ?? 'as before'}`
  return `the Services in this data have addresses such as ${address}, and keep them: start it ${how}, or begin with another data directory`
}

/**
 * `address` is the cluster IP of the Service `kubernetes`, and `before` holds the ranges that it was created with, if
 * they are known.
 */
export function familyFault(
  address: string | undefined,
  before: readonly string[] | undefined,
  now: readonly string[]
): string | undefined {
  const [first = ''] = now
  if (address === undefined || familyOf(address) === familyOf(first)) return undefined
  // A loopback range was chosen by kabuki, not by the user.
  const isChosen = before !== undefined && !before.some(range => range.startsWith('127.'))
  const how = isChosen ? `with --service-cluster-ip-range ${before.join()}` : 'without --service-cluster-ip-range'
  return `the Services in this data have ${familyOf(address)} addresses first, and keep them: start it ${how}, or begin with another data directory`
}
