// A quantity is an exact amount with a unit suffix, such as `250m`, `1.5Gi` or `1e3`, as in
// k8s.io/apimachinery/pkg/api/resource.
//
// Amounts are stored as whole billionths. Finer values are rounded away from zero, as upstream does. Parsing and then
// formatting yields upstream's canonical form, and equal amounts in the same format have the same text.
//
// The canonical form is stable, except for binary amounts that are not a multiple of 1024. Their text has no suffix, so
// it is parsed as decimal the next time: 47781.25Ki is written as 48928000, which then becomes 48928k.

export type QuantityFormat = 'DecimalSI' | 'BinarySI' | 'DecimalExponent'

export interface Quantity {
  readonly nano: bigint // The amount in billionths.
  readonly format: QuantityFormat
}

export type QuantityResult =
  { readonly ok: true; readonly quantity: Quantity } | { readonly ok: false; readonly fault: string }

/** The limit is in characters. Upstream has none, but no realistic quantity is longer. */
export const quantityTextMax = 256
const exponentMax = 64 // With a larger absolute exponent, every amount overflows or underflows.

const formatMessage = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
const suffixMessage = "unable to parse quantity's suffix"

const nanoPerUnit = 1_000_000_000n
// Upstream caps an amount at the largest int64 when it leaves the fast path, which happens for binary amounts and for
// more than 18 digits.
const unitsMax = (1n << 63n) - 1n

const decimalExponents: Readonly<Record<string, number>> = {
  n: -9,
  u: -6,
  m: -3,
  '': 0,
  k: 3,
  M: 6,
  G: 9,
  T: 12,
  P: 15,
  E: 18
}
const decimalSuffixes = new Map(Object.entries(decimalExponents).map(([suffix, exponent]) => [exponent, suffix]))
const binarySuffixes = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']

const canonicalPattern = /^(?:0|[1-9][0-9]{0,2}(?:[mkMG]|[KMGT]i)?)$/
const pattern = /^([+-]?)([0-9]*)(?:\.([0-9]*))?([eEinumkKMGTP]*)([+-]?[0-9]*)$/

export function parseQuantity(text: string): QuantityResult {
  if (text === '' || text.length > quantityTextMax) return { ok: false, fault: formatMessage }
  if (text === '0') return { ok: true, quantity: { nano: 0n, format: 'DecimalSI' } }
  const match = pattern.exec(text)
  if (match === null) return { ok: false, fault: formatMessage }
  const [, sign = '', integerDigits = '', fraction = '', letters = '', exponentText = ''] = match
  const unit = unitOf(letters, exponentText)
  if (unit === undefined) return { ok: false, fault: suffixMessage }
  const digits = BigInt(`0${integerDigits}${fraction}`) // As in upstream, a quantity without digits is zero.
  const exact = unit.binary
    ? scaled(digits << BigInt(10 * unit.exponent), 9 - fraction.length)
    : scaled(digits, 9 + unit.exponent - fraction.length)
  const significant = (integerDigits + fraction).replace(/^0+/, '').length
  const cap = unitsMax * nanoPerUnit
  const nano = (unit.binary || significant > 18) && exact > cap ? cap : exact
  return { ok: true, quantity: { nano: sign === '-' ? -nano : nano, format: unit.format } }
}

/** Parses a quantity that has already been validated. Invalid text is a bug in the caller and throws. */
export function quantity(text: string): Quantity {
  const result = parseQuantity(text)
  if (!result.ok) throw new Error(`quantity ${JSON.stringify(text)}: ${result.fault}`)
  return result.quantity
}

/** Formats a quantity in its canonical form. */
export function formatQuantity({ nano, format }: Quantity): string {
  if (nano === 0n) return '0'
  const sign = nano < 0n ? '-' : ''
  const amount = nano < 0n ? -nano : nano
  // As in upstream, small or fractional binary amounts are printed in decimal, which loses no precision.
  const binary = format === 'BinarySI' && amount >= 1024n * nanoPerUnit && amount % nanoPerUnit === 0n
  return sign + (binary ? formatBinary(amount / nanoPerUnit) : formatDecimal(amount, format === 'DecimalExponent'))
}

