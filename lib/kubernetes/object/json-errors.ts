// Explains why a text is not JSON, or not a JSON object. The messages match Go's encoding/json, because upstream's
// responses contain them.

import { readJson } from './json-with-big-integers.js'
import { checkSizeLimits, nestingMax } from './size-limits.js'

const objectType = 'map[string]interface {}'
const numberPattern = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?/y
const literalPattern = /true|false|null/y
const hexDigit = /[0-9a-fA-F]/
const blank = /[ \t\r\n]*/y
const stringPattern = /"(?:[ !#-[\]-\uffff]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*"/y
const endOfInput = 'unexpected end of JSON input'

/** Like `JSON.parse`, but throws Go's error messages and rejects values that are too large to process. */
export function parseJson(text: string): unknown {
  let value: unknown
  try {
    value = readJson(withoutLoneSurrogates(text))
  } catch {
    throw new SyntaxError(new Scanner(text).findError())
  }
  const sizeError = text.length > 2 * nestingMax ? checkSizeLimits(value) : undefined
  if (sizeError !== undefined) throw new SyntaxError(sizeError)
  return value
}

const escapes = /\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|(\\u[dD][89a-fA-F][\da-fA-F]{2})|\\\\/g

/** Go reads half a surrogate pair as U+FFFD. Text that came as UTF-8 can hold one only as an escape. */
const withoutLoneSurrogates = (text: string): string =>
  /\\u[dD]/.test(text) ? text.replace(escapes, (found, lone) => (lone === undefined ? found : '\\ufffd')) : text

/** Returns an error message unless the text is a JSON object or null. */
export function checkJsonObject(text: string): string | undefined {
  let value: unknown
  try {
    value = parseJson(text)
  } catch (error) {
    return (error as SyntaxError).message
  }
  if (value === null || (typeof value === 'object' && !Array.isArray(value))) return undefined
  const typeName = Array.isArray(value) ? 'array' : typeof value === 'boolean' ? 'bool' : typeof value
  return `json: cannot unmarshal ${typeName} into Go value of type ${objectType}`
}

type Expected = 'value' | 'first value' | 'first key' | 'key' | 'colon' | 'next'

const contexts: Readonly<Record<Expected, string>> = {
  value: 'looking for beginning of value',
  'first value': 'looking for beginning of value',
  'first key': 'looking for beginning of object key string',
  key: 'looking for beginning of object key string',
  colon: 'after object key',
  next: 'after top-level value'
}

const literals: Readonly<Record<string, string>> = { t: 'true', f: 'false', n: 'null' }

/** Finds the first invalid character. It avoids recursion, because user input can be nested arbitrarily deep. */
class Scanner {
  readonly #text: string
  readonly #open: ('{' | '[')[] = []
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  findError(): string {
    let expected: Expected = 'value'
    for (;;) {
      this.#skip(blank)
      const character = this.#text[this.#at]
      if (character === undefined) return endOfInput
      const next = this.#step(expected, character)
      if (next === undefined) return this.#describeError(expected)
      expected = next
    }
  }

  /** Consumes one token and returns what may follow it, or undefined if the character is not allowed here. */
  #step(expected: Expected, character: string): Expected | undefined {
    const inside = this.#open[this.#open.length - 1]
    switch (expected) {
      case 'first key':
      case 'key':
        if (character === '}' && expected === 'first key') return this.#close()
        return character === '"' && this.#skip(stringPattern) ? 'colon' : undefined
      case 'colon':
        if (character !== ':') return undefined
        this.#at++
        return 'value'
      case 'next':
        if (inside === undefined) return undefined
        if (character === (inside === '{' ? '}' : ']')) return this.#close()
        if (character !== ',') return undefined
        this.#at++
        return inside === '{' ? 'key' : 'value'
      default:
        if (character === ']' && expected === 'first value') return this.#close()
        if (character !== '{' && character !== '[') {
          return this.#skip(stringPattern) || this.#skip(numberPattern) || this.#skip(literalPattern)
            ? 'next'
            : undefined
        }
        this.#open.push(character)
        this.#at++
        return character === '{' ? 'first key' : 'first value'
    }
  }

  #close(): Expected {
    this.#open.pop()
    this.#at++
    return 'next'
  }

  #skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at
    if (!pattern.test(this.#text)) return false
    this.#at = pattern.lastIndex
    return true
  }

  #describeError(expected: Expected): string {
    const character = this.#text[this.#at] as string
    const isText = character === '"' && expected !== 'next' && expected !== 'colon'
    if (isText) return this.#describeStringError()
    const isValue = expected === 'value' || expected === 'first value'
    if (isValue && Object.hasOwn(literals, character)) return this.#describeLiteralError(literals[character] as string)
    const inside = this.#open[this.#open.length - 1]
    const after = inside === '{' ? 'after object key:value pair' : 'after array element'
    const context = expected === 'next' && inside !== undefined ? after : contexts[expected]
    return `invalid character ${quoteCharacter(character)} ${context}`
  }

  #describeLiteralError(literal: string): string {
    for (let index = 1; index < literal.length; index++) {
      const found = this.#text[this.#at + index]
      if (found === undefined) return endOfInput
      if (found === literal[index]) continue
      return `invalid character ${quoteCharacter(found)} in literal ${literal} (expecting ${quoteCharacter(literal[index] as string)})`
    }
    return endOfInput
  }

  #describeStringError(): string {
    for (let at = this.#at + 1; at < this.#text.length; at++) {
      const character = this.#text[at] as string
      if (character < ' ') return `invalid character ${quoteCharacter(character)} in string literal`
      if (character !== '\\') continue
      at++
      const escaped = this.#text[at]
      if (escaped === undefined) return endOfInput
      if (!'"\\/bfnrtu'.includes(escaped)) return `invalid character ${quoteCharacter(escaped)} in string escape code`
      for (let digit = 0; escaped === 'u' && digit < 4; digit++) {
        at++
        const found = this.#text[at]
        if (found === undefined) return endOfInput
        if (!hexDigit.test(found))
          return `invalid character ${quoteCharacter(found)} in \\u hexadecimal character escape`
      }
    }
    return endOfInput
  }
}

/** Quotes a character as Go does. */
function quoteCharacter(character: string): string {
  if (character === "'") return "'\\''"
  if (character === '"') return `'"'`
  return `'${JSON.stringify(character).slice(1, -1)}'`
}
