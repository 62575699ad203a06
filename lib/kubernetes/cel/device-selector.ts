// Compiles and evaluates the CEL expressions that select devices for a device request or a DeviceClass
// (dynamic-resource-allocation, cel/compile.go).
//
// Every evaluation terminates. A failed evaluation returns an error and never counts as a match.

import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import { parseQuantity } from '../object/index.js'
import { mapOf, type Type, types } from './checking/static-datatype-definitions.js'
import { type CompiledExpression, compileExpression } from './compile.js'
import { evaluationCostMax } from './cost-limits.js'
import { typesByName } from './library/index.js'
import { QuantityValue } from './library/quantities.js'
import { parseSemver } from './library/semver.js'
import { CostExceeded, CostMeter } from './values/cost-meter.js'
import { ErrorValue, type MapEntry, type MapKey, MapValue, type Value } from './values/value.js'

/** The fields of a device in a ResourceSlice that a selector can read. */
export interface SelectableDevice {
  readonly allowMultipleAllocations?: boolean
  readonly attributes?: Readonly<Record<string, DeviceValue>>
  readonly capacity?: Readonly<Record<string, { readonly value?: string }>>
}

export interface DeviceValue {
  readonly bool?: boolean
  readonly int?: number
  readonly string?: string
  readonly version?: string
}

export type DeviceSelectorResult =
  | { readonly ok: true; readonly selector: CompiledDeviceSelector }
  | { readonly ok: false; readonly error: string; readonly exceedsCostLimit?: true }

const { string, dyn } = types
const fields: Readonly<Record<string, Type>> = {
  driver: string,
  attributes: mapOf(string, mapOf(string, dyn)),
  capacity: mapOf(string, mapOf(string, typesByName.Quantity as Type))
}
const deviceType: Type = {
  kind: 'object',
  name: 'kubernetes.DRADevice',
  parameters: [],
  field: name => getOwn(fields, name)
}
const shareableType: Type = {
  ...deviceType,
  field: name => (name === 'allowMultipleAllocations' ? types.bool : getOwn(fields, name))
}

// The size limits that the API enforces on a device.
const driverCharactersMax = 63
const valueCharactersMax = 64
const propertiesMax = 32

/**
 * Returns the maximum size of the value at a path. The path consists of `device`, a field name, and any nested
 * segments.
 */
function sizeAt([, field, ...inner]: readonly string[]): number | undefined {
  if (field === 'driver') return driverCharactersMax
  if (field === 'attributes' && inner.length >= 2) return valueCharactersMax
  return inner.at(-1) === '@keys' ? driverCharactersMax : propertiesMax
}

/** Pass `gates` for a new expression, and omit it for a stored one. */
export function compileDeviceSelector(expression: string, gates?: Gates): DeviceSelectorResult {
  const device = gates?.has('DRAConsumableCapacity') === false ? deviceType : shareableType
  const result = compileExpression(expression, { variables: { device }, sizeAt, hasBindings: true, gates })
  if (!result.ok) return result
  const { compiled } = result
  const { kind, name } = compiled.type
  if (kind !== 'bool' && kind !== 'dyn')
    return { ok: false, error: `must evaluate to bool or the unknown type, not ${name}` }
  if (compiled.costMax > evaluationCostMax)
    return { ok: false, error: 'too complex, exceeds cost limit', exceedsCostLimit: true }
  return { ok: true, selector: new CompiledDeviceSelector(compiled) }
}

export class CompiledDeviceSelector {
  readonly #compiled: CompiledExpression

  constructor(compiled: CompiledExpression) {
    this.#compiled = compiled
  }

  /** Returns whether the device matches, or an error message if the evaluation fails. */
  matches(
    driver: string,
    { attributes = {}, capacity = {}, allowMultipleAllocations = false }: SelectableDevice
  ): boolean | string {
    const device = dictionary({
      driver,
      allowMultipleAllocations,
      attributes: groupByDomain(driver, attributes, attributeValue),
      capacity: groupByDomain(driver, capacity, ({ value = '' }) => {
        const parsed = parseQuantity(value)
        return parsed.ok ? new QuantityValue(parsed.quantity) : new ErrorValue(parsed.fault)
      })
    })
    try {
      const result = this.#compiled.program.run({ device }, new CostMeter(evaluationCostMax))
      if (result instanceof ErrorValue) return result.text
      return typeof result === 'boolean' ? result : 'CEL result could not be converted to bool'
    } catch (error) {
      if (error instanceof CostExceeded) return error.message
      throw error
    }
  }
}

function attributeValue({ bool, int, string: text, version }: DeviceValue): Value {
  if (int !== undefined) return BigInt(int)
  return bool ?? text ?? (version === undefined ? new ErrorValue('unsupported attribute value') : parseSemver(version))
}

/**
 * Groups attributes or capacities by domain. An unqualified name belongs to the driver's domain. Looking up an unknown
 * domain yields an empty map instead of an error.
 */
function groupByDomain<T>(
  driver: string,
  properties: Readonly<Record<string, T>>,
  read: (property: T) => Value
): MapValue {
  const domains: Record<string, Record<string, Value>> = {}
  for (const [name, property] of Object.entries(properties)) {
    const slashIndex = name.indexOf('/')
    const domain = slashIndex < 0 ? driver : name.slice(0, slashIndex)
    const domainValues = getOwn(domains, domain) ?? {}
    setOwn(domainValues, name.slice(slashIndex + 1), read(property))
    setOwn(domains, domain, domainValues)
  }
  return new DomainMap(
    entriesOf(
      Object.fromEntries(Object.entries(domains).map(([domain, domainValues]) => [domain, dictionary(domainValues)]))
    )
  )
}

class DomainMap extends MapValue {
  override at(key: Value): Value {
    return this.get(key) ?? empty
  }
}

const entriesOf = (values: Readonly<Record<string, Value>>): ReadonlyMap<MapKey, MapEntry> =>
  new Map(Object.entries(values).map(([key, value]) => [key, { key, value }]))
const dictionary = (values: Readonly<Record<string, Value>>): MapValue => new MapValue(entriesOf(values))
const empty = dictionary({})
