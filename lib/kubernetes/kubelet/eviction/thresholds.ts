// Defines the resources that a node can run out of, and their eviction thresholds. The functions are pure.
//
// The thresholds are upstream's defaults (pkg/kubelet/eviction/defaults_linux.go), plus a PID threshold, which upstream
// has only if it is configured. A node has a single disk, so the imagefs threshold is always reached before the nodefs
// threshold.

import type { ResourceList } from '../../kinds/index.js'
import { fromUnits, type Quantity, quantity, unitValue } from '../../object/index.js'
import { pageBytes } from '../node/container-resource-usage.js'

export type StarvedResource = 'memory' | 'disk' | 'pids'
/** Memory and disk are in bytes, and `pids` is a number of processes. */
export type ResourceAmounts = Readonly<Record<StarvedResource, number>>
export type Pressure = 'MemoryPressure' | 'DiskPressure' | 'PIDPressure'

export interface EvictionThreshold {
  readonly name: StarvedResource
  /** The name of the resource in messages and in container requests. */
  readonly resource: string
  readonly pressure: Pressure
  readonly format: Quantity['format']
  /** Returns how much of the given capacity must remain free. */
  readonly minimumFreeOf: (capacity: number) => number
}

export const evictionHard = {
  'imagefs.available': '15%',
  'memory.available': '100Mi',
  'nodefs.available': '10%',
  'pid.available': '10%'
}
const freeMemoryBytesMin = 100 * 2 ** 20

/** The thresholds, in the order in which upstream reclaims their resources. */
export const thresholds: readonly EvictionThreshold[] = [
  {
    name: 'memory',
    resource: 'memory',
    pressure: 'MemoryPressure',
    format: 'BinarySI',
    minimumFreeOf: () => freeMemoryBytesMin
  },
  {
    name: 'disk',
    resource: 'ephemeral-storage',
    pressure: 'DiskPressure',
    format: 'BinarySI',
    minimumFreeOf: capacity => Math.floor(capacity * 0.15)
  },
  {
    name: 'pids',
    resource: 'pids',
    pressure: 'PIDPressure',
    format: 'DecimalSI',
    minimumFreeOf: capacity => Math.floor(capacity * 0.1)
  }
]

export const zeroAmounts: ResourceAmounts = { memory: 0, disk: 0, pids: 0 }
export const processesMax = 32_768 // The PID capacity of each node.

export const capacityOf = (capacity: ResourceList): ResourceAmounts => ({
  memory: unitValue(quantity(capacity.memory ?? '0')),
  disk: unitValue(quantity(capacity['ephemeral-storage'] ?? '0')),
  pids: processesMax
})

export interface Shortfall {
  readonly threshold: EvictionThreshold
  readonly minimumFree: Quantity
  readonly available: Quantity
}

export function findShortfalls(capacity: ResourceAmounts, used: ResourceAmounts): readonly Shortfall[] {
  return thresholds.flatMap(threshold => {
    const minimumFree = threshold.minimumFreeOf(capacity[threshold.name])
    const available = capacity[threshold.name] - used[threshold.name]
    return available >= minimumFree
      ? []
      : [
          {
            threshold,
            minimumFree: fromUnits(minimumFree, threshold.format),
            available: fromUnits(available, threshold.format)
          }
        ]
  })
}

/** Returns how much more of a resource must be consumed for the node to just cross its eviction threshold. */
export function amountToExhaust(name: StarvedResource, capacity: ResourceAmounts, used: ResourceAmounts): number {
  const minimumFree = thresholds.find(threshold => threshold.name === name)?.minimumFreeOf(capacity[name]) ?? 0
  return Math.max(0, capacity[name] - used[name] - minimumFree + (name === 'pids' ? 1 : pageBytes))
}
