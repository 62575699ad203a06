// Converts JSON to CEL values without a schema, inferring the types from the data. Nested values are converted on first
// access.

import { List, type MapEntry, type MapKey, MapValue, type Value } from '../values/value.js'

export function untypedJsonToValue(data: unknown): Value {
  if (typeof data === 'string' || typeof data === 'boolean' || typeof data === 'bigint') return data
  if (typeof data === 'number') return Number.isInteger(data) ? BigInt(data) : data
  if (Array.isArray(data)) return new List(() => data.map(untypedJsonToValue))
  if (typeof data !== 'object' || data === null) return null
  return new MapValue(() => {
    const entries = Object.entries(data).filter(([, value]) => value !== undefined)
    return new Map<MapKey, MapEntry>(entries.map(([key, value]) => [key, { key, value: untypedJsonToValue(value) }]))
  })
}
