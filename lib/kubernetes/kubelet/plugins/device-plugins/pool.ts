// Tracks the devices of device plugins and their allocation to containers. It does no I/O, and follows upstream's
// cm/devicemanager without NUMA topology.

import type { Container, Pod } from '../../../kinds/index.js'
import { quantity, unitValue } from '../../../object/index.js'
import type { ContainerAllocateResponse } from './messages.js'

/**
 * The devices of one resource that are allocated to a container. `gifts` is the plugin's response to the Allocate call.
 */
export interface DeviceAllocation {
  readonly pod: string // The pod's UID.
  readonly container: string
  readonly resource: string
  readonly devices: readonly string[]
  readonly gifts: ContainerAllocateResponse
}

export interface PoolState {
  readonly resources: readonly string[] // The resource names that plugins have registered.
  readonly given: readonly DeviceAllocation[]
}

export class DevicePool {
  /** Whether each device is healthy, keyed by resource name and then by device ID. */
  readonly devices = new Map<string, ReadonlyMap<string, boolean>>()
  given: readonly DeviceAllocation[] = []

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
      [...this.devices].map(([name, all]) => [
        name,
        { capacity: all.size, allocatable: [...all.values()].filter(Boolean).length }
      ])
    )
  }

  /** Returns how many devices of each plugin resource the container requests. */
  requestedBy({ resources }: Container): readonly (readonly [resource: string, count: number])[] {
    return Object.entries(resources?.limits ?? {}).flatMap(([name, amount]) => {
      const count = this.devices.has(name) ? unitValue(quantity(amount)) : 0
      return count > 0 ? [[name, count] as const] : []
    })
  }

  allocationsOf(pod: Pod, container: string): readonly DeviceAllocation[] {
    return this.given.filter(allocation => allocation.pod === pod.metadata.uid && allocation.container === container)
  }

  /**
   * Returns the free devices and the reusable devices that the allocation must include, or an error message if there
   * are not enough.
   */
  candidates(
    resource: string,
    count: number,
    reusable: readonly string[]
  ): { readonly free: readonly string[]; readonly required: readonly string[] } | string {
    const healthy = [...(this.devices.get(resource) ?? [])].flatMap(([id, isHealthy]) => (isHealthy ? [id] : []))
    if (healthy.length === 0) return `no healthy devices present; cannot allocate unhealthy devices ${resource}`
    const required = reusable.filter(id => healthy.includes(id)).slice(0, count)
    const allocated = new Set(
      this.given.filter(allocation => allocation.resource === resource).flatMap(({ devices }) => devices)
    )
    const free = healthy.filter(id => !allocated.has(id)).sort()
    const missing = count - required.length
    if (free.length >= missing) return { free, required }
    return `requested number of devices unavailable for ${resource}. Requested: ${missing}, Available: ${free.length}`
  }

  release(pod: string): boolean {
    const remaining = this.given.filter(allocation => allocation.pod !== pod)
    const isChanged = remaining.length < this.given.length
    this.given = remaining
    return isChanged
  }
}
