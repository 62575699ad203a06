// Implements the conversions of printf(3) for the shell's printf, awk and seq.

export interface Conversion {
  readonly flags: string
  readonly width: number
  readonly precision: number | undefined
  readonly letter: string
}

/** Matches a conversion in a format string, and captures its flags, width, precision and letter. */
export const conversionForm = /%([-+ #0']*)(\*|\d*)(?:\.(\*|\d*))?[hlLjzt]*(\([^)]*\)T|.?)/s

/** `star` supplies the value for a width or precision of `*`. */
export function conversionOf([, flags = '', width = '', precision, letter = '']: RegExpExecArray, star: () => number): Conversion {
  const wide = width === '*' ? star() : Number(width)
  const exact = precision === '*' ? star() : precision === undefined ? -1 : Number(precision)
  return { flags: wide < 0 ? `${flags}-` : flags, width: Math.abs(wide), precision: exact < 0 ? undefined : exact, letter }
}

export function formatText({ flags, width, precision }: Conversion, text: string): string {
  const cut = text.slice(0, precision)
  return flags.includes('-') ? cut.padEnd(width) : cut.padStart(width)
}

const bases: Readonly<Record<string, number>> = { o: 8, x: 16, X: 16 }

export function formatInteger(conversion: Conversion, value: bigint): string {
  const { flags, precision, letter } = conversion
  const number = 'di'.includes(letter) ? value : BigInt.asUintN(64, value)
  const digits = (number < 0n ? -number : number).toString(bases[letter] ?? 10).padStart(precision ?? 0, '0')
  const mark = flags.includes('#') && number !== 0n ? ({ o: '0', x: '0x', X: '0x' }[letter] ?? '') : ''
  const text = padded(conversion, signOf(flags, number < 0n) + mark, digits, precision === undefined)
  return letter === 'X' ? text.toUpperCase() : text
}

export function formatFloat(conversion: Conversion, value: number): string {
  const { flags, precision = 6, letter } = conversion
  const size = Math.abs(value)
  const form = { f: fixed, e: scientific, g: general }[letter.toLowerCase()] ?? general
  const digits = Number.isFinite(size) ? form(size, Math.min(precision, 90)) : Number.isNaN(size) ? 'nan' : 'inf'
  const text = padded(conversion, signOf(flags, value < 0), digits, Number.isFinite(size))
  return /[A-Z]/.test(letter) ? text.toUpperCase() : text
}

const signOf = (flags: string, isNegative: boolean): string =>
  isNegative ? '-' : flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : ''

function padded({ flags, width }: Conversion, sign: string, digits: string, takesZeros: boolean): string {
  if (flags.includes('-')) return (sign + digits).padEnd(width)
  return flags.includes('0') && takesZeros ? sign + digits.padStart(width - sign.length, '0') : (sign + digits).padStart(width)
}

function fixed(size: number, precision: number): string {
  if (size >= 1e21) return `${BigInt(size)}${precision > 0 ? '.'.padEnd(precision + 1, '0') : ''}`
  // C rounds an exact half to the even digit; JavaScript rounds it up.
  const exact = size.toFixed(100)
  const end = exact.indexOf('.') + precision + 1
  const kept = exact.slice(0, end).replace(/\.$/, '')
  return /^50*$/.test(exact.slice(end)) && /[02468]$/.test(kept) ? kept : size.toFixed(precision)
}

const scientific = (size: number, precision: number): string => size.toExponential(precision).replace(/e([-+])(\d)$/, 'e$10$2')

function general(size: number, precision: number): string {
  const digits = Math.max(1, precision)
  const exponent = Number(size.toExponential(digits - 1).split('e')[1])
  const text = exponent < -4 || exponent >= digits ? scientific(size, digits - 1) : fixed(size, digits - 1 - exponent)
  return text.replace(/(\.\d*?)0*(e|$)/, '$1$2').replace(/\.(e|$)/, '$1')
}
