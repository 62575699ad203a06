// Implements `'%d of %s'.format([1, 'x'])`, as cel-go's string library does for the English locale (ext/formatting.go).

import { formatType } from '../checking/static-datatype-definitions.js'
import type { CostMeter } from '../values/cost-meter.js'
import { typeOf } from '../values/runtime-typing.js'
import { Duration, ErrorValue, List, MapValue, Timestamp, TypeValue, Uint, type Value } from '../values/value.js'
import { formatDouble, formatFixed, fractionDigitsMax } from './go-number-format.js'
import { formatDuration, formatTimestamp } from './time-format.js'

const precisionDefault = 6
/** Formatting an item takes longer than reading it, so it counts as several units of work. */
const workPerItem = 10

export function formatString(template: string, list: List, meter: CostMeter): Value {
  const { items } = list
  let used = 0
  let failure: ErrorValue | undefined
  const text = template.replace(
    /%(?:%|(?:\.(\d+))?(.?))/gs,
    (clause, precision: string | undefined, letter: string | undefined) => {
      if (clause === '%%' || failure !== undefined) return '%'
      const item = items[used++]
      const result =
        item === undefined
          ? new ErrorValue(`index ${used - 1} out of range`)
          : formatItem(item, letter ?? '', precision, meter)
      if (typeof result === 'string') return result
      failure = result
      return ''
    }
  )
  return failure ?? text
}

type FormatResult = string | ErrorValue

function formatItem(item: Value, letter: string, precision: string | undefined, meter: CostMeter): FormatResult {
  const digits = precision === undefined ? precisionDefault : Number(precision)
  if (digits > fractionDigitsMax)
    return new ErrorValue(`precision ${digits} exceeds maximum allowed precision ${fractionDigitsMax}`)
  switch (letter) {
    case 's':
      return formatValue(item, meter)
    case 'd':
      return integerOf(item)?.toString() ?? formattingError('decimal clause can only be used on integers', item)
    case 'f':
      return (
        formatNumber(item, value => formatFixedPoint(value, digits)) ??
        formattingError('fixed-point clause can only be used on doubles', item)
      )
    case 'e':
      return (
        formatNumber(item, value => formatScientific(value, digits)) ??
        formattingError('scientific clause can only be used on doubles', item)
      )
    case 'b':
      if (typeof item === 'boolean') return item ? '1' : '0'
      return integerOf(item)?.toString(2) ?? formattingError('only integers and bools can be formatted as binary', item)
    case 'o':
      return integerOf(item)?.toString(8) ?? formattingError('octal clause can only be used on integers', item)
    case 'x':
    case 'X': {
      const text = hexDigitsOf(item)
      if (text === undefined)
        return formattingError('only integers, byte buffers, and strings can be formatted as hex', item)
      return letter === 'x' ? text : text.toUpperCase()
    }
    default:
      return new ErrorValue(`could not parse formatting clause: unrecognized formatting clause "${letter}"`)
  }
}

const formattingError = (message: string, item: Value): ErrorValue =>
  new ErrorValue(`error during formatting: ${message}, was given ${formatType({ ...typeOf(item), parameters: [] })}`)

const integerOf = (item: Value): bigint | undefined =>
  typeof item === 'bigint' ? item : item instanceof Uint ? item.value : undefined

function formatNumber(item: Value, format: (value: number) => string): string | undefined {
  if (item === 'NaN') return 'NaN'
  if (item === 'Infinity') return '∞'
  if (item === '-Infinity') return '-∞'
  if (typeof item !== 'number') return undefined
  if (Number.isNaN(item)) return 'NaN'
  return Number.isFinite(item) ? format(item) : item > 0 ? '∞' : '-∞'
}

/** Formats a number with commas as thousands separators. */
const formatFixedPoint = (value: number, digits: number): string =>
  formatFixed(value, digits).replace(/\B(?=(?:\d{3})+(?:\.|$))(?<!\.\d*)/g, ',')

const superscriptDigits = '⁰¹²³⁴⁵⁶⁷⁸⁹'

function formatScientific(value: number, digits: number): string {
  const [number = '', exponent = ''] = value.toExponential(digits).split('e')
  const power = exponent
    .slice(1)
    .padStart(2, '0')
    .replace(/\d/g, digit => superscriptDigits[Number(digit)] as string)
  return `${number}×10${exponent.startsWith('-') ? '⁻' : ''}${power}`
}

function hexDigitsOf(item: Value): string | undefined {
  const bytes = typeof item === 'string' ? new TextEncoder().encode(item) : item
  if (bytes instanceof Uint8Array) return bytes.toHex()
  return integerOf(item)?.toString(16)
}

function formatValue(item: Value, meter: CostMeter): FormatResult {
  meter.addWork(workPerItem)
  if (typeof item === 'string') {
    meter.addWork(item.length >> 2)
    return item
  }
  if (item === null || typeof item === 'boolean' || typeof item === 'bigint') return String(item)
  if (typeof item === 'number') return formatDouble(item)
  if (item instanceof Uint) return String(item.value)
  if (item instanceof Duration) return formatDuration(item)
  if (item instanceof Timestamp) return formatTimestamp(item)
  if (item instanceof TypeValue) return formatType({ ...item.type, parameters: [] })
  if (item instanceof Uint8Array) return new TextDecoder().decode(item)
  if (item instanceof List)
    return joinInBrackets(
      '[',
      item.items.map(element => formatLiteral(element, meter)),
      ']'
    )
  if (!(item instanceof MapValue)) {
    return formattingError(
      'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
      item
    )
  }
  const entries = [...item.entries.values()].map(({ key, value }) => {
    const [left, right] = [formatLiteral(key, meter), formatLiteral(value, meter)]
    return typeof left !== 'string' ? left : typeof right !== 'string' ? right : `${left}:${right}`
  })
  return joinInBrackets(
    '{',
    entries.sort((a, b) => (String(a) < String(b) ? -1 : 1)),
    '}'
  )
}

function joinInBrackets(open: string, parts: readonly FormatResult[], close: string): FormatResult {
  return parts.find(part => part instanceof ErrorValue) ?? `${open}${parts.join(', ')}${close}`
}

/** Formats an element of a list or map in the syntax of a CEL literal. */
function formatLiteral(item: Value, meter: CostMeter): FormatResult {
  if (typeof item === 'number' && Number.isFinite(item)) return formatFixed(item, precisionDefault)
  const text = formatValue(item, meter)
  if (typeof text !== 'string') return text
  if (typeof item === 'string' || typeof item === 'number') return JSON.stringify(text)
  if (item instanceof Uint8Array) return `b${JSON.stringify(text)}`
  if (item instanceof Duration) return `duration(${JSON.stringify(text)})`
  return item instanceof Timestamp ? `timestamp(${JSON.stringify(text)})` : text
}
