// Resolves the type and value of a YAML scalar like go-yaml v2 (resolve.go), and converts it to a string for use as a
// map key.

import { decodeUtf8 } from '../../runtime/std/index.js'
import { narrowInt64 } from '../object/index.js'

export interface ScalarValue {
  readonly kind: 'string' | 'bool' | 'null' | 'int' | 'float'
  readonly value: string | boolean | null | number | bigint
  /** The string form of the value, for use as a map key. */
  readonly asKey: string
}

const tagPrefix = 'tag:yaml.org,2002:'

const keywords = new Map<string, ScalarValue>()
const defineKeyword = (
  kind: ScalarValue['kind'],
  value: ScalarValue['value'],
  asKey: string,
  ...texts: readonly string[]
): void => {
  for (const text of texts) keywords.set(text, { kind, value, asKey })
}
const caseVariants = (...texts: readonly string[]): string[] =>
  texts.flatMap(text => [text, text[0]?.toUpperCase() + text.slice(1), text.toUpperCase()])
defineKeyword('bool', true, 'true', ...caseVariants('y', 'yes', 'true', 'on'))
defineKeyword('bool', false, 'false', ...caseVariants('n', 'no', 'false', 'off'))
defineKeyword('null', null, '', '', '~', ...caseVariants('null'))
defineKeyword('float', Number.NaN, '.nan', '.nan', '.NaN', '.NAN')
defineKeyword('float', Number.POSITIVE_INFINITY, '.inf', '.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF')
defineKeyword('float', Number.NEGATIVE_INFINITY, '-.inf', '-.inf', '-.Inf', '-.INF')

const stringScalar = (value: string): ScalarValue => ({ kind: 'string', value, asKey: value })

/** Throws if the text is not valid for its tag. */
export function resolveScalar(text: string, plain: boolean, tag: string | undefined): ScalarValue {
  if (tag === undefined || tag === '!')
    return plain && tag === undefined ? resolvePlainScalar(text) : stringScalar(text)
  if (tag === `${tagPrefix}binary`) return stringScalar(decodeBinaryScalar(text))
  if (tag === `${tagPrefix}str` || !resolvableTags.has(tag)) return stringScalar(text)
  const scalar = resolvePlainScalar(text)
  const taggedKind = tag.slice(tagPrefix.length)
  if (taggedKind === 'float' && scalar.kind === 'int') return { ...scalar, kind: 'float' }
  if (taggedKind === scalar.kind || (taggedKind === 'timestamp' && isTimestamp(text))) return scalar
  throw new Error(`cannot decode !!${scalar.kind === 'string' ? 'str' : scalar.kind} \`${text}\` as a !!${taggedKind}`)
}

const resolvableTags = new Set(['bool', 'int', 'float', 'null', 'timestamp'].map(name => tagPrefix + name))

const integer = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/
const smallInteger = /^[1-9]\d{0,14}$/ // A fast path that covers nearly all integers.
const float = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/
// No 64-bit number needs more characters, and parsing a million digits would take seconds.
const integerCharactersMax = 256
const unsignedMax = 2n ** 64n
const signedMin = -(2n ** 63n)

function resolvePlainScalar(text: string): ScalarValue {
  const keyword = keywords.get(text)
  if (keyword !== undefined) return keyword
  const first = text.charCodeAt(0)
  const isDot = first === 0x2e
  if (!isDot && first !== 0x2b && first !== 0x2d && !(first >= 0x30 && first <= 0x39)) return stringScalar(text)
  if (smallInteger.test(text)) return { kind: 'int', value: Number(text), asKey: text }
  const digits = isDot ? text : text.replaceAll('_', '')
  const integerMatch = isDot || digits.length > integerCharactersMax ? null : integer.exec(digits)
  if (integerMatch !== null) {
    const [, sign, amount = ''] = integerMatch
    const value = BigInt(/^0[0-7]+$/.test(amount) ? `0o${amount.slice(1)}` : amount) * (sign === '-' ? -1n : 1n)
    // Upstream accepts the uint64 range only for numbers that are written without a sign.
    if (value >= signedMin && value < (sign === '' ? unsignedMax : -signedMin))
      return { kind: 'int', value: narrowInt64(value), asKey: String(value) }
  }
  if (!float.test(digits)) return stringScalar(text)
  const value = Number(digits)
  return Number.isFinite(value) ? { kind: 'float', value, asKey: formatFloatKey(value) } : stringScalar(text)
}

const exponentFormatMin = 6

/** Returns the shortest representation of the nearest float32, like Go's `strconv.FormatFloat(value, 'g', -1, 32)`. */
function formatFloatKey(value: number): string {
  const single = Math.fround(value)
  if (!Number.isFinite(single)) return single > 0 ? '.inf' : '-.inf'
  if (single === 0) return Object.is(single, -0) ? '-0' : '0'
  let precision = 1
  while (Math.fround(Number(single.toPrecision(precision))) !== single) precision++
  const [mantissa = '', exponent = '0'] = Number(single.toPrecision(precision)).toExponential().split('e')
  const power = Number(exponent)
  if (power >= -4 && power < exponentFormatMin) return formatDecimal(mantissa, power)
  const size = String(Math.abs(power)).padStart(2, '0')
  return `${mantissa}e${power < 0 ? '-' : '+'}${size}`
}

/** Formats a mantissa such as `-1.25`, multiplied by a power of ten, without an exponent. */
function formatDecimal(mantissa: string, power: number): string {
  const sign = mantissa.startsWith('-') ? '-' : ''
  const digits = mantissa.replace(/[-.]/g, '')
  if (power < 0) return `${sign}0.${'0'.repeat(-power - 1)}${digits}`
  const integerPart = digits.slice(0, power + 1).padEnd(power + 1, '0')
  const fraction = digits.slice(power + 1)
  return sign + integerPart + (fraction === '' ? '' : `.${fraction}`)
}

const isTimestamp = (text: string): boolean =>
  /^\d{4}-\d{1,2}-\d{1,2}(?:[Tt]\d{1,2}:\d{1,2}:\d{1,2}(?:\.\d+)?(?:Z|[-+]\d\d:\d\d)| \d{1,2}:\d{1,2}:\d{1,2}(?:\.\d+)?)?$/.test(
    text
  )

function decodeBinaryScalar(text: string): string {
  try {
    return decodeUtf8(Uint8Array.fromBase64(text))
  } catch {
    throw new Error('!!binary value contains invalid base64 data')
  }
}
