// Checks that the server's Service range has the same primary IP family as the stored data. A Service keeps its primary
// address for life, and components, nodes and pods use the same family. So data of one family cannot be served with a
// range of the other.

import { cidrContains } from '../../../io/sockets/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import { type Service, type ServiceCIDR, serviceCIDRKind, serviceKind } from '../../kinds/index.js'
import { defaultServiceCidrName } from '../../names/index.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { BootstrapContext } from './bootstrap.js'

const retryMs = 200
const triesMax = 10 // A longer outage of the store is reported elsewhere.

/** Waits for the cache to load, and returns an error message if the server's ranges do not fit the stored objects. */
export function* checkStoredServiceRanges(
  context: BootstrapContext,
  isRouted: boolean,
  isAdvertised = false
): Flow<string | undefined> {
  for (let tries = 0; tries < triesMax; tries++) {
    const loaded = yield* ask(context.ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
    if (loaded.ok) break
    yield* sleep('monotonic', retryMs)
  }
  const service = cachedEntry(context, serviceKind, 'kubernetes', 'default')?.object() as Service | undefined
  const range = cachedEntry(context, serviceCIDRKind, defaultServiceCidrName)?.object() as ServiceCIDR | undefined
  const found = [service?.spec.clusterIP, range?.spec.cidrs, context.serviceCidrs] as const
  if (isAdvertised && /^127\.|:/.test(found[0] ?? '')) return unreachableServicesMessage(found[0])
  return isRouted || isAdvertised ? checkServiceRange(...found) : checkIpFamily(...found)
}

const unreachableServicesMessage = (address: string | undefined): string =>
  `the Services in this data have addresses such as ${address}, which other machines cannot reach, and keep them: start it without --advertise-address, or begin with other data`

/** A stricter form of `checkIpFamily`, for clusters in which only the configured range is routed. */
export function checkServiceRange(
  address: string | undefined,
  storedRanges: readonly string[] | undefined,
  [range = '']: readonly string[]
): string | undefined {
  if (address === undefined || cidrContains(range, address)) return undefined
  const advice =
    familyOf(address) === 'IPv6'
      ? 'without --runtime runc'
      : `with --service-cluster-ip-range ${storedRanges?.[0] ?? 'as before'}`
  return `the Services in this data have addresses such as ${address}, and keep them: start it ${advice}, or begin with another data directory`
}

/**
 * `address` is the cluster IP of the Service `kubernetes`, and `storedRanges` holds the ranges that it was created
 * with, if they are known.
 */
export function checkIpFamily(
  address: string | undefined,
  storedRanges: readonly string[] | undefined,
  configuredRanges: readonly string[]
): string | undefined {
  const [first = ''] = configuredRanges
  if (address === undefined || familyOf(address) === familyOf(first)) return undefined
  // A loopback range was chosen by kabuki, not by the user.
  const isUserChosen = storedRanges !== undefined && !storedRanges.some(range => range.startsWith('127.'))
  const advice = isUserChosen
    ? `with --service-cluster-ip-range ${storedRanges.join()}`
    : 'without --service-cluster-ip-range'
  return `the Services in this data have ${familyOf(address)} addresses first, and keep them: start it ${advice}, or begin with another data directory`
}
