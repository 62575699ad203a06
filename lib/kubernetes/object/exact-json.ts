// Exact JSON: text and plain data, with whole numbers as they are. JavaScript's numbers end at 2^53; custom objects hold those of Go's int64.
//
// Guarantee: a whole number of 64 bits comes out as it went in. One beyond 2^53 is a bigint in between, whatever the types say; all others, and
// so nearly all objects, are read and written by JSON.parse and JSON.stringify alone.

import { endOfJsonString } from '../../runtime/std/index.js'
import { setOwn } from './meta.js'
import { wholeNumber } from './whole-number.js'

const digitsMin = 16 // 2^53 has so many.

/** As JSON.parse. */
export const readJson = (text: string): unknown => (hasLongNumber(text) ? readExactly(text) : JSON.parse(text))

/** Whether a number may be too long: every sixteenth character is looked at. */
function hasLongNumber(text: string): boolean {
  const { length } = text
  for (let at = digitsMin - 1; at < length; at += digitsMin) {
    if (!isDigit(text.charCodeAt(at))) continue
    let [first, end] = [at, at + 1]
    while (isDigit(text.charCodeAt(first - 1))) first--
    while (isDigit(text.charCodeAt(end))) end++
    if (end - first >= digitsMin && parts.has(text.charAt(end)) && beginnings.has(text.charAt(first - 1))) return true
    at = end
  }
  return false
}

const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39
const parts: ReadonlySet<string> = new Set(['', ',', ']', '}', ' ', '\t', '\n', '\r'])
const beginnings: ReadonlySet<string> = new Set([...parts, ':', '[', '-'])

const sign = /[{}[\]"]|[^\s,:{}[\]"]+/g
const wholeForm = /^-?\d{16,19}$/

type Container = unknown[] | Record<string, unknown>

/** No recursion: users nest as deep as they like. */
function readExactly(text: string): unknown {
  JSON.parse(text) // Throws if it is none: from here on it is.
  const root: unknown[] = []
  const open: Container[] = [root]
  let name: string | undefined
  const put = (value: unknown): void => {
    const into = open[open.length - 1] as Container
    if (Array.isArray(into)) into.push(value)
    else setOwn(into, name as string, value)
    name = undefined
  }
  sign.lastIndex = 0
  for (let found = sign.exec(text); found !== null; found = sign.exec(text)) {
    const [word] = found
    if (word === '}' || word === ']') open.pop()
    else if (word === '{' || word === '[') {
      const inner: Container = word === '{' ? {} : []
      put(inner)
      open.push(inner)
    } else if (word === '"') {
      const end = endOfJsonString(text, found.index) + 1
      const value = JSON.parse(text.slice(found.index, end)) as string
      sign.lastIndex = end
      if (name === undefined && !Array.isArray(open[open.length - 1])) name = value
      else put(value)
    } else put(wholeForm.test(word) ? wholeNumber(BigInt(word)) : JSON.parse(word))
  }
  return root[0]
}

// Writing ------------------------------------------------------------------------------------------

let isMet = false
// Where a text is only compared or shown, JSON.stringify goes on, with a number that is nearly the same.
Object.defineProperty(BigInt.prototype, 'toJSON', {
  configurable: true,
  value(this: bigint): number {
    isMet = true
    return Number(this)
  }
})

/** As JSON.stringify. */
export function writeJson(value: unknown): string {
  isMet = false
  const text = JSON.stringify(value)
  return isMet ? writeExactly(value) : text
}

/** Half a character: no text that came as UTF-8 has it. Go makes it a question mark, too. */
const mark = '\ud800'
const marked = /"\\ud800(-?\d+)"(?!:)/g

const writeExactly = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, name: string, part: unknown) {
    const own = this[name]
    if (typeof own === 'bigint') return mark + own
    return typeof part === 'string' && part.startsWith(mark) ? `\ufffd${part.slice(1)}` : part
  }).replace(marked, '$1')
