// Tracks what remains of the counters that the partitions of a device share, and of the capacity of devices that
// several claims may use.
//
// Neither is ever overcommitted. A shared device consumes its counters once, however many claims use it.

import { getOwn } from '../../runtime/std/index.js'
import type { Device, ExactRequest, RequestPolicy } from '../kinds/index.js'
import { formatQuantity, quantity } from '../object/index.js'
import type { DevicePool, PoolDevice } from './pools.js'

export type CapacityAmounts = Record<string, string>

/** The devices that are allocated to other claims, by device ID. */
export interface DevicesInUse {
  readonly taken: ReadonlySet<string>
  /** The capacity consumed by each allocation of a shared device. */
  readonly shares?: ReadonlyMap<string, readonly CapacityAmounts[]>
}

type LedgerEntries = readonly (readonly [account: string, nano: bigint])[]

const nanoOf = (amount = '0'): bigint => quantity(amount).nano

const countersOf = ({ driver, pool, device }: PoolDevice): LedgerEntries =>
  (device.consumesCounters ?? []).flatMap(({ counterSet, counters = {} }) =>
    Object.entries(counters).map(
      ([name, { value }]) => [`${driver}/${pool} ${counterSet} ${name}`, nanoOf(value)] as const
    )
  )

const capacityOf = (id: string, amounts: CapacityAmounts = {}): LedgerEntries =>
  Object.entries(amounts).map(([name, value]) => [`${id} ${name}`, nanoOf(value)])

export class CapacityLedger {
  readonly #remaining = new Map<string, bigint>()
  readonly #shared = new Set<string>()

  constructor(pools: readonly DevicePool[], { taken, shares }: DevicesInUse) {
    for (const { name: pool, counterSets, allDevices } of pools) {
      for (const [set, counters] of counterSets)
        for (const [name, { value }] of Object.entries(counters))
          this.#remaining.set(`${pool} ${set} ${name}`, nanoOf(value))
      for (const poolDevice of allDevices) {
        const { id, device } = poolDevice
        if (taken.has(id) || shares?.has(id)) this.#adjust(countersOf(poolDevice), -1n)
        if (device.allowMultipleAllocations !== true) continue
        for (const [name, { value }] of Object.entries(device.capacity ?? {}))
          this.#remaining.set(`${id} ${name}`, nanoOf(value))
        for (const share of shares?.get(id) ?? []) this.#adjust(capacityOf(id, share), -1n)
        if (shares?.has(id)) this.#shared.add(id)
      }
    }
  }

  /**
   * Reserves the device, or a share of it. Returns a function that undoes the reservation, or undefined if not enough
   * remains.
   */
  take(device: PoolDevice, share: CapacityAmounts | undefined): (() => void) | undefined {
    const isFirst = !this.#shared.has(device.id)
    const entries = [...(isFirst ? countersOf(device) : []), ...capacityOf(device.id, share)]
    if (entries.some(([account, nano]) => nano > (this.#remaining.get(account) ?? 0n))) return undefined
    this.#adjust(entries, -1n)
    if (share !== undefined) this.#shared.add(device.id)
    return () => {
      this.#adjust(entries, 1n)
      if (isFirst) this.#shared.delete(device.id)
    }
  }

  #adjust(entries: LedgerEntries, sign: bigint): void {
    for (const [account, nano] of entries)
      this.#remaining.set(account, (this.#remaining.get(account) ?? 0n) + sign * nano)
  }
}

/**
 * Returns how much of each capacity of a device the request consumes, or undefined if even an unused device could not
 * satisfy it.
 */
export function consumptionOf({ capacity = {} }: Device, request: ExactRequest): CapacityAmounts | undefined {
  const requests = request.capacity?.requests ?? {}
  if (Object.keys(requests).some(name => !Object.hasOwn(capacity, name))) return undefined
  const amounts: [string, string][] = []
  for (const [name, { value = '0', requestPolicy = {} }] of Object.entries(capacity)) {
    const requested = getOwn(requests, name)
    const amount =
      requested === undefined ? (requestPolicy.default ?? value) : roundUpToPolicy(requested, requestPolicy)
    if (amount === undefined || nanoOf(amount) < 0n || nanoOf(amount) > nanoOf(value)) return undefined
    amounts.push([name, amount])
  }
  return Object.fromEntries(amounts)
}

const nanosPerUnit = 1_000_000_000n
const roundUpToMultiple = (nano: bigint, step: bigint): bigint => ((nano + step - 1n) / step) * step

function roundUpToPolicy(
  requested: string,
  { validValues = [], validRange: { min, max, step } = {} }: RequestPolicy
): string | undefined {
  if (validValues.length > 0) return validValues.find(value => nanoOf(value) >= nanoOf(requested))
  if (min === undefined) return requested
  if (nanoOf(requested) < nanoOf(min)) return min
  let amount = requested
  if (step !== undefined && nanoOf(step) > 0n) {
    // Steps are counted in whole units.
    const toWholeUnits = (text: string): bigint => roundUpToMultiple(nanoOf(text), nanosPerUnit)
    amount = formatQuantity({
      ...quantity(step),
      nano: toWholeUnits(min) + roundUpToMultiple(toWholeUnits(requested) - toWholeUnits(min), toWholeUnits(step))
    })
  }
  return max !== undefined && nanoOf(amount) > nanoOf(max) ? undefined : amount
}
