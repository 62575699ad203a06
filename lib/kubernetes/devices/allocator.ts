// Allocates devices that one node can access to the claims of one pod. Either all claims are allocated or none is
// (dynamic-resource-allocation, structured, allocator).
//
// A device is allocated only once, unless it is shareable or requested with `adminAccess`. The search gives up after
// trying `stepsMax` devices. If there are several solutions, it returns the first in the order of pools, devices and
// alternatives.

import { getOwn } from '../../runtime/std/index.js'
import { defaultGates, type Gates } from '../feature-gates/index.js'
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
import { AllocationError } from './allocation-error.js'
import { configurationOf, nodeSelectorOf } from './build-config-and-node-selector.js'
import { type CapacityAmounts, CapacityLedger, consumptionOf, type DevicesInUse } from './capacity-ledger.js'
import type { DevicePool, PoolDevice } from './pools.js'
import { matchesRequest } from './selectors.js'
import { preventsAllocation, ruleSelects } from './taints.js'

export interface AllocationInput extends DevicesInUse {
  readonly claims: readonly ResourceClaim[]
  readonly pools: readonly DevicePool[]
  readonly classes: ReadonlyMap<string, DeviceClass>
  readonly rules?: readonly DeviceTaintRule[]
  readonly nodeName?: string
  readonly gates?: Gates
}

/**
 * One allocation per claim, in order, or undefined if the claims cannot be satisfied. An error means that the search
 * could not be carried out.
 */
export type AllocationOutcome =
  { readonly allocations: readonly DeviceAllocation[] | undefined } | { readonly error: string }

const stepsMax = 100_000
const devicesMax = 32 // The maximum number of devices per claim.

/** One way to satisfy a request. */
export interface RequestAlternative {
  readonly claimIndex: number
  readonly name: string // The name has the form `request` or `request/alternative`.
  readonly request: ExactRequest
  readonly class: DeviceClass
  readonly count: number
  /** In allocation mode `All`, these are the matching devices, all of which must be allocated. */
  readonly requiredDevices: readonly PoolDevice[] | undefined
}

export interface DeviceAssignment {
  readonly alternative: RequestAlternative
  readonly poolDevice: PoolDevice
  /** The capacity consumed from a shared device, or undefined if the whole device is allocated. */
  readonly share: CapacityAmounts | undefined
}

/** Requires an attribute to be equal, or to be distinct, across the devices of the listed requests. */
interface Constraint {
  readonly attribute: string
  readonly isDistinct: boolean
  readonly requests: readonly string[]
  readonly values: unknown[] // The attribute values of the devices allocated so far.
}

export function allocate(input: AllocationInput): AllocationOutcome {
  try {
    return { allocations: new Allocator(input).allocate() }
  } catch (error) {
    if (error instanceof AllocationError) return { error: error.message }
    throw error
  }
}

class Allocator {
  readonly #input: AllocationInput
  readonly #devices: readonly PoolDevice[]
  readonly #requests: readonly (readonly RequestAlternative[])[]
  readonly #constraints: readonly (readonly Constraint[])[]
  readonly #assignments: DeviceAssignment[][]
  readonly #gates: Gates
  readonly #ledger: CapacityLedger
  readonly #candidateCache = new Map<RequestAlternative, Map<PoolDevice, DeviceAssignment | undefined>>()
  #steps = 0

