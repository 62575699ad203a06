// The CEL functions for resource quantities such as `1.5Gi` (apiserver, pkg/cel/library/quantity.go).

import {
  addQuantities,
  compareQuantities,
  parseQuantity,
  type Quantity,
  subtractQuantities
} from '../../object/index.js'
import { ErrorValue, OpaqueValue, type Value } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'

const nanosPerUnit = 1_000_000_000n
const intMax = 2n ** 63n - 1n

export class QuantityValue extends OpaqueValue {
  readonly type = typesByName.Quantity as (typeof typesByName)[string]
  readonly quantity: Quantity

  constructor(quantity: Quantity) {
    super()
    this.quantity = quantity
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof QuantityValue && other.quantity.nano === this.quantity.nano
  }
}

const fromInt = (value: bigint): QuantityValue =>
  new QuantityValue({ nano: value * nanosPerUnit, format: 'DecimalExponent' })

function integerOf({ quantity: { nano } }: QuantityValue): bigint | undefined {
  const value = nano / nanosPerUnit
  return nano % nanosPerUnit === 0n && value <= intMax && value >= -intMax - 1n ? value : undefined
}

const compare = (a: QuantityValue, b: QuantityValue): number => compareQuantities(a.quantity, b.quantity)
const add = (a: QuantityValue, b: QuantityValue): Value => new QuantityValue(addQuantities(a.quantity, b.quantity))
const subtract = (a: QuantityValue, b: QuantityValue): Value =>
  new QuantityValue(subtractQuantities(a.quantity, b.quantity))

export const quantitiesLibrary: FunctionLibrary = {
  quantity: {
    '(string) -> Quantity': (text: string) => {
      const parsed = parseQuantity(text)
      return parsed.ok ? new QuantityValue(parsed.quantity) : new ErrorValue(parsed.fault)
    }
  },
  isQuantity: { '(string) -> bool': (text: string) => parseQuantity(text).ok },
  sign: { '(Quantity) -> int': ({ quantity: { nano } }: QuantityValue) => (nano > 0n ? 1n : nano < 0n ? -1n : 0n) },
  isInteger: { 'Quantity.() -> bool': (amount: QuantityValue) => integerOf(amount) !== undefined },
  asInteger: {
    'Quantity.() -> int': (amount: QuantityValue) =>
      integerOf(amount) ?? new ErrorValue('cannot convert value to integer')
  },
  asApproximateFloat: { 'Quantity.() -> double': ({ quantity: { nano } }: QuantityValue) => Number(nano) / 1e9 },
  isGreaterThan: { 'Quantity.(Quantity) -> bool': (a: QuantityValue, b: QuantityValue) => compare(a, b) > 0 },
  isLessThan: { 'Quantity.(Quantity) -> bool': (a: QuantityValue, b: QuantityValue) => compare(a, b) < 0 },
  compareTo: { 'Quantity.(Quantity) -> int': (a: QuantityValue, b: QuantityValue) => BigInt(compare(a, b)) },
  add: {
    'Quantity.(Quantity) -> Quantity': add,
    'Quantity.(int) -> Quantity': (a: QuantityValue, b: bigint) => add(a, fromInt(b))
  },
  sub: {
    'Quantity.(Quantity) -> Quantity': subtract,
    'Quantity.(int) -> Quantity': (a: QuantityValue, b: bigint) => subtract(a, fromInt(b))
  }
}
