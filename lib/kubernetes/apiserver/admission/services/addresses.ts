// Addresses of services: where they may be from, which are taken, and by whom. A ServiceCIDR that is ready is a range of them; an IPAddress says
// who has one.

import { familyOf } from '../../../../runtime/std/index.js'
import { type IPAddress, ipAddressKind, type Service, type ServiceCIDR, serviceCIDRKind } from '../../../kinds/index.js'
import { firstServiceRange } from '../../../names/index.js'
import { formatTime, isBeingDeleted, isConditionTrue } from '../../../object/index.js'
import { makeUid } from '../../resources/uid.js'
import { entriesOf } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { PluginContext } from '../plugin.js'
import { type Cidr, parseCidr } from './cidr.js'

export interface ServiceRanges {
  /** One, or one of each family: `10.96.0.0/16`, `fd00:10:96::/112`. Services have addresses of the first unless they ask for others. */
  readonly serviceCidrs: readonly string[]
  readonly nodePortFirst: number
  readonly nodePortLast: number
}

export const addressPrefix = '/registry/ipaddresses/'
export const addressLabels = (address: string): Record<string, string> => ({
  'ipaddress.kubernetes.io/ip-family': familyOf(address),
  'ipaddress.kubernetes.io/managed-by': 'ipallocator.k8s.io'
})

const sizeMin = 8 // Upstream takes no addresses of a smaller range.

/** The families that services can have; the first is what they have if they do not say. */
export const familiesOf = ({ ranges }: PluginContext): readonly string[] => ranges.serviceCidrs.map(familyOf)

/** The server's own ranges first: they count from the start, whatever is said of them, until they are deleted. */
export function readyRanges(context: PluginContext): readonly Cidr[] {
  const ranges = entriesOf(context, serviceCIDRKind).map(entry => entry.object() as ServiceCIDR)
  const own = context.ranges.serviceCidrs
  const isGoing = ranges.some(
    range => range.metadata.name === firstServiceRange && isBeingDeleted(range) && range.spec.cidrs?.join() === own.join()
  )
  const others = ranges
    .filter(
      range => range.metadata.name !== firstServiceRange && !isBeingDeleted(range) && isConditionTrue(range.status?.conditions, 'Ready')
    )
    .flatMap(({ spec }) => spec.cidrs ?? [])
    .filter(range => familiesOf(context).includes(familyOf(range)))
  return [...(isGoing ? [] : own), ...others].map(parseCidr).filter(({ size }) => size >= sizeMin)
}

export const isAddressTaken = ({ cache }: CacheReader, address: string): boolean =>
  cache.cacherOf(ipAddressKind).get(addressPrefix + address) !== undefined

export const serviceReference = ({ metadata: { namespace = '', name = '' } }: Service): IPAddress['spec'] => ({
  parentRef: { resource: 'services', namespace, name }
})

/** As it is stored: the address is that Service's. */
export function encodedAddress({ ctx, cache }: PluginContext, key: string, service: Service): Uint8Array {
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
