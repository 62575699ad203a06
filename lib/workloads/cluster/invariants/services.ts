// Checks that no two Services share a cluster IP.

import type { Service } from '../../../kubernetes/kinds/index.js'
import type { RunViolation } from '../../run.js'
import type { Keeping } from './promise.js'

export const ownAddress = 'no two services have the same address'

export const keepAddresses: Keeping = history => {
  const violations: RunViolation[] = []
  const holders = new Map<string, string>()
  const held = new Map<string, readonly string[]>()
  for (const { key, revision, state: service } of history.objects<Service>('services')) {
    for (const address of held.get(key) ?? []) holders.delete(address)
    const addresses = (service?.spec.clusterIPs ?? []).filter(address => address !== 'None')
    held.set(key, addresses)
    for (const address of addresses) {
      const other = holders.get(address)
      if (other !== undefined)
        violations.push({ guarantee: ownAddress, excerpt: `${address} at ${revision}: used by ${other} and by ${key}` })
      holders.set(address, key)
    }
  }
  return violations
}