/**
 * A fast check that accepts most canonical quantities and no others. It accepts no quantity that is finer than
 * thousandths.
 */
export const isCanonicalQuantity = (text: string): boolean => canonicalPattern.test(text)

/** Returns the canonical form of the text, or the text itself if it cannot be parsed. */
export function canonicalQuantity(text: string): string {
  const result = parseQuantity(text)
  return result.ok ? formatQuantity(result.quantity) : text
}

export const compareQuantities = (a: Quantity, b: Quantity): number => (a.nano < b.nano ? -1 : a.nano > b.nano ? 1 : 0)

/** Returns the sum in the format of `a`, or in that of `b` if `a` is zero (upstream's Add). */
export const addQuantities = (a: Quantity, b: Quantity): Quantity => ({
  nano: a.nano + b.nano,
  format: a.nano === 0n ? b.format : a.format
})

export const subtractQuantities = (a: Quantity, b: Quantity): Quantity => ({
  nano: a.nano - b.nano,
  format: a.nano === 0n ? b.format : a.format
})

/** Rounds up to thousandths, the precision with which API objects store resources. */
export const roundUpToMilli = (q: Quantity): Quantity => ({ ...q, nano: divideUp(q.nano, 1_000_000n) * 1_000_000n })

/** Returns the amount in thousandths, rounded up. The scheduler counts CPU in this unit. */
export const milliValue = (q: Quantity): number => Number(divideUp(q.nano, 1_000_000n))

/**
 * Returns the amount in whole units, rounded up. The scheduler counts all resources except CPU in this unit. It is
 * approximate above 2^53.
 */
export const unitValue = (q: Quantity): number => Number(divideUp(q.nano, nanoPerUnit))

export const fromMilli = (milli: number, format: QuantityFormat = 'DecimalSI'): Quantity => ({
  nano: BigInt(milli) * 1_000_000n,
  format
})

export const fromUnits = (units: number, format: QuantityFormat = 'DecimalSI'): Quantity => ({
  nano: BigInt(units) * nanoPerUnit,
  format
})

interface Unit {
  readonly binary: boolean
  readonly exponent: number // A power of 10, or of 1024 for binary units.
  readonly format: QuantityFormat
}

function unitOf(letters: string, exponentText: string): Unit | undefined {
  if ((letters === 'e' || letters === 'E') && exponentText !== '') {
    const exponent = Number(exponentText)
    if (!Number.isInteger(exponent)) return undefined
    return {
      binary: false,
      exponent: Math.max(-exponentMax, Math.min(exponentMax, exponent)),
      format: 'DecimalExponent'
    }
  }
  if (exponentText !== '') return undefined
  const binary = binarySuffixes.indexOf(letters)
  if (binary > 0) return { binary: true, exponent: binary, format: 'BinarySI' }
  const exponent = Object.hasOwn(decimalExponents, letters) ? decimalExponents[letters] : undefined
  return exponent === undefined ? undefined : { binary: false, exponent, format: 'DecimalSI' }
}

/** Returns value × 10^power, rounded up. */
function scaled(value: bigint, power: number): bigint {
  return power >= 0 ? value * 10n ** BigInt(power) : divideUp(value, 10n ** BigInt(-power))
}

/** Divides and rounds away from zero. */
function divideUp(value: bigint, divisor: bigint): bigint {
  const quotient = value / divisor
  if (value % divisor === 0n) return quotient
  return value > 0n ? quotient + 1n : quotient - 1n
}

function formatDecimal(nano: bigint, exponential: boolean): string {
  let mantissa = nano
  let exponent = -9
  while (mantissa % 1000n === 0n && (exponential || exponent < 18)) {
    mantissa /= 1000n
    exponent += 3
  }
  if (exponential) return exponent === 0 ? String(mantissa) : `${mantissa}e${exponent}`
  return `${mantissa}${decimalSuffixes.get(exponent) ?? ''}`
}

function formatBinary(units: bigint): string {
  let mantissa = units
  let power = 0
  while (mantissa % 1024n === 0n && power < binarySuffixes.length - 1) {
    mantissa /= 1024n
    power++
  }
  return `${mantissa}${binarySuffixes[power]}`
}
