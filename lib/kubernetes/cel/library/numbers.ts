// Numbers, as Go writes and reads them (strconv).

/** `%g` with as many digits as the number needs: `10.5`, `1e+06`. */
export function formatDouble(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  const power = Number(exponent)
  if (power >= -4 && power < 6) return Object.is(value, -0) ? '-0' : plain(value)
  return `${digits}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`
}

/** Without an exponent. */
export function plain(value: number): string {
  const text = String(value)
  if (!text.includes('e')) return text
  const [digits = '', exponent = ''] = text.split('e')
  const [whole = '', fraction = ''] = digits.replace('-', '').split('.')
  const power = Number(exponent)
  const all = whole + fraction
  const sign = value < 0 ? '-' : ''
  return power < 0 ? `${sign}0.${'0'.repeat(-power - 1)}${all}` : `${sign}${all.padEnd(power + 1, '0')}`
}

/** JavaScript writes no more digits after the point. */
export const fractionDigitsMax = 100

/** `%.2f`: what lies right in the middle goes to the even digit, which JavaScript rounds up. */
export function fixedText(value: number, digits: number): string {
  if (Math.abs(value) >= 1e21) return BigInt(value).toString() + (digits === 0 ? '' : `.${'0'.repeat(digits)}`)
  const exact = value.toFixed(fractionDigitsMax)
  const point = exact.indexOf('.')
  const kept = digits === 0 ? exact.slice(0, point) : exact.slice(0, point + 1 + digits)
  const isMiddle = /^50*$/.test(exact.slice(point + 1 + digits))
  return isMiddle && Number(kept.at(-1)) % 2 === 0 ? kept : value.toFixed(digits)
}

export function parseDouble(text: string): number | undefined {
  if (/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/.test(text)) {
    const value = Number(text)
    return Number.isFinite(value) ? value : undefined
  }
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  return /^nan$/i.test(text) ? Number.NaN : undefined
}

/** More digits than any number of 64 bits has are none: a text may be long. */
const digitsMax = 100

export const parseInteger = (text: string): bigint | undefined =>
  text.length <= digitsMax && /^[+-]?\d+$/.test(text) ? BigInt(text.replace('+', '')) : undefined
