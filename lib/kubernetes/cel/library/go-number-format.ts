// Formats and parses numbers as Go's strconv package does.

/** Formats like Go's `%g`, with as many digits as the number needs, such as `10.5` or `1e+06`. */
export function formatDouble(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  const power = Number(exponent)
  if (power >= -4 && power < 6) return Object.is(value, -0) ? '-0' : formatDecimal(value)
  return `${digits}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`
}

/** Formats a number without an exponent. */
export function formatDecimal(value: number): string {
  const text = String(value)
  if (!text.includes('e')) return text
  const [digits = '', exponent = ''] = text.split('e')
  const [whole = '', fraction = ''] = digits.replace('-', '').split('.')
  const power = Number(exponent)
  const allDigits = whole + fraction
  const sign = value < 0 ? '-' : ''
  return power < 0 ? `${sign}0.${'0'.repeat(-power - 1)}${allDigits}` : `${sign}${allDigits.padEnd(power + 1, '0')}`
}

/** The maximum number of fraction digits that `toFixed` supports. */
export const fractionDigitsMax = 100

/** Formats like Go's `%.2f`. Go rounds a tie to the even digit, whereas JavaScript rounds it up. */
export function formatFixed(value: number, digits: number): string {
  if (Math.abs(value) >= 1e21) return BigInt(value).toString() + (digits === 0 ? '' : `.${'0'.repeat(digits)}`)
  const exact = value.toFixed(fractionDigitsMax)
  const point = exact.indexOf('.')
  const truncated = digits === 0 ? exact.slice(0, point) : exact.slice(0, point + 1 + digits)
  const isTie = /^50*$/.test(exact.slice(point + 1 + digits))
  return isTie && Number(truncated.at(-1)) % 2 === 0 ? truncated : value.toFixed(digits)
}

export function parseDouble(text: string): number | undefined {
  if (/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/.test(text)) {
    const value = Number(text)
    return Number.isFinite(value) ? value : undefined
  }
  if (/^[+-]?inf(?:inity)?$/i.test(text))
    return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  return /^nan$/i.test(text) ? Number.NaN : undefined
}

/**
 * The input can be very long, so a string with far more digits than any 64-bit integer is rejected without parsing it.
 */
const digitsMax = 100

export const parseInteger = (text: string): bigint | undefined =>
  text.length <= digitsMax && /^[+-]?\d+$/.test(text) ? BigInt(text.replace('+', '')) : undefined
