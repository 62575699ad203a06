// The NodeVolumeLimits plugin enforces the volume limit that a node's CSINode sets for each CSI driver. It also rejects
// nodes that lack a driver, if the CSIDriver sets `preventPodSchedulingIfMissing`.

import { type Plugin, rejection } from '../framework/plugin.js'
import { isRelevantStorageEvent } from './volume-binding.js'

const limitExceeded = rejection('node(s) exceed max volume count', true)

export const nodeVolumeLimits: Plugin = {
  name: 'NodeVolumeLimits',
  filter: ({ claims }, { storage: { attachments, capacities }, gates }) => {
    if (claims.length === 0) return undefined
    const volumes = attachments.volumesOf(claims)
    const requiredDrivers = [...volumes.values()].filter(
      name => gates.has('VolumeLimitScaling') && capacities.drivers.get(name)?.spec.preventPodSchedulingIfMissing
    )
    if (requiredDrivers.length === 0 && (volumes.size === 0 || !attachments.hasLimits)) return undefined
    return {
      filter: node => {
        const missing = requiredDrivers.find(driver => !attachments.hasDriver(node.name, driver))
        if (missing !== undefined) return rejection(`${missing} CSI driver is not installed on the node`, true)
        return attachments.hasRoom(node, volumes) ? undefined : limitExceeded
      }
    }
  },
  helpedBy: (event, { claims }) =>
    isRelevantStorageEvent(event, claims) || (event.type === 'podGone' && event.pod.claims.length > 0)
}
