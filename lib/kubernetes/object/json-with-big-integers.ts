// Parses and writes JSON without losing the precision of integers. JavaScript numbers are exact only up to 2^53, but
// custom resources can hold any Go int64.
//
// Every 64-bit integer survives a round trip. One beyond 2^53 is held as a bigint, even where the TypeScript type says
// number. Objects without such integers, which is nearly all of them, use only `JSON.parse` and `JSON.stringify`.

import { endOfJsonString } from '../../runtime/std/index.js'
import { setOwn } from './compare-clone-and-validate-metadata.js'
import { narrowInt64 } from './int64.js'

const digitsMin = 16 // The number of digits in 2^53.

/** Like `JSON.parse`, but returns large integers as bigints. */
export const readJson = (text: string): unknown => (hasLongNumber(text) ? readExactly(text) : JSON.parse(text))

/**
 * Returns whether the text may contain an integer that is too large. Checking every sixteenth character is enough to
 * find one.
 */
function hasLongNumber(text: string): boolean {
  const { length } = text
  for (let at = digitsMin - 1; at < length; at += digitsMin) {
    if (!isDigit(text.charCodeAt(at))) continue
    let [first, end] = [at, at + 1]
    while (isDigit(text.charCodeAt(first - 1))) first--
    while (isDigit(text.charCodeAt(end))) end++
    if (
      end - first >= digitsMin &&
      charsAfterNumber.has(text.charAt(end)) &&
      charsBeforeNumber.has(text.charAt(first - 1))
    )
      return true
    at = end
  }
  return false
}

const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39
const charsAfterNumber: ReadonlySet<string> = new Set(['', ',', ']', '}', ' ', '\t', '\n', '\r'])
const charsBeforeNumber: ReadonlySet<string> = new Set([...charsAfterNumber, ':', '[', '-'])

const tokenPattern = /[{}[\]"]|[^\s,:{}[\]"]+/g
const longIntegerPattern = /^-?\d{16,19}$/

type Container = unknown[] | Record<string, unknown>

/** This avoids recursion, because user input can be nested arbitrarily deep. */
function readExactly(text: string): unknown {
  JSON.parse(text) // This throws on invalid JSON, so the code below can assume that the text is valid.
  const root: unknown[] = []
  const open: Container[] = [root]
  let name: string | undefined
  const put = (value: unknown): void => {
    const into = open[open.length - 1] as Container
    if (Array.isArray(into)) into.push(value)
    else setOwn(into, name as string, value)
    name = undefined
  }
  tokenPattern.lastIndex = 0
  for (let found = tokenPattern.exec(text); found !== null; found = tokenPattern.exec(text)) {
    const [token] = found
    if (token === '}' || token === ']') open.pop()
    else if (token === '{' || token === '[') {
      const inner: Container = token === '{' ? {} : []
      put(inner)
      open.push(inner)
    } else if (token === '"') {
      const end = endOfJsonString(text, found.index) + 1
      const value = JSON.parse(text.slice(found.index, end)) as string
      tokenPattern.lastIndex = end
      if (name === undefined && !Array.isArray(open[open.length - 1])) name = value
      else put(value)
    } else put(longIntegerPattern.test(token) ? narrowInt64(BigInt(token)) : JSON.parse(token))
  }
  return root[0]
}

// Writing ------------------------------------------------------------------------------------------

let sawBigint = false
// This lets plain `JSON.stringify` write a bigint as an approximate number, which is enough for text that is only
// compared or displayed.
Object.defineProperty(BigInt.prototype, 'toJSON', {
  configurable: true,
  value(this: bigint): number {
    sawBigint = true
    return Number(this)
  }
})

/** Like `JSON.stringify`, but writes bigints exactly. */
export function writeJson(value: unknown): string {
  sawBigint = false
  const text = JSON.stringify(value)
  return sawBigint ? writeExactly(value) : text
}

/** The marker is a lone surrogate, which cannot occur in text decoded from UTF-8. Go also replaces one with U+FFFD. */
const bigintMarker = '\ud800'
const markedBigintPattern = /"\\ud800(-?\d+)"(?!:)/g

const writeExactly = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, name: string, serialized: unknown) {
    const original = this[name]
    if (typeof original === 'bigint') return bigintMarker + original
    return typeof serialized === 'string' && serialized.startsWith(bigintMarker)
      ? `\ufffd${serialized.slice(1)}`
      : serialized
  }).replace(markedBigintPattern, '$1')
