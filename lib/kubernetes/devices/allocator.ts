// Allocates devices that one node can access to the claims of one pod. Either all claims are allocated or none is
// (dynamic-resource-allocation, structured, allocator).
//
// A device is allocated only once, unless it is shareable or requested with `adminAccess`. The search gives up after
// trying `stepsMax` devices. If there are several solutions, it returns the first in the order of pools, devices and
// alternatives.

import { getOwn } from '../../runtime/std/index.js'
import { defaultGates, type Gates } from '../gates/index.js'
import type {
  AllocatedDevice,
  DeviceAllocation,
  DeviceClass,
  DeviceRequest,
  DeviceTaintRule,
  ExactRequest,
  ResourceClaim
} from '../kinds/index.js'
import { semanticEqual } from '../object/index.js'
import { AllocationFault } from './fault.js'
import { type Amounts, consumptionOf, type InUse, Ledger } from './ledger.js'
import type { Pool, PoolDevice } from './pools.js'
import { configurationOf, selectorOf } from './result.js'
import { isWanted } from './selectors.js'
import { preventsAllocation, ruleSelects } from './taints.js'

export interface Allocating extends InUse {
  readonly claims: readonly ResourceClaim[]
  readonly pools: readonly Pool[]
  readonly classes: ReadonlyMap<string, DeviceClass>
  readonly rules?: readonly DeviceTaintRule[]
  readonly nodeName?: string
  readonly gates?: Gates
}

/**
 * One allocation per claim, in order, or undefined if the claims cannot be satisfied. An error means that the search
 * could not be carried out.
 */
export type Given = { readonly allocations: readonly DeviceAllocation[] | undefined } | { readonly fault: string }

const stepsMax = 100_000
const devicesMax = 32 // The maximum number of devices per claim.

/** One way to satisfy a request. */
export interface Wanted {
  readonly claim: number
  readonly name: string // The name has the form `request` or `request/alternative`.
  readonly request: ExactRequest
  readonly class: DeviceClass
  readonly count: number
  /** In allocation mode `All`, these are the matching devices, all of which must be allocated. */
  readonly all: readonly PoolDevice[] | undefined
}

export interface Gift {
  readonly wanted: Wanted
  readonly from: PoolDevice
  /** The capacity consumed from a shared device, or undefined if the whole device is allocated. */
  readonly share: Amounts | undefined
}

/** Requires an attribute to be equal, or to be distinct, across the devices of the listed requests. */
interface Constraint {
  readonly attribute: string
  readonly isDistinct: boolean
  readonly requests: readonly string[]
  readonly values: unknown[] // The attribute values of the devices allocated so far.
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
  readonly #gates: Gates
  readonly #ledger: Ledger
  readonly #offers = new Map<Wanted, Map<PoolDevice, Gift | undefined>>()
  #steps = 0

