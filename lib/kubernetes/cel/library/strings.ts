// The string functions of cel-go's standard library and string extension (ext/strings.go, version 2). Positions count
// code points, not UTF-16 code units.

import type { CostMeter } from '../values/cost-meter.js'
import { ErrorValue, List, type Value } from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'
import { formatString } from './string-format.js'

const outOfRange = (at: bigint): ErrorValue => new ErrorValue(`index out of range: ${at}`)

/** In a string without surrogates, each code point is one UTF-16 code unit, so the string can be indexed directly. */
const hasNoSurrogates = (text: string): boolean => !/[\ud800-\udfff]/.test(text)

interface Characters {
  readonly length: number
  slice(from: number, to: number): string
}

function charactersOf(text: string): Characters {
  if (hasNoSurrogates(text)) return text
  const codePoints = [...text]
  return { length: codePoints.length, slice: (from, to) => codePoints.slice(from, to).join('') }
}

function substring(text: string, from: bigint, to: bigint | undefined): Value {
  const characters = charactersOf(text)
  const size = BigInt(characters.length)
  const end = to ?? size
  if (to !== undefined && from > to) return new ErrorValue(`invalid substring range. start: ${from}, end: ${to}`)
  if (from < 0n || from > size) return outOfRange(from)
  if (end < 0n || end > size) return outOfRange(end)
  return characters.slice(Number(from), Number(end))
}

function charAt(text: string, at: bigint): Value {
  const characters = charactersOf(text)
  if (at < 0n || at > BigInt(characters.length)) return outOfRange(at)
  return characters.slice(Number(at), Number(at) + 1)
}

/** How many character comparisons make one unit of work. */
const comparisonsPerWorkUnit = 64

/**
 * Charges for the worst case, in which the JavaScript engine compares each character of one string with each character
 * of the other.
 */
const chargeForSearch = (text: string, part: string, meter: CostMeter): void =>
  meter.addWork(Math.ceil((text.length * part.length) / comparisonsPerWorkUnit))

/** Uses JavaScript's native search, and converts the positions between code points and code units. */
function find(text: string, part: string, offset: bigint | undefined, meter: CostMeter, isLast: boolean): Value {
  chargeForSearch(text, part, meter)
  const isPlain = hasNoSurrogates(text)
  const unitsBefore = (characters: number): number =>
    isPlain ? characters : [...text].slice(0, characters).join('').length
  const charactersBefore = (units: number): bigint => BigInt(isPlain ? units : [...text.slice(0, units)].length)
  const size = charactersBefore(text.length)
  if (offset !== undefined && offset < 0n) return outOfRange(offset)
  if (part === '') return offset === undefined ? (isLast ? size : 0n) : offset > size ? size : offset
  if (offset !== undefined && offset >= size) return -1n
  const units = unitsBefore(Number(offset ?? (isLast ? size : 0n)))
  const at = isLast ? text.lastIndexOf(part, units) : text.indexOf(part, units)
  return at < 0 ? -1n : charactersBefore(at)
}

/** The length limit for the result of `replace` or `join`. A longer string could not be stored anyway. */
const resultCharactersMax = 10_000_000

function replace(text: string, old: string, replacement: string, count: bigint, meter: CostMeter): Value {
  chargeForSearch(text, old, meter)
  const pieces = old === '' ? ['', ...text] : text.split(old)
  if (old === '') pieces.push('')
  const gaps = Math.min(pieces.length - 1, count < 0n ? Number.POSITIVE_INFINITY : Number(count))
  const length = text.length + gaps * replacement.length
  meter.addWork(length >> 2)
  if (length > resultCharactersMax) return new ErrorValue('result of replace is too long')
  const head = pieces.slice(0, gaps + 1).join(replacement)
  return gaps === pieces.length - 1 ? head : head + old + pieces.slice(gaps + 1).join(old)
}

function split(text: string, separator: string, count: bigint, meter: CostMeter): Value {
  chargeForSearch(text, separator, meter)
  if (count === 0n) return new List([])
  const pieces = separator === '' ? [...text] : text.split(separator)
  if (count < 0n || BigInt(pieces.length) <= count) return new List(pieces)
  const splitCount = Number(count) - 1
  return new List([...pieces.slice(0, splitCount), pieces.slice(splitCount).join(separator)])
}

function join(list: List, separator: string, meter: CostMeter): Value {
  let length = 0
  for (const item of list.items) {
    if (typeof item !== 'string') return new ErrorValue(`join: invalid input: ${String(item)}`)
    length += item.length + separator.length
  }
  meter.addWork(length >> 2)
  return length > resultCharactersMax ? new ErrorValue('result of join is too long') : list.items.join(separator)
}

const escapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  '"': '\\"'
}

export const stringsLibrary: FunctionLibrary = {
  contains: {
    'string.(string) -> bool': (text: string, part: string, meter: CostMeter) => {
      chargeForSearch(text, part, meter)
      return text.includes(part)
    }
  },
  startsWith: { 'string.(string) -> bool': (text: string, part: string) => text.startsWith(part) },
  endsWith: { 'string.(string) -> bool': (text: string, part: string) => text.endsWith(part) },
  charAt: { 'string.(int) -> string': charAt },
  indexOf: {
    'string.(string) -> int': (text: string, part: string, meter: CostMeter) =>
      find(text, part, undefined, meter, false),
    'string.(string, int) -> int': (text: string, part: string, offset: bigint, meter: CostMeter) =>
      find(text, part, offset, meter, false)
  },
  lastIndexOf: {
    'string.(string) -> int': (text: string, part: string, meter: CostMeter) =>
      find(text, part, undefined, meter, true),
    'string.(string, int) -> int': (text: string, part: string, offset: bigint, meter: CostMeter) =>
      find(text, part, offset, meter, true)
  },
  lowerAscii: { 'string.() -> string': (text: string) => text.replace(/[A-Z]+/g, part => part.toLowerCase()) },
  upperAscii: { 'string.() -> string': (text: string) => text.replace(/[a-z]+/g, part => part.toUpperCase()) },
  trim: { 'string.() -> string': (text: string) => text.replace(/^[\s\x85]+/, '').trimEnd() },
  replace: {
    'string.(string, string) -> string': (text: string, old: string, replacement: string, meter: CostMeter) =>
      replace(text, old, replacement, -1n, meter),
    'string.(string, string, int) -> string': replace
  },
  split: {
    'string.(string) -> list(string)': (text: string, separator: string, meter: CostMeter) =>
      split(text, separator, -1n, meter),
    'string.(string, int) -> list(string)': split
  },
  substring: {
    'string.(int) -> string': (text: string, from: bigint) => substring(text, from, undefined),
    'string.(int, int) -> string': substring
  },
  join: {
    'list(string).() -> string': (list: List, meter: CostMeter) => join(list, '', meter),
    'list(string).(string) -> string': join
  },
  format: { 'string.(list(dyn)) -> string': formatString },
  'strings.quote': {
    '(string) -> string': (text: string) => `"${text.replace(/[\p{Cc}\\"]/gu, found => escapes[found] ?? found)}"`
  }
}
