// Evaluates the binding conditions of devices, which a driver must report as true before the pod is bound. The
// functions are pure.

import type { DeviceAllocation, ResourceClaim } from '../../kinds/index.js'
import { field, findCondition, parseTime } from '../../object/index.js'

export const defaultBindingTimeoutMs = 600_000

export const hasBindingConditions = (allocation: DeviceAllocation | undefined): boolean =>
  allocation?.devices?.results?.some(({ bindingConditions }) => bindingConditions?.length) === true

/**
 * Returns true if all of the claim's devices are ready, false if one is still pending, or an error message if one has
 * failed or timed out. A pending device has timed out if it was allocated before `overdueMs`.
 */
export function checkDeviceReadiness({ metadata, status }: ResourceClaim, overdueMs: number): boolean | string {
  for (const { bindingConditions = [], bindingFailureConditions = [], ...result } of status?.allocation?.devices
    ?.results ?? []) {
    const deviceStatus = status?.devices?.find(entry =>
      (['driver', 'pool', 'device', 'shareID'] as const).every(key => entry[key] === result[key])
    )
    const trueConditions = deviceStatus?.conditions?.filter(entry => entry.status === 'True')
    const failure = trueConditions?.find(({ type }) => bindingFailureConditions.includes(type))
    if (failure !== undefined)
      return `device binding failed: claim=${metadata.name}, reason=${failure.reason}, message=${field.quote(failure.message ?? '')}`
    if (bindingConditions.every(type => findCondition(trueConditions, type))) continue
    const allocatedMs = parseTime(status?.allocation?.allocationTimestamp ?? '') ?? Infinity
    return allocatedMs < overdueMs && `device binding timeout: claim=${metadata.name}`
  }
  return true
}
