// Resolves the type and value of a YAML scalar like go-yaml v2 (resolve.go), and converts it to a string for use as a map key.

import { decodeBase64, utf8Text } from '../../runtime/std/index.js'
import { wholeNumber } from '../object/index.js'

export interface ScalarValue {
  readonly kind: 'string' | 'bool' | 'null' | 'int' | 'float'
  readonly value: string | boolean | null | number | bigint
  /** The string form of the value, for use as a map key. */
  readonly asKey: string
}

const prefix = 'tag:yaml.org,2002:'

const words = new Map<string, ScalarValue>()
const word = (kind: ScalarValue['kind'], value: ScalarValue['value'], asKey: string, ...texts: readonly string[]): void => {
  for (const text of texts) words.set(text, { kind, value, asKey })
}
const cased = (...texts: readonly string[]): string[] =>
  texts.flatMap(text => [text, text[0]?.toUpperCase() + text.slice(1), text.toUpperCase()])
word('bool', true, 'true', ...cased('y', 'yes', 'true', 'on'))
word('bool', false, 'false', ...cased('n', 'no', 'false', 'off'))
word('null', null, '', '', '~', ...cased('null'))
word('float', Number.NaN, '.nan', '.nan', '.NaN', '.NAN')
word('float', Number.POSITIVE_INFINITY, '.inf', '.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF')
word('float', Number.NEGATIVE_INFINITY, '-.inf', '-.inf', '-.Inf', '-.INF')

const textual = (value: string): ScalarValue => ({ kind: 'string', value, asKey: value })

/** Throws if the text is not valid for its tag. */
export function scalarOf(text: string, plain: boolean, tag: string | undefined): ScalarValue {
  if (tag === undefined || tag === '!') return plain && tag === undefined ? resolved(text) : textual(text)
  if (tag === `${prefix}binary`) return textual(decodedBase64(text))
  if (tag === `${prefix}str` || !resolvable.has(tag)) return textual(text)
  const found = resolved(text)
  const wanted = tag.slice(prefix.length)
  if (wanted === 'float' && found.kind === 'int') return { ...found, kind: 'float' }
  if (wanted === found.kind || (wanted === 'timestamp' && isTimestamp(text))) return found
  throw new Error(`cannot decode !!${found.kind === 'string' ? 'str' : found.kind} \`${text}\` as a !!${wanted}`)
}

const resolvable = new Set(['bool', 'int', 'float', 'null', 'timestamp'].map(name => prefix + name))

const integer = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/
const smallInteger = /^[1-9]\d{0,14}$/ // A fast path that covers nearly all integers.
const float = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/
const integerCharactersMax = 256 // No 64-bit number needs more characters, and parsing a million digits would take seconds.
const unsignedMax = 2n ** 64n
const signedMin = -(2n ** 63n)

function resolved(text: string): ScalarValue {
  const known = words.get(text)
  if (known !== undefined) return known
  const first = text.charCodeAt(0)
  const isDot = first === 0x2e
  if (!isDot && first !== 0x2b && first !== 0x2d && !(first >= 0x30 && first <= 0x39)) return textual(text)
  if (smallInteger.test(text)) return { kind: 'int', value: Number(text), asKey: text }
  const digits = isDot ? text : text.replaceAll('_', '')
  const whole = isDot || digits.length > integerCharactersMax ? null : integer.exec(digits)
  if (whole !== null) {
    const [, sign, amount = ''] = whole
    const value = BigInt(/^0[0-7]+$/.test(amount) ? `0o${amount.slice(1)}` : amount) * (sign === '-' ? -1n : 1n)
    // Upstream accepts the uint64 range only for numbers that are written without a sign.
    if (value >= signedMin && value < (sign === '' ? unsignedMax : -signedMin))
      return { kind: 'int', value: wholeNumber(value), asKey: String(value) }
  }
  if (!float.test(digits)) return textual(text)
  const value = Number(digits)
  return Number.isFinite(value) ? { kind: 'float', value, asKey: floatKey(value) } : textual(text)
}

const plainPowersEnd = 6

/** Returns the shortest representation of the nearest float32, like Go's `strconv.FormatFloat(value, 'g', -1, 32)`. */
function floatKey(value: number): string {
  const single = Math.fround(value)
  if (!Number.isFinite(single)) return single > 0 ? '.inf' : '-.inf'
  if (single === 0) return Object.is(single, -0) ? '-0' : '0'
  let precision = 1
  while (Math.fround(Number(single.toPrecision(precision))) !== single) precision++
  const [mantissa = '', exponent = '0'] = Number(single.toPrecision(precision)).toExponential().split('e')
  const power = Number(exponent)
  if (power >= -4 && power < plainPowersEnd) return plainNumber(mantissa, power)
  const size = String(Math.abs(power)).padStart(2, '0')
  return `${mantissa}e${power < 0 ? '-' : '+'}${size}`
}

/** Formats a mantissa such as `-1.25`, multiplied by a power of ten, without an exponent. */
function plainNumber(mantissa: string, power: number): string {
  const sign = mantissa.startsWith('-') ? '-' : ''
  const digits = mantissa.replace(/[-.]/g, '')
  if (power < 0) return `${sign}0.${'0'.repeat(-power - 1)}${digits}`
  const whole = digits.slice(0, power + 1).padEnd(power + 1, '0')
  const rest = digits.slice(power + 1)
  return sign + whole + (rest === '' ? '' : `.${rest}`)
}

const isTimestamp = (text: string): boolean =>
  /^\d{4}-\d{1,2}-\d{1,2}(?:[Tt]\d{1,2}:\d{1,2}:\d{1,2}(?:\.\d+)?(?:Z|[-+]\d\d:\d\d)| \d{1,2}:\d{1,2}:\d{1,2}(?:\.\d+)?)?$/.test(text)

function decodedBase64(text: string): string {
  try {
    return utf8Text(decodeBase64(text))
  } catch {
    throw new Error('!!binary value contains invalid base64 data')
  }
}
