// Decides whether a terminating ServiceCIDR can be removed, which requires every allocated address in it to be covered
// by another ServiceCIDR. The code is pure and follows upstream's pkg/controller/servicecidrs.

import { type Ip, type IpRange, isFour, isInRange, parseIp, parseIpRange } from '../../../runtime/std/index.js'
import type { IPAddress, ServiceCIDR } from '../../kinds/index.js'

const rangesOf = ({ spec }: ServiceCIDR): readonly IpRange[] => (spec.cidrs ?? []).flatMap(text => parseIpRange(text) ?? [])

const holds = (range: IpRange, address: Ip, bits = 128): boolean =>
  isFour(range.first) === isFour(address) && range.bits <= bits && isInRange(range, address)

const managedBy = 'ipaddress.kubernetes.io/managed-by'

export function mayGo(range: ServiceCIDR, ranges: Iterable<ServiceCIDR>, addresses: Iterable<IPAddress>): boolean {
  const others = [...ranges].filter(({ metadata }) => metadata.name !== range.metadata.name).flatMap(rangesOf)
  const left = rangesOf(range).filter(({ first, bits }) => !others.some(other => holds(other, first, bits)))
  if (left.length === 0) return true
  for (const { metadata } of addresses) {
    if (metadata.labels?.[managedBy] !== 'ipallocator.k8s.io') continue
    const address = parseIp(metadata.name ?? '')
    if (address && left.some(one => holds(one, address)) && !others.some(one => holds(one, address))) return false
  }
  return true
}
