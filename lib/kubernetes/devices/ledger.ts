// Tracks what remains of the counters that the partitions of a device share, and of the capacity of devices that
// several claims may use.
//
// Neither is ever overcommitted. A shared device consumes its counters once, however many claims use it.

import { getOwn } from '../../runtime/std/index.js'
import type { Device, ExactRequest, RequestPolicy } from '../kinds/index.js'
import { formatQuantity, quantity } from '../object/index.js'
import type { Pool, PoolDevice } from './pools.js'

export type Amounts = Record<string, string>

/** The devices that are allocated to other claims, by device ID. */
export interface InUse {
  readonly taken: ReadonlySet<string>
  /** The capacity consumed by each allocation of a shared device. */
  readonly shares?: ReadonlyMap<string, readonly Amounts[]>
}

type Entries = readonly (readonly [account: string, nano: bigint])[]

const nanoOf = (amount = '0'): bigint => quantity(amount).nano

const countersOf = ({ driver, pool, device }: PoolDevice): Entries =>
  (device.consumesCounters ?? []).flatMap(({ counterSet, counters = {} }) =>
    Object.entries(counters).map(([name, { value }]) => [`${driver}/${pool} ${counterSet} ${name}`, nanoOf(value)] as const)
  )

const capacityOf = (id: string, amounts: Amounts = {}): Entries =>
  Object.entries(amounts).map(([name, value]) => [`${id} ${name}`, nanoOf(value)])

export class Ledger {
  readonly #left = new Map<string, bigint>()
  readonly #shared = new Set<string>()

  constructor(pools: readonly Pool[], { taken, shares }: InUse) {
    for (const { name: pool, counterSets, all } of pools) {
      for (const [set, counters] of counterSets)
        for (const [name, { value }] of Object.entries(counters)) this.#left.set(`${pool} ${set} ${name}`, nanoOf(value))
      for (const one of all) {
        const { id, device } = one
        if (taken.has(id) || shares?.has(id)) this.#book(countersOf(one), -1n)
        if (device.allowMultipleAllocations !== true) continue
        for (const [name, { value }] of Object.entries(device.capacity ?? {})) this.#left.set(`${id} ${name}`, nanoOf(value))
        for (const share of shares?.get(id) ?? []) this.#book(capacityOf(id, share), -1n)
        if (shares?.has(id)) this.#shared.add(id)
      }
    }
  }

  /** Reserves the device, or a share of it. Returns a function that undoes the reservation, or undefined if not enough remains. */
  take(device: PoolDevice, share: Amounts | undefined): (() => void) | undefined {
    const isFirst = !this.#shared.has(device.id)
    const entries = [...(isFirst ? countersOf(device) : []), ...capacityOf(device.id, share)]
    if (entries.some(([account, nano]) => nano > (this.#left.get(account) ?? 0n))) return undefined
    this.#book(entries, -1n)
    if (share !== undefined) this.#shared.add(device.id)
    return () => {
      this.#book(entries, 1n)
      if (isFirst) this.#shared.delete(device.id)
    }
  }

  #book(entries: Entries, sign: bigint): void {
    for (const [account, nano] of entries) this.#left.set(account, (this.#left.get(account) ?? 0n) + sign * nano)
  }
}

/** Returns how much of each capacity of a device the request consumes, or undefined if even an unused device could not satisfy it. */
export function consumptionOf({ capacity = {} }: Device, request: ExactRequest): Amounts | undefined {
  const wanted = request.capacity?.requests ?? {}
  if (Object.keys(wanted).some(name => !Object.hasOwn(capacity, name))) return undefined
  const amounts: [string, string][] = []
  for (const [name, { value = '0', requestPolicy = {} }] of Object.entries(capacity)) {
    const asked = getOwn(wanted, name)
    const amount = asked === undefined ? (requestPolicy.default ?? value) : roundedUp(asked, requestPolicy)
    if (amount === undefined || nanoOf(amount) < 0n || nanoOf(amount) > nanoOf(value)) return undefined
    amounts.push([name, amount])
  }
  return Object.fromEntries(amounts)
}

const unit = 1_000_000_000n
const multipleAbove = (nano: bigint, step: bigint): bigint => ((nano + step - 1n) / step) * step

function roundedUp(asked: string, { validValues = [], validRange: { min, max, step } = {} }: RequestPolicy): string | undefined {
  if (validValues.length > 0) return validValues.find(value => nanoOf(value) >= nanoOf(asked))
  if (min === undefined) return asked
  if (nanoOf(asked) < nanoOf(min)) return min
  let amount = asked
  if (step !== undefined && nanoOf(step) > 0n) {
    // Steps are counted in whole units.
    const whole = (text: string): bigint => multipleAbove(nanoOf(text), unit)
    amount = formatQuantity({ ...quantity(step), nano: whole(min) + multipleAbove(whole(asked) - whole(min), whole(step)) })
  }
  return max !== undefined && nanoOf(amount) > nanoOf(max) ? undefined : amount
}
