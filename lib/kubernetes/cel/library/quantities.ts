// The CEL functions for resource quantities such as `1.5Gi` (apiserver, pkg/cel/library/quantity.go).

import { addQuantities, compareQuantities, parseQuantity, type Quantity, subtractQuantities } from '../../object/index.js'
import { Failure, Special, type Value } from '../values/value.js'
import { type Library, typeNames } from './signature.js'

const nanosPerUnit = 1_000_000_000n
const intMax = 2n ** 63n - 1n

export class Amount extends Special {
  readonly type = typeNames.Quantity as (typeof typeNames)[string]
  readonly quantity: Quantity

  constructor(quantity: Quantity) {
    super()
    this.quantity = quantity
  }

  equals(other: Special): boolean {
    return other instanceof Amount && other.quantity.nano === this.quantity.nano
  }
}

const ofInt = (value: bigint): Amount => new Amount({ nano: value * nanosPerUnit, format: 'DecimalExponent' })

function integerOf({ quantity: { nano } }: Amount): bigint | undefined {
  const value = nano / nanosPerUnit
  return nano % nanosPerUnit === 0n && value <= intMax && value >= -intMax - 1n ? value : undefined
}

const order = (a: Amount, b: Amount): number => compareQuantities(a.quantity, b.quantity)
const add = (a: Amount, b: Amount): Value => new Amount(addQuantities(a.quantity, b.quantity))
const subtract = (a: Amount, b: Amount): Value => new Amount(subtractQuantities(a.quantity, b.quantity))

export const quantities: Library = {
  quantity: {
    '(string) -> Quantity': (text: string) => {
      const parsed = parseQuantity(text)
      return parsed.ok ? new Amount(parsed.quantity) : new Failure(parsed.fault)
    }
  },
  isQuantity: { '(string) -> bool': (text: string) => parseQuantity(text).ok },
  sign: { '(Quantity) -> int': ({ quantity: { nano } }: Amount) => (nano > 0n ? 1n : nano < 0n ? -1n : 0n) },
  isInteger: { 'Quantity.() -> bool': (amount: Amount) => integerOf(amount) !== undefined },
  asInteger: { 'Quantity.() -> int': (amount: Amount) => integerOf(amount) ?? new Failure('cannot convert value to integer') },
  asApproximateFloat: { 'Quantity.() -> double': ({ quantity: { nano } }: Amount) => Number(nano) / 1e9 },
  isGreaterThan: { 'Quantity.(Quantity) -> bool': (a: Amount, b: Amount) => order(a, b) > 0 },
  isLessThan: { 'Quantity.(Quantity) -> bool': (a: Amount, b: Amount) => order(a, b) < 0 },
  compareTo: { 'Quantity.(Quantity) -> int': (a: Amount, b: Amount) => BigInt(order(a, b)) },
  add: { 'Quantity.(Quantity) -> Quantity': add, 'Quantity.(int) -> Quantity': (a: Amount, b: bigint) => add(a, ofInt(b)) },
  sub: { 'Quantity.(Quantity) -> Quantity': subtract, 'Quantity.(int) -> Quantity': (a: Amount, b: bigint) => subtract(a, ofInt(b)) }
}
