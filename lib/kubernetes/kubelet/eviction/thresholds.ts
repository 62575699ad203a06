// Defines the resources that a node can run out of, and their eviction thresholds. The functions are pure.
//
// The thresholds are upstream's defaults (pkg/kubelet/eviction/defaults_linux.go), plus a PID threshold, which upstream
// has only if it is configured. A node has a single disk, so the imagefs threshold is always reached before the nodefs
// threshold.

import type { ResourceList } from '../../kinds/index.js'
import { fromUnits, type Quantity, quantity, unitValue } from '../../object/index.js'
import { pageBytes } from '../node/usage.js'

export type StarvedResource = 'memory' | 'disk' | 'pids'
export type Amounts = Readonly<Record<StarvedResource, number>> // Memory and disk are in bytes, and `pids` is a number of processes.
export type Pressure = 'MemoryPressure' | 'DiskPressure' | 'PIDPressure'

export interface Threshold {
  readonly name: StarvedResource
  /** The name of the resource in messages and in container requests. */
  readonly resource: string
  readonly pressure: Pressure
  readonly format: Quantity['format']
  /** Returns how much of the given capacity must remain free. */
  readonly leastOf: (capacity: number) => number
}

export const evictionHard = { 'imagefs.available': '15%', 'memory.available': '100Mi', 'nodefs.available': '10%', 'pid.available': '10%' }
const memoryLeastBytes = 100 * 2 ** 20

/** The thresholds, in the order in which upstream reclaims their resources. */
export const thresholds: readonly Threshold[] = [
  { name: 'memory', resource: 'memory', pressure: 'MemoryPressure', format: 'BinarySI', leastOf: () => memoryLeastBytes },
  {
    name: 'disk',
    resource: 'ephemeral-storage',
    pressure: 'DiskPressure',
    format: 'BinarySI',
    leastOf: capacity => Math.floor(capacity * 0.15)
  },
  { name: 'pids', resource: 'pids', pressure: 'PIDPressure', format: 'DecimalSI', leastOf: capacity => Math.floor(capacity * 0.1) }
]

export const nothing: Amounts = { memory: 0, disk: 0, pids: 0 }
export const processesMax = 32_768 // The PID capacity of each node.

export const capacityOf = (capacity: ResourceList): Amounts => ({
  memory: unitValue(quantity(capacity.memory ?? '0')),
  disk: unitValue(quantity(capacity['ephemeral-storage'] ?? '0')),
  pids: processesMax
})

export interface Shortfall {
  readonly of: Threshold
  readonly least: Quantity
  readonly available: Quantity
}

export function shortfalls(capacity: Amounts, used: Amounts): readonly Shortfall[] {
  return thresholds.flatMap(of => {
    const least = of.leastOf(capacity[of.name])
    const available = capacity[of.name] - used[of.name]
    return available >= least ? [] : [{ of, least: fromUnits(least, of.format), available: fromUnits(available, of.format) }]
  })
}

/** Returns how much more of a resource must be consumed for the node to just cross its eviction threshold. */
export function takenBy(name: StarvedResource, capacity: Amounts, used: Amounts): number {
  const least = thresholds.find(one => one.name === name)?.leastOf(capacity[name]) ?? 0
  return Math.max(0, capacity[name] - used[name] - least + (name === 'pids' ? 1 : pageBytes))
}
