// Indexes the published devices by pool and by the nodes that can access them (dynamic-resource-allocation, structured,
// pools).
//
// Only the slices of a pool's newest generation count. Pools are sorted by name, except that those whose devices have
// binding conditions come last.

import { getOwn } from '../../runtime/std/index.js'
import { defaultGates } from '../feature-gates/index.js'
import type { Counters, Device, DeviceNodeSelection, ResourceSlice } from '../kinds/index.js'

/** The properties of a node by which a slice selects it. */
export interface DeviceNode {
  readonly name: string
  isSelected(selector: NonNullable<DeviceNodeSelection['nodeSelector']>): boolean
}

export interface PoolDevice {
  readonly id: string // The ID has the form `driver/pool/device`.
  readonly driver: string
  readonly pool: string
  readonly device: Device
  readonly slice: ResourceSlice
}

export interface DevicePool {
  readonly name: string // The name has the form `driver/pool`.
  readonly devices: readonly PoolDevice[]
  /** This includes the devices that the node cannot access, because they consume the same counters. */
  readonly allDevices: readonly PoolDevice[]
  readonly counterSets: ReadonlyMap<string, Counters>
  /** True if some of the pool's slices have not been published yet. */
  readonly isIncomplete: boolean
  readonly error: string | undefined
}

export class DevicePools {
  readonly #slices = new Map<string, ResourceSlice>()
  readonly #slicesByNode = new Map<string, Set<ResourceSlice>>()
  readonly #slicesByPool = new Map<string, Set<ResourceSlice>>()
  readonly #multiNodeSlices = new Set<ResourceSlice>() // The slices that are not local to a single node.

  set(slice: ResourceSlice): void {
    this.delete(slice)
    this.#slices.set(slice.metadata.name ?? '', slice)
    this.#slicesByPool.getOrInsertComputed(poolNameOf(slice), () => new Set()).add(slice)
    const { nodeName = '' } = slice.spec
    if (nodeName === '') this.#multiNodeSlices.add(slice)
    else this.#slicesByNode.getOrInsertComputed(nodeName, () => new Set()).add(slice)
  }

  delete({ metadata }: ResourceSlice): void {
    const existing = this.#slices.get(metadata.name ?? '')
    if (existing === undefined) return
    this.#slices.delete(metadata.name ?? '')
    this.#multiNodeSlices.delete(existing)
    const pool = this.#slicesByPool.get(poolNameOf(existing))
    if (pool?.delete(existing) === true && pool.size === 0) this.#slicesByPool.delete(poolNameOf(existing))
    const { nodeName = '' } = existing.spec
    const nodeSlices = this.#slicesByNode.get(nodeName)
    if (nodeSlices?.delete(existing) === true && nodeSlices.size === 0) this.#slicesByNode.delete(nodeName)
  }

  /** The devices of the newest generation of a pool (`driver/pool`), or of all pools. */
  published(pool?: string): PoolDevice[] {
    return (pool === undefined ? [...this.#slicesByPool.keys()] : [pool]).flatMap(name => devicesIn(this.#newest(name)))
  }

  #newest(pool: string): ResourceSlice[] {
    return newestOf([...(this.#slicesByPool.get(pool) ?? [])])
  }

  within(node: DeviceNode, gates = defaultGates): readonly DevicePool[] {
    const isAccessible = ({ allNodes, nodeName, nodeSelector }: DeviceNodeSelection): boolean =>
      allNodes === true || nodeName === node.name || (nodeSelector !== undefined && node.isSelected(nodeSelector))
    const isPerDevice = ({ spec }: ResourceSlice): boolean =>
      spec.perDeviceNodeSelection === true && gates.has('DRAPartitionableDevices')
    const shared = [...this.#multiNodeSlices].filter(slice =>
      isPerDevice(slice) ? slice.spec.devices?.some(isAccessible) : isAccessible(slice.spec)
    )
    const accessibleByPool = Map.groupBy([...(this.#slicesByNode.get(node.name) ?? []), ...shared], slice =>
      poolNameOf(slice)
    )
    const pools = [...accessibleByPool].flatMap(([name, slices]): DevicePool[] => {
      const nodeSlices = newestOf(slices)
      const allSlices = isComplete(nodeSlices) || !gates.has('DRACompletePools') ? nodeSlices : this.#newest(name)
      // The pool has a newer generation that this node cannot access.
      if (!allSlices.includes(nodeSlices[0] as ResourceSlice)) return []
      const isIncomplete = !isComplete(allSlices)
      const pool = isIncomplete && gates.has('DRACompletePools') ? buildPool([], []) : buildPool(nodeSlices, allSlices)
      return [
        {
          ...pool,
          name,
          isIncomplete,
          devices: pool.devices.filter(({ slice, device }) => !isPerDevice(slice) || isAccessible(device))
        }
      ]
    })
    const bindingConditionRank = ({ devices }: DevicePool): number =>
      Number(devices.some(({ device }) => device.bindingConditions !== undefined))
    return pools.sort((a, b) => bindingConditionRank(a) - bindingConditionRank(b) || (a.name < b.name ? -1 : 1))
  }
}

const poolNameOf = ({ spec }: ResourceSlice): string => `${spec.driver}/${spec.pool?.name}`
const generationOf = ({ spec }: ResourceSlice): number => spec.pool?.generation ?? 0
const isComplete = (slices: readonly ResourceSlice[]): boolean =>
  slices.length === slices[0]?.spec.pool?.resourceSliceCount

function newestOf(slices: readonly ResourceSlice[]): ResourceSlice[] {
  const newest = slices.reduce((max, slice) => Math.max(max, generationOf(slice)), 0)
  return slices
    .filter(slice => generationOf(slice) === newest)
    .sort((a, b) => ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1))
}

const devicesIn = (slices: readonly ResourceSlice[]): PoolDevice[] =>
  slices.flatMap(slice => {
    const { driver = '', pool, devices = [] } = slice.spec
    return devices.map(device => ({
      id: `${poolNameOf(slice)}/${device.name}`,
      driver,
      pool: pool?.name ?? '',
      device,
      slice
    }))
  })

function buildPool(
  nodeSlices: readonly ResourceSlice[],
  allSlices: readonly ResourceSlice[]
): Omit<DevicePool, 'name' | 'isIncomplete'> {
  const devices = devicesIn(nodeSlices)
  const allDevices = nodeSlices === allSlices ? devices : devicesIn(allSlices)
  const sets = allSlices.flatMap(({ spec }) => spec.sharedCounters ?? [])
  const counterSets = new Map(sets.map(({ name = '', counters = {} }) => [name, counters]))
  const lacksCounter = ({ device: { consumesCounters = [] } }: PoolDevice): boolean =>
    consumesCounters.some(({ counterSet = '', counters = {} }) =>
      Object.keys(counters).some(name => getOwn(counterSets.get(counterSet), name) === undefined)
    )
  const seen = new Set<string>()
  const duplicate = devices.find(({ id }) => seen.size === seen.add(id).size)
  const counterError =
    counterSets.size < sets.length || allDevices.some(lacksCounter) ? 'duplicate or missing counters' : undefined
  return {
    devices,
    allDevices,
    counterSets,
    error: duplicate === undefined ? counterError : `duplicate device name ${duplicate.device.name}`
  }
}
