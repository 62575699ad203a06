// Implements bash's brace expansion, such as `a{b,c}` and `{1..3}`. It turns one word into several, before any other
// expansion.

import { ScriptError } from './control-flow-exceptions.js'
import type { Word, WordPart } from './syntax-tree.js'

const wordsMax = 100_000

/** An unquoted character, or any other part of a word. */
type Item = string | WordPart

export function expandBraces(word: Word): readonly Word[] {
  if (!word.some(part => part.kind === 'text' && !part.isQuoted && part.text.includes('{'))) return [word]
  const words: Word[] = []
  const pending: (readonly Item[])[] = [
    word.flatMap((part): Item[] => (part.kind === 'text' && !part.isQuoted ? [...part.text] : [part]))
  ]
  for (let items = pending.pop(); items !== undefined; items = pending.pop()) {
    const list = findFirstBraces(items)
    if (list === undefined) words.push(wordOf(items))
    else
      for (const choice of list.choices.toReversed())
        pending.push([...items.slice(0, list.start), ...choice, ...items.slice(list.end + 1)])
    if (words.length + pending.length > wordsMax) throwTooManyWords()
  }
  return words
}

function throwTooManyWords(): never {
  throw new ScriptError(`braces may make ${wordsMax} words at most in kabuki's simulated shell`)
}

function findFirstBraces(
  items: readonly Item[]
): { start: number; end: number; choices: readonly (readonly Item[])[] } | undefined {
  for (let start = items.indexOf('{'); start >= 0; start = items.indexOf('{', start + 1)) {
    const separators = [start]
    for (let at = start + 1, depth = 0; at < items.length; at++) {
      if (items[at] === '{') depth++
      else if (items[at] === ',' && depth === 0) separators.push(at)
      else if (items[at] === '}' && depth-- === 0) {
        const choices =
          separators.length > 1
            ? separators.map((mark, i) => items.slice(mark + 1, separators[i + 1] ?? at))
            : expandRange(items.slice(start + 1, at))
        if (choices !== undefined) return { start, end: at, choices }
        break
      }
    }
  }
  return undefined
}

function expandRange(items: readonly Item[]): string[][] | undefined {
  const text = items.map(item => (typeof item === 'string' ? item : '"')).join('')
  const [, from, to = '', by = '1'] =
    /^(-?\d+)\.\.(-?\d+)(?:\.\.-?(\d+))?$/.exec(text) ?? /^([a-z])\.\.([a-z])(?:\.\.-?(\d+))?$/i.exec(text) ?? []
  if (from === undefined) return undefined
  const isNumber = /\d/.test(from)
  const [first = 0, last = 0] = [from, to].map(end => (isNumber ? Number(end) : end.charCodeAt(0)))
  const step = (Number(by) || 1) * (last < first ? -1 : 1)
  const length = Math.floor((last - first) / step) + 1
  if (length > wordsMax) throwTooManyWords()
  const width = /^-?0\d/.test(from) || /^-?0\d/.test(to) ? Math.max(from.length, to.length) : 0
  const formatNumber = (value: number): string =>
    value < 0 ? `-${String(-value).padStart(width - 1, '0')}` : String(value).padStart(width, '0')
  return Array.from({ length }, (_, i) => [
    ...(isNumber ? formatNumber(first + i * step) : String.fromCharCode(first + i * step))
  ])
}

function wordOf(items: readonly Item[]): Word {
  const parts: WordPart[] = []
  for (const item of items) {
    const last = parts.at(-1)
    if (typeof item !== 'string') parts.push(item)
    else if (last?.kind === 'text' && !last.isQuoted) parts[parts.length - 1] = { ...last, text: last.text + item }
    else parts.push({ kind: 'text', text: item, isQuoted: false })
  }
  return parts
}
