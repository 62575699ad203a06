// Parses durations such as `1h2m3.5s` like Go's `time.ParseDuration`, with the same nanosecond precision and limits.

/** Maps each unit name to its length in nanoseconds. */
type Units = Readonly<Record<string, number>>

/** Go accepts both the micro sign and the Greek letter mu for microseconds. */
export const goUnits: Units = { ns: 1, us: 1e3, µs: 1e3, μs: 1e3, ms: 1e6, s: 1e9, m: 60e9, h: 3600e9 }

const limit = 2n ** 63n
const digitsMax = 19 // The number of decimal digits in 2^63.

/** Returns nanoseconds, or undefined if the text is invalid or the duration overflows 64 bits (about 292 years). */
export function parseGoDuration(text: string, units = goUnits): bigint | undefined {
  const rest = text.replace(/^[+-]/, '')
  if (rest === '0') return 0n
  let nanos = 0n
  let parsedLength = 0
  for (const [part, whole = '', fraction = '', unit = ''] of rest.matchAll(/(?=\.?\d)(\d*)(?:\.(\d*))?([^\d.]+)/gy)) {
    const digits = whole.replace(/^0+/, '')
    if (!Object.hasOwn(units, unit) || digits.length > digitsMax) return undefined
    nanos += BigInt(digits) * BigInt(units[unit] as number) + fractionOf(fraction, units[unit] as number)
    parsedLength += part.length
  }
  const signed = text.startsWith('-') ? -nanos : nanos
  return parsedLength === 0 || parsedLength < rest.length || signed >= limit || signed < -limit ? undefined : signed
}

export function goDurationMs(text: string, units = goUnits): number | undefined {
  const nanos = parseGoDuration(text, units)
  return nanos === undefined ? undefined : Number(nanos) / 1e6
}

/** Go reads as many digits as fit into 64 bits, and multiplies them as floats. */
function fractionOf(fraction: string, unitNanos: number): bigint {
  const [long = ''] = /^0*\d{0,19}/.exec(fraction) ?? []
  const digits = BigInt(long) > limit ? long.slice(0, -1) : long
  return BigInt(Math.trunc(Number(digits) * (unitNanos / 10 ** digits.length)))
}
