// Folds constant expressions: literals, lists and maps of constants, and conversions of constants such as
// `duration('1h')`. As with upstream's optimizer, they are computed once and cost nothing at run time.

import { functionsOf } from '../library/index.js'
import type { Call, Expression, ListLiteral, MapLiteral } from '../syntax/expression.js'
import { fits } from '../values/kind.js'
import { Meter } from '../values/meter.js'
import { Dictionary, type Entry, Failure, type Key, keyOf, List, type Value } from '../values/value.js'

const conversions = new Set(['bool', 'bytes', 'double', 'duration', 'dyn', 'int', 'string', 'timestamp', 'type', 'uint'])
/** This is enough to convert any literal that fits into an expression. */
const conversionCostMax = 100_000

/** Returns undefined if the expression is not constant and must be evaluated at run time. */
export function constantOf(expression: Expression): Value | undefined {
  switch (expression.kind) {
    case 'literal':
      return expression.value
    case 'list':
      return listOf(expression)
    case 'map':
      return mapOf(expression)
    case 'call':
      return converted(expression)
    default:
      return undefined
  }
}

function converted({ name, parts: [part], target }: Call): Value | undefined {
  const value = target !== undefined || part === undefined || !conversions.has(name) ? undefined : constantOf(part)
  if (value === undefined) return undefined
  const overload = functionsOf(name)?.find(({ isMember, takes: [type] }) => !isMember && type !== undefined && fits(value, type))
  const result = overload?.run(value, new Meter(conversionCostMax))
  return result instanceof Failure ? undefined : result
}

function listOf({ items }: ListLiteral): Value | undefined {
  const values: Value[] = []
  for (const { value, isOptional } of items) {
    const item = isOptional ? undefined : constantOf(value)
    if (item === undefined) return undefined
    values.push(item)
  }
  return new List(values)
}

function mapOf(expression: MapLiteral): Value | undefined {
  const entries = new Map<Key, Entry>()
  for (const { key, value, isOptional } of expression.entries) {
    const [name, item] = isOptional ? [] : [constantOf(key), constantOf(value)]
    const known = name === undefined ? undefined : keyOf(name)
    if (known === undefined || item === undefined) return undefined
    entries.set(known, { key: name as Value, value: item })
  }
  return new Dictionary(entries)
}
