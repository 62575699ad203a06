// Folds constant expressions: literals, lists and maps of constants, and conversions of constants such as
// `duration('1h')`. As with upstream's optimizer, they are computed once and cost nothing at run time.

import { findOverloads } from '../library/index.js'
import type { Call, Expression, ListLiteral, MapLiteral } from '../syntax/expression.js'
import { CostMeter } from '../values/cost-meter.js'
import { matchesType } from '../values/runtime-typing.js'
import { ErrorValue, List, type MapEntry, type MapKey, MapValue, toMapKey, type Value } from '../values/value.js'

const conversions = new Set([
  'bool',
  'bytes',
  'double',
  'duration',
  'dyn',
  'int',
  'string',
  'timestamp',
  'type',
  'uint'
])
/** This is enough to convert any literal that fits into an expression. */
const conversionCostMax = 100_000

/** Returns undefined if the expression is not constant and must be evaluated at run time. */
export function foldConstant(expression: Expression): Value | undefined {
  switch (expression.kind) {
    case 'literal':
      return expression.value
    case 'list':
      return foldList(expression)
    case 'map':
      return foldMap(expression)
    case 'call':
      return foldConversion(expression)
    default:
      return undefined
  }
}

function foldConversion({ name, args: [argument], target }: Call): Value | undefined {
  const value =
    target !== undefined || argument === undefined || !conversions.has(name) ? undefined : foldConstant(argument)
  if (value === undefined) return undefined
  const overload = findOverloads(name)?.find(
    ({ isMember, paramTypes: [type] }) => !isMember && type !== undefined && matchesType(value, type)
  )
  const result = overload?.run(value, new CostMeter(conversionCostMax))
  return result instanceof ErrorValue ? undefined : result
}

function foldList({ items }: ListLiteral): Value | undefined {
  const values: Value[] = []
  for (const { value, isOptional } of items) {
    const item = isOptional ? undefined : foldConstant(value)
    if (item === undefined) return undefined
    values.push(item)
  }
  return new List(values)
}

function foldMap(expression: MapLiteral): Value | undefined {
  const entries = new Map<MapKey, MapEntry>()
  for (const { key, value, isOptional } of expression.entries) {
    const [name, item] = isOptional ? [] : [foldConstant(key), foldConstant(value)]
    const mapKey = name === undefined ? undefined : toMapKey(name)
    if (mapKey === undefined || item === undefined) return undefined
    entries.set(mapKey, { key: name as Value, value: item })
  }
  return new MapValue(entries)
}
