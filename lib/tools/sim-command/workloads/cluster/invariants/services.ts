// Checks that no two Services share a cluster IP.

import type { Service } from '../../../../../kubernetes/kinds/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { InvariantCheck } from './invariant-check.js'

export const uniqueAddressGuarantee = 'no two services have the same address'

export const checkServiceAddresses: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const serviceByAddress = new Map<string, string>()
  const addressesByService = new Map<string, readonly string[]>()
  for (const { key, revision, state: service } of history.objects<Service>('services')) {
    for (const address of addressesByService.get(key) ?? []) serviceByAddress.delete(address)
    const addresses = (service?.spec.clusterIPs ?? []).filter(address => address !== 'None')
    addressesByService.set(key, addresses)
    for (const address of addresses) {
      const other = serviceByAddress.get(address)
      if (other !== undefined)
        violations.push({
          guarantee: uniqueAddressGuarantee,
          excerpt: `${address} at ${revision}: used by ${other} and by ${key}`
        })
      serviceByAddress.set(address, key)
    }
  }
  return violations
}