  constructor(allocating: Allocating) {
    const { claims, pools } = allocating
    this.#allocating = allocating
    this.#gates = allocating.gates ?? defaultGates
    this.#ledger = new Ledger(pools, allocating)
    this.#devices = pools.flatMap(({ devices, fault }) => (fault === undefined ? devices : []))
    this.#given = claims.map(() => [])
    this.#requests = claims.flatMap(({ spec }, claim) => (spec.devices?.requests ?? []).map(request => this.#waysOf(request, claim)))
    this.#constraints = claims.map(({ spec }) =>
      (spec.devices?.constraints ?? []).map(({ matchAttribute, distinctAttribute = '', requests = [] }) => ({
        attribute: matchAttribute ?? distinctAttribute,
        isDistinct: matchAttribute === undefined,
        requests,
        values: []
      }))
    )
  }

  allocate(): readonly DeviceAllocation[] | undefined {
    if (!this.#satisfy(0)) {
      const broken = this.#allocating.pools.find(({ fault }) => fault !== undefined)
      if (broken !== undefined && !this.#gates.has('DRACompletePools'))
        throw new AllocationFault(`pool ${broken.name} is invalid: ${broken.fault}`)
      return undefined
    }
    return this.#allocating.claims.map((claim, index) => {
      const gifts = this.#given[index] as readonly Gift[]
      const config = configurationOf(claim, gifts, this.#gates.has('DRACompactConfiguration'))
      const nodeSelector = selectorOf(gifts, this.#allocating.nodeName)
      return {
        devices: {
          results: gifts.map((gift, at) => resultOf(gift, shareIdOf(claim, at), this.#gates)),
          ...(config.length > 0 && { config })
        },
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
    if (request.capacity !== undefined && !this.#gates.has('DRAConsumableCapacity'))
      throw new AllocationFault(`claim ${key}, request ${name}: has capacity requests, but the DRAConsumableCapacity feature is disabled`)
    const base = { claim, name, request, class: itsClass }
    if (request.allocationMode !== 'All') return { ...base, count: request.count ?? 1, all: undefined }
    for (const { name: pool, isIncomplete, fault } of this.#allocating.pools) {
      const why = isIncomplete ? 'being updated' : fault === undefined ? undefined : 'invalid'
      if (why !== undefined)
        throw new AllocationFault(`claim ${key}, request ${name}: asks for all devices, but resource pool ${pool} is currently ${why}`)
    }
    const all = this.#devices.filter(device => this.#suits(device, base))
    return { ...base, count: all.length, all }
  }

  #suits(from: PoolDevice, { claim, class: itsClass, request }: Pick<Wanted, 'claim' | 'class' | 'request'>): boolean {
    const { device } = from
    if (device.bindingConditions?.length && !this.#gates.has('DRADeviceBindingConditions')) return false
    if (device.consumesCounters?.length && !this.#gates.has('DRAPartitionableDevices')) return false
    if (!isWanted(from, itsClass, request, keyOf(this.#allocating.claims[claim] as ResourceClaim), this.#gates)) return false
    return (request.capacity === undefined && !this.#isShared(from)) || consumptionOf(device, request) !== undefined
  }

  #isShared({ device }: PoolDevice): boolean {
    return device.allowMultipleAllocations === true && this.#gates.has('DRAConsumableCapacity')
  }

  #isTainted({ driver, pool, device }: PoolDevice, { tolerations }: ExactRequest): boolean {
    if (!this.#gates.has('DRADeviceTaints')) return false
    const rules = (this.#allocating.rules ?? []).filter(rule => ruleSelects(rule, driver, pool, device.name))
    return [...(device.taints ?? []), ...rules.map(({ spec }) => spec.taint)].some(taint => preventsAllocation(taint, tolerations))
  }

  /**
   * Returns what the request would get from the device, ignoring other assignments. The result is cached because
   * backtracking needs it repeatedly.
   */
  #offer(from: PoolDevice, wanted: Wanted): Gift | undefined {
    const offers = this.#offers.get(wanted) ?? new Map<PoolDevice, Gift | undefined>()
    if (offers.has(from)) return offers.get(from)
    const share = this.#isShared(from) ? consumptionOf(from.device, wanted.request) : undefined
    const gift = this.#suits(from, wanted) && !this.#isTainted(from, wanted.request) ? { wanted, from, share } : undefined
    this.#offers.set(wanted, offers.set(from, gift))
    return gift
  }

  #satisfy(index: number): boolean {
    const ways = this.#requests[index]
    if (ways === undefined) return true
    return ways.some(wanted => wanted.count > 0 && this.#give(index, wanted, 0, 0))
  }

  /**
   * Tries only the devices from the start index onwards, because the order in which a request's devices are assigned
   * does not matter.
   */
  #give(index: number, wanted: Wanted, given: number, from: number): boolean {
    if (given === wanted.count) return this.#satisfy(index + 1)
    const gifts = this.#given[wanted.claim] as Gift[]
    if (gifts.length + wanted.count - given > devicesMax) return false
    const { all = this.#devices } = wanted
    // In allocation mode `All`, no device may be skipped.
    const last = wanted.all === undefined ? all.length : from + 1
    for (let i = from; i < last; i++) {
      const device = all[i] as PoolDevice
      if (this.#isTaken(device, wanted)) continue
      const gift = this.#offer(device, wanted)
      if (gift === undefined) continue
      if (++this.#steps > stepsMax) return false
      const giveBack = this.#ledger.take(device, gift.share)
      if (giveBack !== undefined && this.#agree(device, wanted)) {
        gifts.push(gift)
        if (this.#give(index, wanted, given + 1, i + 1)) return true
        gifts.pop()
        for (const { values } of this.#constraintsOf(wanted)) values.pop()
      }
      giveBack?.()
    }
    return false
  }

  #isTaken(device: PoolDevice, { claim, request }: Wanted): boolean {
    const { id } = device
    const { taken, shares } = this.#allocating
    const has = (gifts: readonly Gift[]): boolean => gifts.some(({ from, share }) => from.id === id && share === undefined)
    if (request.adminAccess === true) return has(this.#given[claim] as readonly Gift[])
    return taken.has(id) || this.#given.some(has) || (shares?.has(id) === true && !this.#isShared(device))
  }

  #constraintsOf({ claim, name }: Wanted): readonly Constraint[] {
    const [base = ''] = name.split('/')
    return (this.#constraints[claim] ?? []).filter(
      ({ requests }) => requests.length === 0 || requests.includes(base) || requests.includes(name)
    )
  }

  /**
   * Returns whether the device satisfies the constraints together with the devices assigned so far. If so, its
   * attribute values are recorded.
   */
  #agree(device: PoolDevice, wanted: Wanted): boolean {
    const constraints = this.#constraintsOf(wanted)
    const values = constraints.map(({ attribute }) => attributeOf(device, attribute))
    const agrees = constraints.every(
      ({ values: before, isDistinct }, i) =>
        values[i] !== undefined && (isDistinct ? before : before.slice(0, 1)).every(one => semanticEqual(one, values[i]) !== isDistinct)
    )
    if (agrees) for (const [i, constraint] of constraints.entries()) constraint.values.push(values[i])
    return agrees
  }
}

const keyOf = ({ metadata }: ResourceClaim): string => `${metadata.namespace}/${metadata.name}`

/** An attribute name without a domain belongs to the driver's domain. */
function attributeOf({ device: { attributes = {} }, driver }: PoolDevice, name: string): unknown {
  const [domain, id = ''] = name.split('/')
  return getOwn(attributes, name) ?? (domain === driver ? getOwn(attributes, id) : undefined)
}

/** Derives a deterministic UUID by replacing the last byte of the claim's UID with the index of the result. */
const shareIdOf = ({ metadata: { uid = '' } }: ResourceClaim, index: number): string =>
  uid.slice(0, -2) + index.toString(16).padStart(2, '0')

const resultOf = ({ wanted, share, from: { driver, pool, device } }: Gift, shareID: string, gates: Gates): AllocatedDevice => ({
  request: wanted.name,
  driver,
  pool,
  ...(device.name !== undefined && { device: device.name }),
  ...(wanted.request.adminAccess === true && { adminAccess: true }),
  ...(wanted.request.tolerations && gates.has('DRARevisedStrategies') && { tolerations: wanted.request.tolerations }),
  ...(device.bindingConditions && { bindingConditions: device.bindingConditions }),
  ...(device.bindingFailureConditions && { bindingFailureConditions: device.bindingFailureConditions }),
  ...(share && { shareID }),
  ...(share && Object.keys(share).length > 0 && { consumedCapacity: share })
})
