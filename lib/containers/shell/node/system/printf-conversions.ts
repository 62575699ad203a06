// Implements the conversions of printf(3) for the shell's printf, awk and seq.

export interface PrintfConversion {
  readonly flags: string
  readonly width: number
  readonly precision: number | undefined
  readonly letter: string
}

/** Matches a conversion in a format string, and captures its flags, width, precision and letter. */
export const conversionPattern = /%([-+ #0']*)(\*|\d*)(?:\.(\*|\d*))?[hlLjzt]*(\([^)]*\)T|.?)/s

/** `nextStarArg` supplies the value for a width or precision of `*`. */
export function parseConversion(
  [, flags = '', width = '', precision, letter = '']: RegExpExecArray,
  nextStarArg: () => number
): PrintfConversion {
  const widthValue = width === '*' ? nextStarArg() : Number(width)
  const precisionValue = precision === '*' ? nextStarArg() : precision === undefined ? -1 : Number(precision)
  return {
    flags: widthValue < 0 ? `${flags}-` : flags,
    width: Math.abs(widthValue),
    precision: precisionValue < 0 ? undefined : precisionValue,
    letter
  }
}

export function formatText({ flags, width, precision }: PrintfConversion, text: string): string {
  const truncated = text.slice(0, precision)
  return flags.includes('-') ? truncated.padEnd(width) : truncated.padStart(width)
}

const bases: Readonly<Record<string, number>> = { o: 8, x: 16, X: 16 }

export function formatInteger(conversion: PrintfConversion, value: bigint): string {
  const { flags, precision, letter } = conversion
  const number = 'di'.includes(letter) ? value : BigInt.asUintN(64, value)
  const digits = (number < 0n ? -number : number).toString(bases[letter] ?? 10).padStart(precision ?? 0, '0')
  const prefix = flags.includes('#') && number !== 0n ? ({ o: '0', x: '0x', X: '0x' }[letter] ?? '') : ''
  const text = pad(conversion, signOf(flags, number < 0n) + prefix, digits, precision === undefined)
  return letter === 'X' ? text.toUpperCase() : text
}

export function formatFloat(conversion: PrintfConversion, value: number): string {
  const { flags, precision = 6, letter } = conversion
  const magnitude = Math.abs(value)
  const formatter = { f: formatFixed, e: formatScientific, g: formatGeneral }[letter.toLowerCase()] ?? formatGeneral
  const digits = Number.isFinite(magnitude)
    ? formatter(magnitude, Math.min(precision, 90))
    : Number.isNaN(magnitude)
      ? 'nan'
      : 'inf'
  const text = pad(conversion, signOf(flags, value < 0), digits, Number.isFinite(magnitude))
  return /[A-Z]/.test(letter) ? text.toUpperCase() : text
}

const signOf = (flags: string, isNegative: boolean): string =>
  isNegative ? '-' : flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : ''

function pad({ flags, width }: PrintfConversion, sign: string, digits: string, allowsZeroPadding: boolean): string {
  if (flags.includes('-')) return (sign + digits).padEnd(width)
  return flags.includes('0') && allowsZeroPadding
    ? sign + digits.padStart(width - sign.length, '0')
    : (sign + digits).padStart(width)
}

function formatFixed(magnitude: number, precision: number): string {
  if (magnitude >= 1e21) return `${BigInt(magnitude)}${precision > 0 ? '.'.padEnd(precision + 1, '0') : ''}`
  // C rounds an exact half to the even digit; JavaScript rounds it up.
  const exact = magnitude.toFixed(100)
  const end = exact.indexOf('.') + precision + 1
  const truncated = exact.slice(0, end).replace(/\.$/, '')
  return /^50*$/.test(exact.slice(end)) && /[02468]$/.test(truncated) ? truncated : magnitude.toFixed(precision)
}

const formatScientific = (magnitude: number, precision: number): string =>
  magnitude.toExponential(precision).replace(/e([-+])(\d)$/, 'e$10$2')

function formatGeneral(magnitude: number, precision: number): string {
  const digits = Math.max(1, precision)
  const exponent = Number(magnitude.toExponential(digits - 1).split('e')[1])
  const text =
    exponent < -4 || exponent >= digits
      ? formatScientific(magnitude, digits - 1)
      : formatFixed(magnitude, digits - 1 - exponent)
  return text.replace(/(\.\d*?)0*(e|$)/, '$1$2').replace(/\.(e|$)/, '$1')
}
