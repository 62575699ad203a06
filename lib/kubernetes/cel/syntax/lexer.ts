// Splits an expression into the tokens of CEL's grammar (cel-go, parser/gen/CEL.g4).

import { CelSyntaxError } from './source-errors.js'

export type TokenKind = 'int' | 'uint' | 'float' | 'string' | 'bytes' | 'name' | 'quoted name' | 'symbol' | 'end'

export interface Token {
  readonly kind: TokenKind
  readonly text: string
  readonly at: number
}

const whitespacePattern = /(?:[\t \r\n\f]+|\/\/[^\n]*)*/y
const escapeText = String.raw`\\(?:[abfnrtv"'\\?\x60]|[0-3][0-7][0-7]|[xX][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})`
const strings = [
  String.raw`"""(?:${escapeText}|(?!""")[^\\])*"""`,
  String.raw`'''(?:${escapeText}|(?!''')[^\\])*'''`,
  String.raw`"(?:${escapeText}|[^\\"\n\r])*"`,
  String.raw`'(?:${escapeText}|[^\\'\n\r])*'`,
  '[rR]"""[^]*?"""',
  `[rR]'''[^]*?'''`,
  String.raw`[rR]"[^"\n\r]*"`,
  String.raw`[rR]'[^'\n\r]*'`
].join('|')

/** The patterns are tried in this order, and the first match wins. */
const patterns: readonly (readonly [TokenKind, RegExp])[] = [
  ['bytes', new RegExp(`[bB](?:${strings})`, 'y')],
  ['string', new RegExp(strings, 'y')],
  ['uint', /(?:0x[0-9a-fA-F]+|[0-9]+)[uU]/y],
  ['float', /[0-9]+\.[0-9]+(?:[eE][+-]?[0-9]+)?|[0-9]+[eE][+-]?[0-9]+|\.[0-9]+(?:[eE][+-]?[0-9]+)?/y],
  ['int', /0x[0-9a-fA-F]+|[0-9]+/y],
  ['name', /[a-zA-Z_][a-zA-Z0-9_]*/y],
  ['quoted name', /`[a-zA-Z0-9_.\-/ ]+`/y],
  ['symbol', /==|!=|<=|>=|&&|\|\||[<>[\]{}().,\-!?:+*/%]/y]
]

export function tokenize(source: string): readonly Token[] {
  const tokens: Token[] = []
  for (let at = skipWhitespace(source, 0); at < source.length; at = skipWhitespace(source, at)) {
    const token = tokenAt(source, at)
    tokens.push(token)
    at += token.text.length
  }
  tokens.push({ kind: 'end', text: '<EOF>', at: source.length })
  return tokens
}

function skipWhitespace(source: string, at: number): number {
  whitespacePattern.lastIndex = at
  return at + (whitespacePattern.exec(source)?.[0].length ?? 0)
}

function tokenAt(source: string, at: number): Token {
  for (const [kind, pattern] of patterns) {
    pattern.lastIndex = at
    const text = pattern.exec(source)?.[0]
    if (text !== undefined) return { kind, text, at }
  }
  const character = String.fromCodePoint(source.codePointAt(at) as number)
  throw new CelSyntaxError(at, `Syntax error: token recognition error at: '${character}'`)
}

const controlEscapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v'
}
const escapes = new RegExp(escapeText, 'g')

export function decodeStringLiteral(token: Token): string {
  const { isRaw, inner } = withoutQuotes(token)
  return isRaw ? inner : inner.replace(escapes, sequence => String.fromCodePoint(decodeEscape(sequence, token)))
}

/** Decodes a bytes literal. `\xff` is one byte, and unescaped text is UTF-8. */
export function decodeBytesLiteral(token: Token): Uint8Array {
  const { isRaw, inner } = withoutQuotes({ ...token, text: token.text.slice(1) })
  const encoder = new TextEncoder()
  if (isRaw) return encoder.encode(inner)
  const bytes: number[] = []
  let from = 0
  for (const { 0: sequence, index } of inner.matchAll(escapes)) {
    bytes.push(...encoder.encode(inner.slice(from, index)))
    if (/^\\[uU]/.test(sequence)) throw new CelSyntaxError(token.at, 'unable to unescape string')
    bytes.push(decodeEscape(sequence, token) & 0xff)
    from = index + sequence.length
  }
  bytes.push(...encoder.encode(inner.slice(from)))
  return Uint8Array.from(bytes)
}

function withoutQuotes({ text }: Token): { readonly isRaw: boolean; readonly inner: string } {
  const isRaw = /^[rR]/.test(text)
  const quoted = isRaw ? text.slice(1) : text
  const width = /^(?:"""|''')/.test(quoted) && quoted.length >= 6 ? 3 : 1
  return { isRaw, inner: quoted.slice(width, -width).replace(/\r\n?/g, '\n') }
}

function decodeEscape(sequence: string, { at }: Token): number {
  const letter = sequence[1] as string
  if (/[0-3]/.test(letter)) return Number.parseInt(sequence.slice(1), 8)
  if (!/[xXuU]/.test(letter)) return (controlEscapes[letter] ?? letter).charCodeAt(0)
  const code = Number.parseInt(sequence.slice(2), 16)
  if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) throw new CelSyntaxError(at, 'invalid unicode code point')
  return code
}
