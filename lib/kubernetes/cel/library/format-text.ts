// Implements `'%d of %s'.format([1, 'x'])`, as cel-go's string library does for the English locale (ext/formatting.go).

import { hexOf } from '../../../runtime/std/index.js'
import { formatType } from '../checking/typing.js'
import { typeOf } from '../values/kind.js'
import type { Meter } from '../values/meter.js'
import { Dictionary, Duration, Failure, List, Timestamp, TypeValue, Uint, type Value } from '../values/value.js'
import { fixedText, formatDouble, fractionDigitsMax } from './numbers.js'
import { formatDuration, formatTimestamp } from './time-text.js'

const precisionDefault = 6
/** Formatting an item takes longer than reading it, so it counts as several units of work. */
const workPerItem = 10

export function formatText(template: string, list: List, meter: Meter): Value {
  const { items } = list
  let used = 0
  let fault: Failure | undefined
  const text = template.replace(/%(?:%|(?:\.(\d+))?(.?))/gs, (clause, precision: string | undefined, letter: string | undefined) => {
    if (clause === '%%' || fault !== undefined) return '%'
    const item = items[used++]
    const result = item === undefined ? new Failure(`index ${used - 1} out of range`) : formatItem(item, letter ?? '', precision, meter)
    if (typeof result === 'string') return result
    fault = result
    return ''
  })
  return fault ?? text
}

type Text = string | Failure

function formatItem(item: Value, letter: string, precision: string | undefined, meter: Meter): Text {
  const digits = precision === undefined ? precisionDefault : Number(precision)
  if (digits > fractionDigitsMax) return new Failure(`precision ${digits} exceeds maximum allowed precision ${fractionDigitsMax}`)
  switch (letter) {
    case 's':
      return textOf(item, meter)
    case 'd':
      return wholeOf(item)?.toString() ?? wrong('decimal clause can only be used on integers', item)
    case 'f':
      return numberOf(item, value => fixed(value, digits)) ?? wrong('fixed-point clause can only be used on doubles', item)
    case 'e':
      return numberOf(item, value => scientific(value, digits)) ?? wrong('scientific clause can only be used on doubles', item)
    case 'b':
      if (typeof item === 'boolean') return item ? '1' : '0'
      return wholeOf(item)?.toString(2) ?? wrong('only integers and bools can be formatted as binary', item)
    case 'o':
      return wholeOf(item)?.toString(8) ?? wrong('octal clause can only be used on integers', item)
    case 'x':
    case 'X': {
      const text = hexDigitsOf(item)
      if (text === undefined) return wrong('only integers, byte buffers, and strings can be formatted as hex', item)
      return letter === 'x' ? text : text.toUpperCase()
    }
    default:
      return new Failure(`could not parse formatting clause: unrecognized formatting clause "${letter}"`)
  }
}

const wrong = (why: string, item: Value): Failure =>
  new Failure(`error during formatting: ${why}, was given ${formatType({ ...typeOf(item), parts: [] })}`)

const wholeOf = (item: Value): bigint | undefined => (typeof item === 'bigint' ? item : item instanceof Uint ? item.value : undefined)

function numberOf(item: Value, format: (value: number) => string): string | undefined {
  if (item === 'NaN') return 'NaN'
  if (item === 'Infinity') return '∞'
  if (item === '-Infinity') return '-∞'
  if (typeof item !== 'number') return undefined
  if (Number.isNaN(item)) return 'NaN'
  return Number.isFinite(item) ? format(item) : item > 0 ? '∞' : '-∞'
}

/** Formats a number with commas as thousands separators. */
const fixed = (value: number, digits: number): string => fixedText(value, digits).replace(/\B(?=(?:\d{3})+(?:\.|$))(?<!\.\d*)/g, ',')

const raised = '⁰¹²³⁴⁵⁶⁷⁸⁹'

function scientific(value: number, digits: number): string {
  const [number = '', exponent = ''] = value.toExponential(digits).split('e')
  const power = exponent
    .slice(1)
    .padStart(2, '0')
    .replace(/\d/g, digit => raised[Number(digit)] as string)
  return `${number}×10${exponent.startsWith('-') ? '⁻' : ''}${power}`
}

function hexDigitsOf(item: Value): string | undefined {
  const bytes = typeof item === 'string' ? new TextEncoder().encode(item) : item
  if (bytes instanceof Uint8Array) return hexOf(bytes)
  return wholeOf(item)?.toString(16)
}

function textOf(item: Value, meter: Meter): Text {
  meter.work(workPerItem)
  if (typeof item === 'string') {
    meter.work(item.length >> 2)
    return item
  }
  if (item === null || typeof item === 'boolean' || typeof item === 'bigint') return String(item)
  if (typeof item === 'number') return formatDouble(item)
  if (item instanceof Uint) return String(item.value)
  if (item instanceof Duration) return formatDuration(item)
  if (item instanceof Timestamp) return formatTimestamp(item)
  if (item instanceof TypeValue) return formatType({ ...item.type, parts: [] })
  if (item instanceof Uint8Array) return new TextDecoder().decode(item)
  if (item instanceof List)
    return joined(
      '[',
      item.items.map(one => literalOf(one, meter)),
      ']'
    )
  if (!(item instanceof Dictionary)) {
    return wrong(
      'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
      item
    )
  }
  const entries = [...item.entries.values()].map(({ key, value }) => {
    const [left, right] = [literalOf(key, meter), literalOf(value, meter)]
    return typeof left !== 'string' ? left : typeof right !== 'string' ? right : `${left}:${right}`
  })
  return joined(
    '{',
    entries.sort((a, b) => (String(a) < String(b) ? -1 : 1)),
    '}'
  )
}

function joined(open: string, parts: readonly Text[], close: string): Text {
  return parts.find(part => part instanceof Failure) ?? `${open}${parts.join(', ')}${close}`
}

/** Formats an element of a list or map in the syntax of a CEL literal. */
function literalOf(item: Value, meter: Meter): Text {
  if (typeof item === 'number' && Number.isFinite(item)) return fixedText(item, precisionDefault)
  const text = textOf(item, meter)
  if (typeof text !== 'string') return text
  if (typeof item === 'string' || typeof item === 'number') return JSON.stringify(text)
  if (item instanceof Uint8Array) return `b${JSON.stringify(text)}`
  if (item instanceof Duration) return `duration(${JSON.stringify(text)})`
  return item instanceof Timestamp ? `timestamp(${JSON.stringify(text)})` : text
}
