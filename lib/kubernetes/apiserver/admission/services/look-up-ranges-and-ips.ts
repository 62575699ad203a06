// Looks up the ranges and allocations of Service IPs. Each ready ServiceCIDR provides a range, and an IPAddress object
// records which Service has an address.

import { familyOf } from '../../../../runtime/std/index.js'
import { type IPAddress, ipAddressKind, type Service, type ServiceCIDR, serviceCIDRKind } from '../../../kinds/index.js'
import { defaultServiceCidrName } from '../../../names/index.js'
import { formatTime, isBeingDeleted, isConditionTrue } from '../../../object/index.js'
import { makeUid } from '../../resources/uid.js'
import { entriesOf } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { PluginContext } from '../plugin.js'
import { type Cidr, parseCidr } from './cidr.js'

export interface ServiceRanges {
  /**
   * One range, or one per IP family, such as `10.96.0.0/16` and `fd00:10:96::/112`. Services use the first by default.
   */
  readonly serviceCidrs: readonly string[]
  readonly nodePortFirst: number
  readonly nodePortLast: number
}

export const addressPrefix = '/registry/ipaddresses/'
export const addressLabels = (address: string): Record<string, string> => ({
  'ipaddress.kubernetes.io/ip-family': familyOf(address),
  'ipaddress.kubernetes.io/managed-by': 'ipallocator.k8s.io'
})

const sizeMin = 8 // Upstream does not allocate from smaller ranges.

/** Returns the IP families that Services can use. The first is the default. */
export const familiesOf = ({ ranges }: PluginContext): readonly string[] => ranges.serviceCidrs.map(familyOf)

/**
 * Returns the ranges to allocate from. The server's configured ranges come first, and are usable regardless of their
 * conditions until their ServiceCIDR is being deleted.
 */
export function readyRanges(context: PluginContext): readonly Cidr[] {
  const ranges = entriesOf(context, serviceCIDRKind).map(entry => entry.object() as ServiceCIDR)
  const configured = context.ranges.serviceCidrs
  const isDefaultTerminating = ranges.some(
    range =>
      range.metadata.name === defaultServiceCidrName &&
      isBeingDeleted(range) &&
      range.spec.cidrs?.join() === configured.join()
  )
  const others = ranges
    .filter(
      range =>
        range.metadata.name !== defaultServiceCidrName &&
        !isBeingDeleted(range) &&
        isConditionTrue(range.status?.conditions, 'Ready')
    )
    .flatMap(({ spec }) => spec.cidrs ?? [])
    .filter(range => familiesOf(context).includes(familyOf(range)))
  return [...(isDefaultTerminating ? [] : configured), ...others].map(parseCidr).filter(({ size }) => size >= sizeMin)
}

export const isAddressTaken = ({ cache }: CacheReader, address: string): boolean =>
  cache.cacherOf(ipAddressKind).get(addressPrefix + address) !== undefined

export const serviceReference = ({ metadata: { namespace = '', name = '' } }: Service): IPAddress['spec'] => ({
  parentRef: { resource: 'services', namespace, name }
})

/** Returns the stored form of an IPAddress that belongs to the Service. */
export function encodeIpAddress({ ctx, cache }: PluginContext, key: string, service: Service): Uint8Array {
  const address: IPAddress = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'IPAddress',
    metadata: {
      name: key.slice(addressPrefix.length),
      uid: makeUid(ctx),
      creationTimestamp: formatTime(ctx.clusterMs),
      labels: addressLabels(key.slice(addressPrefix.length))
    },
    spec: serviceReference(service)
  }
  return cache.cacherOf(ipAddressKind).format.encode(address)
}
