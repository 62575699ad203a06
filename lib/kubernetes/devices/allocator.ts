// Allocator: gives the claims of one pod devices that one node reaches, all or none (dynamic-resource-allocation, structured, allocator).
//
// Guarantee: a device is given once, unless it is asked for with adminAccess. The search ends: after `stepsMax` devices were tried, it has
// found nothing. Of several solutions it finds the first, in the order of pools, devices and alternatives.

import { getOwn } from '../../runtime/std/index.js'
import type { AllocatedDevice, DeviceAllocation, DeviceClass, DeviceRequest, ExactRequest, ResourceClaim } from '../kinds/index.js'
import { semanticEqual } from '../object/index.js'
import { AllocationFault } from './fault.js'
import type { Pool, PoolDevice } from './pools.js'
import { configurationOf, selectorOf } from './result.js'
import { isWanted } from './selectors.js'

export interface Allocating {
  readonly claims: readonly ResourceClaim[]
  readonly pools: readonly Pool[]
  readonly classes: ReadonlyMap<string, DeviceClass>
  /** Ids of devices that others have. */
  readonly taken: ReadonlySet<string>
}

/** An allocation for each claim, in their order; or none; or why it cannot be known. */
export type Given = { readonly allocations: readonly DeviceAllocation[] | undefined } | { readonly fault: string }

const stepsMax = 100_000
const devicesMax = 32 // Of one claim.

/** One way to satisfy a request. */
export interface Wanted {
  readonly claim: number
  readonly name: string // `request`, or `request/alternative`.
  readonly request: ExactRequest
  readonly class: DeviceClass
  readonly count: number
  /** All that there are: these and no others will do. */
  readonly all: readonly PoolDevice[] | undefined
}

export interface Gift {
  readonly wanted: Wanted
  readonly from: PoolDevice
}

/** All devices of some requests have the same value of an attribute. */
interface Constraint {
  readonly attribute: string
  readonly requests: readonly string[]
  readonly values: unknown[] // Of the devices given so far.
}

export function allocate(allocating: Allocating): Given {
  try {
    return { allocations: new Allocator(allocating).allocate() }
  } catch (error) {
    if (error instanceof AllocationFault) return { fault: error.message }
    throw error
  }
}

class Allocator {
  readonly #allocating: Allocating
  readonly #devices: readonly PoolDevice[]
  readonly #requests: readonly (readonly Wanted[])[]
  readonly #constraints: readonly (readonly Constraint[])[]
  readonly #given: Gift[][]
  #steps = 0

