// Indexes the published devices by pool and by the nodes that can access them (dynamic-resource-allocation, structured,
// pools).
//
// Only the slices of a pool's newest generation count. Pools are sorted by name, except that those whose devices have
// binding conditions come last.

import { addTo, getOwn } from '../../runtime/std/index.js'
import { defaultGates } from '../gates/index.js'
import type { Counters, Device, DevicePlace, ResourceSlice } from '../kinds/index.js'

/** The properties of a node by which a slice selects it. */
export interface DeviceNode {
  readonly name: string
  isSelected(selector: NonNullable<DevicePlace['nodeSelector']>): boolean
}

export interface PoolDevice {
  readonly id: string // The ID has the form `driver/pool/device`.
  readonly driver: string
  readonly pool: string
  readonly device: Device
  readonly slice: ResourceSlice
}

export interface Pool {
  readonly name: string // The name has the form `driver/pool`.
  readonly devices: readonly PoolDevice[]
  /** This includes the devices that the node cannot access, because they consume the same counters. */
  readonly all: readonly PoolDevice[]
  readonly counterSets: ReadonlyMap<string, Counters>
  /** True if some of the pool's slices have not been published yet. */
  readonly isIncomplete: boolean
  readonly fault: string | undefined
}

export class DevicePools {
  readonly #slices = new Map<string, ResourceSlice>()
  readonly #ofNodes = new Map<string, Set<ResourceSlice>>()
  readonly #ofPools = new Map<string, Set<ResourceSlice>>()
  readonly #shared = new Set<ResourceSlice>() // The slices that are not local to a single node.

  set(slice: ResourceSlice): void {
    this.delete(slice)
    this.#slices.set(slice.metadata.name ?? '', slice)
    this.#ofPools.set(poolNameOf(slice), (this.#ofPools.get(poolNameOf(slice)) ?? new Set()).add(slice))
    const { nodeName = '' } = slice.spec
    if (nodeName === '') this.#shared.add(slice)
    else this.#ofNodes.set(nodeName, (this.#ofNodes.get(nodeName) ?? new Set()).add(slice))
  }

  delete({ metadata }: ResourceSlice): void {
    const known = this.#slices.get(metadata.name ?? '')
    if (known === undefined) return
    this.#slices.delete(metadata.name ?? '')
    this.#shared.delete(known)
    const pool = this.#ofPools.get(poolNameOf(known))
    if (pool?.delete(known) === true && pool.size === 0) this.#ofPools.delete(poolNameOf(known))
    const { nodeName = '' } = known.spec
    const own = this.#ofNodes.get(nodeName)
    if (own?.delete(known) === true && own.size === 0) this.#ofNodes.delete(nodeName)
  }

  /** The devices of the newest generation of a pool (`driver/pool`), or of all pools. */
  published(pool?: string): PoolDevice[] {
    return (pool === undefined ? [...this.#ofPools.keys()] : [pool]).flatMap(name => devicesIn(this.#newest(name)))
  }

  #newest(pool: string): ResourceSlice[] {
    return newestOf([...(this.#ofPools.get(pool) ?? [])])
  }

  within(node: DeviceNode, gates = defaultGates): readonly Pool[] {
    const reaches = ({ allNodes, nodeName, nodeSelector }: DevicePlace): boolean =>
      allNodes === true || nodeName === node.name || (nodeSelector !== undefined && node.isSelected(nodeSelector))
    const isPerDevice = ({ spec }: ResourceSlice): boolean => spec.perDeviceNodeSelection === true && gates.has('DRAPartitionableDevices')
    const shared = [...this.#shared].filter(slice => (isPerDevice(slice) ? slice.spec.devices?.some(reaches) : reaches(slice.spec)))
    const reached = new Map<string, ResourceSlice[]>()
    for (const slice of [...(this.#ofNodes.get(node.name) ?? []), ...shared]) addTo(reached, poolNameOf(slice), slice)
    const pools = [...reached].flatMap(([name, slices]): Pool[] => {
      const own = newestOf(slices)
      const whole = isComplete(own) || !gates.has('DRACompletePools') ? own : this.#newest(name)
      if (!whole.includes(own[0] as ResourceSlice)) return [] // The pool has a newer generation that this node cannot access.
      const isIncomplete = !isComplete(whole)
      const pool = isIncomplete && gates.has('DRACompletePools') ? poolOf([], []) : poolOf(own, whole)
      return [{ ...pool, name, isIncomplete, devices: pool.devices.filter(({ slice, device }) => !isPerDevice(slice) || reaches(device)) }]
    })
    const waits = ({ devices }: Pool): number => Number(devices.some(({ device }) => device.bindingConditions !== undefined))
    return pools.sort((a, b) => waits(a) - waits(b) || (a.name < b.name ? -1 : 1))
  }
}

const poolNameOf = ({ spec }: ResourceSlice): string => `${spec.driver}/${spec.pool?.name}`
const generationOf = ({ spec }: ResourceSlice): number => spec.pool?.generation ?? 0
const isComplete = (slices: readonly ResourceSlice[]): boolean => slices.length === slices[0]?.spec.pool?.resourceSliceCount

function newestOf(slices: readonly ResourceSlice[]): ResourceSlice[] {
  const newest = slices.reduce((max, slice) => Math.max(max, generationOf(slice)), 0)
  return slices.filter(slice => generationOf(slice) === newest).sort((a, b) => ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1))
}

const devicesIn = (slices: readonly ResourceSlice[]): PoolDevice[] =>
  slices.flatMap(slice => {
    const { driver = '', pool, devices = [] } = slice.spec
    return devices.map(device => ({ id: `${poolNameOf(slice)}/${device.name}`, driver, pool: pool?.name ?? '', device, slice }))
  })

function poolOf(own: readonly ResourceSlice[], whole: readonly ResourceSlice[]): Omit<Pool, 'name' | 'isIncomplete'> {
  const devices = devicesIn(own)
  const all = own === whole ? devices : devicesIn(whole)
  const sets = whole.flatMap(({ spec }) => spec.sharedCounters ?? [])
  const counterSets = new Map(sets.map(({ name = '', counters = {} }) => [name, counters]))
  const lacksCounter = ({ device: { consumesCounters = [] } }: PoolDevice): boolean =>
    consumesCounters.some(({ counterSet = '', counters = {} }) =>
      Object.keys(counters).some(name => getOwn(counterSets.get(counterSet), name) === undefined)
    )
  const seen = new Set<string>()
  const twice = devices.find(({ id }) => seen.size === seen.add(id).size)
  const ofCounters = counterSets.size < sets.length || all.some(lacksCounter) ? 'duplicate or missing counters' : undefined
  return { devices, all, counterSets, fault: twice === undefined ? ofCounters : `duplicate device name ${twice.device.name}` }
}
