// Decides whether a terminating ServiceCIDR can be removed, which requires every allocated address in it to be covered
// by another ServiceCIDR. The code is pure and follows upstream's pkg/controller/servicecidrs.

import { type Ip, type IpRange, isInRange, isIpv4, parseIp, parseIpRange } from '../../../runtime/std/index.js'
import type { IPAddress, ServiceCIDR } from '../../kinds/index.js'

const rangesOf = ({ spec }: ServiceCIDR): readonly IpRange[] =>
  (spec.cidrs ?? []).flatMap(text => parseIpRange(text) ?? [])

const contains = (range: IpRange, address: Ip, bits = 128): boolean =>
  isIpv4(range.first) === isIpv4(address) && range.bits <= bits && isInRange(range, address)

const managedByLabel = 'ipaddress.kubernetes.io/managed-by'

export function canDeleteServiceCidr(
  range: ServiceCIDR,
  ranges: Iterable<ServiceCIDR>,
  addresses: Iterable<IPAddress>
): boolean {
  const others = [...ranges].filter(({ metadata }) => metadata.name !== range.metadata.name).flatMap(rangesOf)
  const uncovered = rangesOf(range).filter(({ first, bits }) => !others.some(other => contains(other, first, bits)))
  if (uncovered.length === 0) return true
  for (const { metadata } of addresses) {
    if (metadata.labels?.[managedByLabel] !== 'ipallocator.k8s.io') continue
    const address = parseIp(metadata.name ?? '')
    if (address && uncovered.some(cidr => contains(cidr, address)) && !others.some(cidr => contains(cidr, address)))
      return false
  }
  return true
}