  constructor(input: AllocationInput) {
    const { claims, pools } = input
    this.#input = input
    this.#gates = input.gates ?? defaultGates
    this.#ledger = new CapacityLedger(pools, input)
    this.#devices = pools.flatMap(({ devices, error }) => (error === undefined ? devices : []))
    this.#assignments = claims.map(() => [])
    this.#requests = claims.flatMap(({ spec }, claim) =>
      (spec.devices?.requests ?? []).map(request => this.#alternativesOf(request, claim))
    )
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
      const invalidPool = this.#input.pools.find(({ error }) => error !== undefined)
      if (invalidPool !== undefined && !this.#gates.has('DRACompletePools'))
        throw new AllocationError(`pool ${invalidPool.name} is invalid: ${invalidPool.error}`)
      return undefined
    }
    return this.#input.claims.map((claim, index) => {
      const assignments = this.#assignments[index] as readonly DeviceAssignment[]
      const config = configurationOf(claim, assignments, this.#gates.has('DRACompactConfiguration'))
      const nodeSelector = nodeSelectorOf(assignments, this.#input.nodeName)
      return {
        devices: {
          results: assignments.map((assignment, position) =>
            resultOf(assignment, shareIdOf(claim, position), this.#gates)
          ),
          ...(config.length > 0 && { config })
        },
        ...(nodeSelector !== undefined && { nodeSelector })
      }
    })
  }

  #alternativesOf(
    { name = '', exactly, firstAvailable = [] }: DeviceRequest,
    claim: number
  ): readonly RequestAlternative[] {
    if (exactly !== undefined) return [this.#resolveAlternative(name, exactly, claim)]
    return firstAvailable.map(subRequest => this.#resolveAlternative(`${name}/${subRequest.name}`, subRequest, claim))
  }

  #resolveAlternative(name: string, request: ExactRequest, claimIndex: number): RequestAlternative {
    const key = keyOf(this.#input.claims[claimIndex] as ResourceClaim)
    const deviceClass = this.#input.classes.get(request.deviceClassName ?? '')
    if (deviceClass === undefined)
      throw new AllocationError(`request ${name}: device class ${request.deviceClassName} does not exist`)
    if (request.capacity !== undefined && !this.#gates.has('DRAConsumableCapacity'))
      throw new AllocationError(
        `claim ${key}, request ${name}: has capacity requests, but the DRAConsumableCapacity feature is disabled`
      )
    const base = { claimIndex, name, request, class: deviceClass }
    if (request.allocationMode !== 'All') return { ...base, count: request.count ?? 1, requiredDevices: undefined }
    for (const { name: pool, isIncomplete, error } of this.#input.pools) {
      const poolState = isIncomplete ? 'being updated' : error === undefined ? undefined : 'invalid'
      if (poolState !== undefined)
        throw new AllocationError(
          `claim ${key}, request ${name}: asks for all devices, but resource pool ${pool} is currently ${poolState}`
        )
    }
    const candidates = this.#devices.filter(device => this.#isEligible(device, base))
    return { ...base, count: candidates.length, requiredDevices: candidates }
  }

  #isEligible(
    poolDevice: PoolDevice,
    { claimIndex, class: deviceClass, request }: Pick<RequestAlternative, 'claimIndex' | 'class' | 'request'>
  ): boolean {
    const { device } = poolDevice
    if (device.bindingConditions?.length && !this.#gates.has('DRADeviceBindingConditions')) return false
    if (device.consumesCounters?.length && !this.#gates.has('DRAPartitionableDevices')) return false
    if (
      !matchesRequest(
        poolDevice,
        deviceClass,
        request,
        keyOf(this.#input.claims[claimIndex] as ResourceClaim),
        this.#gates
      )
    )
      return false
    return (
      (request.capacity === undefined && !this.#isShared(poolDevice)) || consumptionOf(device, request) !== undefined
    )
  }

  #isShared({ device }: PoolDevice): boolean {
    return device.allowMultipleAllocations === true && this.#gates.has('DRAConsumableCapacity')
  }

  #isTainted({ driver, pool, device }: PoolDevice, { tolerations }: ExactRequest): boolean {
    if (!this.#gates.has('DRADeviceTaints')) return false
    const rules = (this.#input.rules ?? []).filter(rule => ruleSelects(rule, driver, pool, device.name))
    return [...(device.taints ?? []), ...rules.map(({ spec }) => spec.taint)].some(taint =>
      preventsAllocation(taint, tolerations)
    )
  }

  /**
   * Returns what the request would get from the device, ignoring other assignments. The result is cached because
   * backtracking needs it repeatedly.
   */
  #candidateAssignment(poolDevice: PoolDevice, alternative: RequestAlternative): DeviceAssignment | undefined {
    const offers = this.#candidateCache.get(alternative) ?? new Map<PoolDevice, DeviceAssignment | undefined>()
    if (offers.has(poolDevice)) return offers.get(poolDevice)
    const share = this.#isShared(poolDevice) ? consumptionOf(poolDevice.device, alternative.request) : undefined
    const assignment =
      this.#isEligible(poolDevice, alternative) && !this.#isTainted(poolDevice, alternative.request)
        ? { alternative, poolDevice, share }
        : undefined
    this.#candidateCache.set(alternative, offers.set(poolDevice, assignment))
    return assignment
  }

  #satisfy(index: number): boolean {
    const alternatives = this.#requests[index]
    if (alternatives === undefined) return true
    return alternatives.some(alternative => alternative.count > 0 && this.#assignDevices(index, alternative, 0, 0))
  }

  /**
   * Tries only the devices from the start index onwards, because the order in which a request's devices are assigned
   * does not matter.
   */
  #assignDevices(index: number, alternative: RequestAlternative, assignedCount: number, startIndex: number): boolean {
    if (assignedCount === alternative.count) return this.#satisfy(index + 1)
    const assignments = this.#assignments[alternative.claimIndex] as DeviceAssignment[]
    if (assignments.length + alternative.count - assignedCount > devicesMax) return false
    const { requiredDevices = this.#devices } = alternative
    // In allocation mode `All`, no device may be skipped.
    const endIndex = alternative.requiredDevices === undefined ? requiredDevices.length : startIndex + 1
    for (let i = startIndex; i < endIndex; i++) {
      const device = requiredDevices[i] as PoolDevice
      if (this.#isTaken(device, alternative)) continue
      const assignment = this.#candidateAssignment(device, alternative)
      if (assignment === undefined) continue
      if (++this.#steps > stepsMax) return false
      const release = this.#ledger.take(device, assignment.share)
      if (release !== undefined && this.#tryAddToConstraints(device, alternative)) {
        assignments.push(assignment)
        if (this.#assignDevices(index, alternative, assignedCount + 1, i + 1)) return true
        assignments.pop()
        for (const { values } of this.#constraintsOf(alternative)) values.pop()
      }
      release?.()
    }
    return false
  }

  #isTaken(device: PoolDevice, { claimIndex, request }: RequestAlternative): boolean {
    const { id } = device
    const { taken, shares } = this.#input
    const holdsExclusively = (assignments: readonly DeviceAssignment[]): boolean =>
      assignments.some(({ poolDevice, share }) => poolDevice.id === id && share === undefined)
    if (request.adminAccess === true)
      return holdsExclusively(this.#assignments[claimIndex] as readonly DeviceAssignment[])
    return (
      taken.has(id) || this.#assignments.some(holdsExclusively) || (shares?.has(id) === true && !this.#isShared(device))
    )
  }

  #constraintsOf({ claimIndex, name }: RequestAlternative): readonly Constraint[] {
    const [base = ''] = name.split('/')
    return (this.#constraints[claimIndex] ?? []).filter(
      ({ requests }) => requests.length === 0 || requests.includes(base) || requests.includes(name)
    )
  }

  /**
   * Returns whether the device satisfies the constraints together with the devices assigned so far. If so, its
   * attribute values are recorded.
   */
  #tryAddToConstraints(device: PoolDevice, alternative: RequestAlternative): boolean {
    const constraints = this.#constraintsOf(alternative)
    const values = constraints.map(({ attribute }) => attributeOf(device, attribute))
    const isSatisfied = constraints.every(
      ({ values: assignedValues, isDistinct }, i) =>
        values[i] !== undefined &&
        (isDistinct ? assignedValues : assignedValues.slice(0, 1)).every(
          value => semanticEqual(value, values[i]) !== isDistinct
        )
    )
    if (isSatisfied) for (const [i, constraint] of constraints.entries()) constraint.values.push(values[i])
    return isSatisfied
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

const resultOf = (
  { alternative, share, poolDevice: { driver, pool, device } }: DeviceAssignment,
  shareID: string,
  gates: Gates
): AllocatedDevice => ({
  request: alternative.name,
  driver,
  pool,
  ...(device.name !== undefined && { device: device.name }),
  ...(alternative.request.adminAccess === true && { adminAccess: true }),
  ...(alternative.request.tolerations &&
    gates.has('DRARevisedStrategies') && { tolerations: alternative.request.tolerations }),
  ...(device.bindingConditions && { bindingConditions: device.bindingConditions }),
  ...(device.bindingFailureConditions && { bindingFailureConditions: device.bindingFailureConditions }),
  ...(share && { shareID }),
  ...(share && Object.keys(share).length > 0 && { consumedCapacity: share })
})
