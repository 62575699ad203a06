// Tracks the devices of device plugins and their allocation to containers. It does no I/O, and follows upstream's
// cm/devicemanager without NUMA topology.

import type { Container, Pod } from '../../../kinds/index.js'
import { quantity, unitValue } from '../../../object/index.js'
import type { DeviceGifts } from './messages.js'

/** The devices of one resource that are allocated to a container. `gifts` is the plugin's response to the Allocate call. */
export interface Given {
  readonly pod: string // The pod's UID.
  readonly container: string
  readonly resource: string
  readonly devices: readonly string[]
  readonly gifts: DeviceGifts
}

export interface PoolState {
  readonly resources: readonly string[] // The resource names that plugins have registered.
  readonly given: readonly Given[]
}

export class DevicePool {
  /** Whether each device is healthy, keyed by resource name and then by device ID. */
  readonly devices = new Map<string, ReadonlyMap<string, boolean>>()
  given: readonly Given[] = []

  constructor({ resources, given }: PoolState = { resources: [], given: [] }) {
    for (const resource of resources) this.devices.set(resource, new Map())
    this.given = given
  }

  get state(): PoolState {
    return { resources: [...this.devices.keys()], given: this.given }
  }

  /** The total and the healthy number of devices for each resource. */
  get counts(): ReadonlyMap<string, { readonly capacity: number; readonly allocatable: number }> {
    return new Map(
      [...this.devices].map(([name, all]) => [name, { capacity: all.size, allocatable: [...all.values()].filter(Boolean).length }])
    )
  }

  /** Returns how many devices of each plugin resource the container requests. */
  wanted({ resources: its }: Container): readonly (readonly [resource: string, count: number])[] {
    return Object.entries(its?.limits ?? {}).flatMap(([name, amount]) => {
      const count = this.devices.has(name) ? unitValue(quantity(amount)) : 0
      return count > 0 ? [[name, count] as const] : []
    })
  }

  of(pod: Pod, container: string): readonly Given[] {
    return this.given.filter(one => one.pod === pod.metadata.uid && one.container === container)
  }

  /**
   * Returns the free devices and the reusable devices that the allocation must include, or an error message if there
   * are not enough.
   */
  choice(
    resource: string,
    count: number,
    reusable: readonly string[]
  ): { readonly free: readonly string[]; readonly first: readonly string[] } | string {
    const well = [...(this.devices.get(resource) ?? [])].flatMap(([id, isWell]) => (isWell ? [id] : []))
    if (well.length === 0) return `no healthy devices present; cannot allocate unhealthy devices ${resource}`
    const first = reusable.filter(id => well.includes(id)).slice(0, count)
    const taken = new Set(this.given.filter(one => one.resource === resource).flatMap(({ devices }) => devices))
    const free = well.filter(id => !taken.has(id)).sort()
    const missing = count - first.length
    if (free.length >= missing) return { free, first }
    return `requested number of devices unavailable for ${resource}. Requested: ${missing}, Available: ${free.length}`
  }

  release(pod: string): boolean {
    const left = this.given.filter(one => one.pod !== pod)
    const isLess = left.length < this.given.length
    this.given = left
    return isLess
  }
}