  constructor(allocating: Allocating) {
    const { claims, pools } = allocating
    this.#allocating = allocating
    this.#devices = pools.flatMap(({ devices, fault }) => (fault === undefined ? devices : []))
    this.#given = claims.map(() => [])
    this.#requests = claims.flatMap(({ spec }, claim) => (spec.devices?.requests ?? []).map(request => this.#waysOf(request, claim)))
    this.#constraints = claims.map(({ spec }) =>
      (spec.devices?.constraints ?? []).map(({ matchAttribute = '', requests = [] }) => ({
        attribute: matchAttribute,
        requests,
        values: []
      }))
    )
  }

  allocate(): readonly DeviceAllocation[] | undefined {
    if (!this.#satisfy(0)) {
      const broken = this.#allocating.pools.find(({ fault }) => fault !== undefined)
      if (broken !== undefined) throw new AllocationFault(`pool ${broken.name} is invalid: ${broken.fault}`)
      return undefined
    }
    return this.#allocating.claims.map((claim, index) => {
      const gifts = this.#given[index] as readonly Gift[]
      const config = configurationOf(claim, gifts)
      const nodeSelector = selectorOf(gifts)
      return {
        devices: { results: gifts.map(resultOf), ...(config.length > 0 && { config }) },
        ...(nodeSelector !== undefined && { nodeSelector })
      }
    })
  }

  #waysOf({ name = '', exactly, firstAvailable = [] }: DeviceRequest, claim: number): readonly Wanted[] {
    if (exactly !== undefined) return [this.#wanted(name, exactly, claim)]
    return firstAvailable.map(one => this.#wanted(`${name}/${one.name}`, one, claim))
  }

  #wanted(name: string, request: ExactRequest, claim: number): Wanted {
    const key = keyOf(this.#allocating.claims[claim] as ResourceClaim)
    const itsClass = this.#allocating.classes.get(request.deviceClassName ?? '')
    if (itsClass === undefined) throw new AllocationFault(`request ${name}: device class ${request.deviceClassName} does not exist`)
    const base = { claim, name, request, class: itsClass }
    if (request.allocationMode !== 'All') return { ...base, count: request.count ?? 1, all: undefined }
    for (const { name: pool, isIncomplete, fault } of this.#allocating.pools) {
      const why = isIncomplete ? 'being updated' : fault === undefined ? undefined : 'invalid'
      if (why !== undefined)
        throw new AllocationFault(`claim ${key}, request ${name}: asks for all devices, but resource pool ${pool} is currently ${why}`)
    }
    const all = this.#devices.filter(device => isWanted(device, itsClass, request, key))
    return { ...base, count: all.length, all }
  }

  #satisfy(index: number): boolean {
    const ways = this.#requests[index]
    if (ways === undefined) return true
    return ways.some(wanted => wanted.count > 0 && this.#give(index, wanted, 0, 0))
  }

  /** `from`: devices before it were tried. Which of them is given first makes no difference. */
  #give(index: number, wanted: Wanted, given: number, from: number): boolean {
    if (given === wanted.count) return this.#satisfy(index + 1)
    const gifts = this.#given[wanted.claim] as Gift[]
    if (gifts.length + wanted.count - given > devicesMax) return false
    const { all = this.#devices } = wanted
    const claim = this.#allocating.claims[wanted.claim] as ResourceClaim
    // Of all, none may be left out.
    const last = wanted.all === undefined ? all.length : from + 1
    for (let i = from; i < last; i++) {
      const device = all[i] as PoolDevice
      if (this.#isTaken(device, wanted)) continue
      if (wanted.all === undefined && !isWanted(device, wanted.class, wanted.request, keyOf(claim))) continue
      if (++this.#steps > stepsMax) return false
      if (!this.#agree(device, wanted)) continue
      gifts.push({ wanted, from: device })
      if (this.#give(index, wanted, given + 1, i + 1)) return true
      gifts.pop()
      for (const { values } of this.#constraintsOf(wanted)) values.pop()
    }
    return false
  }

  #isTaken({ id }: PoolDevice, { claim, request }: Wanted): boolean {
    const has = (gifts: readonly Gift[]): boolean => gifts.some(({ from }) => from.id === id)
    if (request.adminAccess === true) return has(this.#given[claim] as readonly Gift[])
    return this.#allocating.taken.has(id) || this.#given.some(has)
  }

  #constraintsOf({ claim, name }: Wanted): readonly Constraint[] {
    const [base = ''] = name.split('/')
    return (this.#constraints[claim] ?? []).filter(
      ({ requests }) => requests.length === 0 || requests.includes(base) || requests.includes(name)
    )
  }

  /** Whether the device may go with those given; then it is counted. */
  #agree(device: PoolDevice, wanted: Wanted): boolean {
    const constraints = this.#constraintsOf(wanted)
    const values = constraints.map(({ attribute }) => attributeOf(device, attribute))
    const agrees = constraints.every(
      ({ values: before }, i) => values[i] !== undefined && (before.length === 0 || semanticEqual(before[0], values[i]))
    )
    if (agrees) for (const [i, constraint] of constraints.entries()) constraint.values.push(values[i])
    return agrees
  }
}

const keyOf = ({ metadata }: ResourceClaim): string => `${metadata.namespace}/${metadata.name}`

/** Names without a domain have the driver's. */
function attributeOf({ device: { attributes = {} }, driver }: PoolDevice, name: string): unknown {
  const [domain, id = ''] = name.split('/')
  return getOwn(attributes, name) ?? (domain === driver ? getOwn(attributes, id) : undefined)
}

const resultOf = ({ wanted, from: { driver, pool, device } }: Gift): AllocatedDevice => ({
  request: wanted.name,
  driver,
  pool,
  ...(device.name !== undefined && { device: device.name }),
  ...(wanted.request.adminAccess === true && { adminAccess: true })
})
