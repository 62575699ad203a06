// Inside the shell, every string holds one byte per character, as in the C locale. This lets binary data pass through
// pipes and variables unchanged. These functions convert between such byte strings and ordinary strings or buffers.

const isAscii = (text: string): boolean => !/[\u0080-\uffff]/.test(text)

export const toByteString = (text: string): string => (isAscii(text) ? text : Buffer.from(text).toString('latin1'))
export const fromByteString = (bytes: string): string =>
  isAscii(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString()

export const toBuffer = (bytes: string): Buffer => Buffer.from(bytes, 'latin1')
export const fromBuffer = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')

/**
 * Returns a copy that shares no memory with the original. In V8, a slice keeps its whole parent string alive, which the
 * shell's memory accounting would miss.
 */
export const copyString = (bytes: string): string => (bytes.length < 13 ? bytes : toBuffer(bytes).toString('latin1'))

export const upperCase = (bytes: string): string => bytes.replace(/[a-z]+/g, letters => letters.toUpperCase())
export const lowerCase = (bytes: string): string => bytes.replace(/[A-Z]+/g, letters => letters.toLowerCase())

export const compareBytes = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

export const joinLines = (texts: readonly (string | number)[]): string => texts.map(text => `${text}\n`).join('')

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  e: '\x1b',
  E: '\x1b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v'
}
const escapePatterns = {
  echo: /\\(0[0-7]{0,3}|x[\da-fA-F]{1,2}|u[\da-fA-F]{1,4}|U[\da-fA-F]{1,8}|[abeEfnrtv\\])/g,
  argument: /\\(0[0-7]{0,3}|[0-7]{1,3}|x[\da-fA-F]{1,2}|u[\da-fA-F]{1,4}|U[\da-fA-F]{1,8}|[abeEfnrtv\\])/g,
  format: /\\([0-7]{1,3}|x[\da-fA-F]{1,2}|u[\da-fA-F]{1,4}|U[\da-fA-F]{1,8}|[abeEfnrtv\\'"?])/g
}

/** Expands backslash escapes by the rules of `echo -e`, of a `%b` argument, or of a printf format and `$'...'`. */
export function expandEscapes(text: string, form: keyof typeof escapePatterns): string {
  return text.replace(escapePatterns[form], (_, name: string) => {
    if (/^[0-7]/.test(name)) return String.fromCharCode(Number.parseInt(name, 8) & 255)
    if (name.length === 1) return escapes[name] ?? name
    const number = Number.parseInt(name.slice(1), 16)
    return name.startsWith('x')
      ? String.fromCharCode(number)
      : toByteString(String.fromCodePoint(Math.min(number, 0x10ffff)))
  })
}

/** Quotes the text as a single shell word. */
export const shellQuote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`
export const quoteIfNeeded = (text: string): string => (/^[\w@%+=:,./[\]-]+$/.test(text) ? text : shellQuote(text))

export function baseName(path: string): string {
  let end = path.length
  while (path[end - 1] === '/') end--
  return end === 0 ? path.slice(0, 1) : path.slice(path.lastIndexOf('/', end - 1) + 1, end)
}
