// Compiles and evaluates the CEL expressions that select devices for a device request or a DeviceClass
// (dynamic-resource-allocation, cel/compile.go).
//
// Every evaluation terminates. A failed evaluation returns an error and never counts as a match.

import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { Gates } from '../gates/index.js'
import { parseQuantity } from '../object/index.js'
import { mapOf, type Type, types } from './checking/typing.js'
import { type Compiled, compileExpression } from './compile.js'
import { typeNames } from './library/index.js'
import { Amount } from './library/quantities.js'
import { parseVersion } from './library/versions.js'
import { evaluationCostMax } from './limits.js'
import { CostExceeded, Meter } from './values/meter.js'
import { Dictionary, type Entry, Failure, type Key, type Value } from './values/value.js'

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
  | { readonly ok: true; readonly selector: CompiledSelector }
  | { readonly ok: false; readonly fault: string; readonly isCostly?: true }

const { string, dyn } = types
const fields: Readonly<Record<string, Type>> = {
  driver: string,
  attributes: mapOf(string, mapOf(string, dyn)),
  capacity: mapOf(string, mapOf(string, typeNames.Quantity as Type))
}
const deviceType: Type = { kind: 'object', name: 'kubernetes.DRADevice', parts: [], field: name => getOwn(fields, name) }
const shareableType: Type = { ...deviceType, field: name => (name === 'allowMultipleAllocations' ? types.bool : getOwn(fields, name)) }

// The size limits that the API enforces on a device.
const driverCharactersMax = 63
const valueCharactersMax = 64
const propertiesMax = 32

/** Returns the maximum size of the value at a path. The path consists of `device`, a field name, and any nested segments. */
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
  if (kind !== 'bool' && kind !== 'dyn') return { ok: false, fault: `must evaluate to bool or the unknown type, not ${name}` }
  if (compiled.costMax > evaluationCostMax) return { ok: false, fault: 'too complex, exceeds cost limit', isCostly: true }
  return { ok: true, selector: new CompiledSelector(compiled) }
}

export class CompiledSelector {
  readonly #compiled: Compiled

  constructor(compiled: Compiled) {
    this.#compiled = compiled
  }

  /** Returns whether the device matches, or an error message if the evaluation fails. */
  matches(driver: string, { attributes = {}, capacity = {}, allowMultipleAllocations = false }: SelectableDevice): boolean | string {
    const device = dictionary({
      driver,
      allowMultipleAllocations,
      attributes: byDomain(driver, attributes, attributeValue),
      capacity: byDomain(driver, capacity, ({ value = '' }) => {
        const parsed = parseQuantity(value)
        return parsed.ok ? new Amount(parsed.quantity) : new Failure(parsed.fault)
      })
    })
    try {
      const result = this.#compiled.program.run({ device }, new Meter(evaluationCostMax))
      if (result instanceof Failure) return result.text
      return typeof result === 'boolean' ? result : 'CEL result could not be converted to bool'
    } catch (error) {
      if (error instanceof CostExceeded) return error.message
      throw error
    }
  }
}

function attributeValue({ bool, int, string: text, version }: DeviceValue): Value {
  if (int !== undefined) return BigInt(int)
  return bool ?? text ?? (version === undefined ? new Failure('unsupported attribute value') : parseVersion(version))
}

/**
 * Groups attributes or capacities by domain. An unqualified name belongs to the driver's domain. Looking up an unknown
 * domain yields an empty map instead of an error.
 */
function byDomain<T>(driver: string, properties: Readonly<Record<string, T>>, read: (property: T) => Value): Dictionary {
  const domains: Record<string, Record<string, Value>> = {}
  for (const [name, property] of Object.entries(properties)) {
    const at = name.indexOf('/')
    const domain = at < 0 ? driver : name.slice(0, at)
    const known = getOwn(domains, domain) ?? {}
    setOwn(known, name.slice(at + 1), read(property))
    setOwn(domains, domain, known)
  }
  return new Domains(entriesOf(Object.fromEntries(Object.entries(domains).map(([domain, known]) => [domain, dictionary(known)]))))
}

class Domains extends Dictionary {
  override at(key: Value): Value {
    return this.get(key) ?? empty
  }
}

const entriesOf = (values: Readonly<Record<string, Value>>): ReadonlyMap<Key, Entry> =>
  new Map(Object.entries(values).map(([key, value]) => [key, { key, value }]))
const dictionary = (values: Readonly<Record<string, Value>>): Dictionary => new Dictionary(entriesOf(values))
const empty = dictionary({})
