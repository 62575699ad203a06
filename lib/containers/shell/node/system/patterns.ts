// Matches shell patterns with `*`, `?` and `[...]`. A backslash escapes the next character.
//
// Matching takes time proportional to the text length times the pattern length, regardless of the number of stars.

import { getOwn } from '../../../../runtime/std/index.js'
import { lowerCase, upperCase } from './bytes.js'
import { searchable } from './regex.js'

type Token = '*' | ((char: string) => boolean)

export const characterClasses: Readonly<Record<string, RegExp>> = {
  alnum: /[A-Za-z0-9]/,
  alpha: /[A-Za-z]/,
  blank: /[ \t]/,
  cntrl: /[^ -~\x80-\xff]/,
  digit: /\d/,
  graph: /[!-~]/,
  lower: /[a-z]/,
  print: /[ -~]/,
  punct: /[!-/:-@[-`{-~]/,
  space: /[ \t-\r]/,
  upper: /[A-Z]/,
  word: /\w/,
  xdigit: /[\da-fA-F]/
}

const tokenForm = /\[([!^]?)(\](?:\[:\w+:\]|\\.|[^\]\\])*|(?:\[:\w+:\]|\\.|[^\]\\])+)\]|\\(.)|./gs

export class Pattern {
  readonly #tokens: readonly Token[]

  constructor(source: string, ignoresCase = false) {
    this.#tokens = [...searchable(source).matchAll(tokenForm)].map(([all, negation, members, escaped]): Token => {
      if (all === '*') return '*'
      if (all === '?') return () => true
      const has = members === undefined ? (char: string) => char === (escaped ?? all) : membership(members)
      const test = ignoresCase ? (char: string) => has(lowerCase(char)) || has(upperCase(char)) : has
      return negation ? char => !test(char) : test
    })
  }

  matches(text: string): boolean {
    return this.prefix(text, true) === text.length
  }

  /** Returns the length of the shortest or longest match that starts at `from`, or -1 if there is no match. */
  prefix(text: string, isLongest: boolean, from = 0): number {
    return run(this.#tokens, searchable(text).length - from, at => text.charAt(from + at), isLongest)
  }

  suffix(text: string, isLongest: boolean): number {
    return run(this.#tokens.toReversed(), searchable(text).length, at => text.charAt(text.length - 1 - at), isLongest)
  }
}

export const escapePattern = (text: string): string => text.replace(/[\\*?[\]!^-]/g, '\\$&')
export const unescapePattern = (source: string): string => source.replace(/\\(.)/gs, '$1')
export const hasWildcards = (source: string): boolean => /[*?]|\[.+\]/s.test(source.replace(/\\./gs, '_'))

function membership(members: string): (char: string) => boolean {
  const tests = [...members.matchAll(/\[:(\w+):\]|\\?(.)(?:-\\?(.))?/gs)].map(([, name, from = '', to = from]) =>
    name === undefined
      ? (char: string) => char >= from && char <= to
      : (char: string) => getOwn(characterClasses, name)?.test(char) === true
  )
  return char => tests.some(test => test(char))
}

/** Tracks all possible positions in the pattern at once, like an NFA, so it never backtracks. */
function run(tokens: readonly Token[], length: number, charAt: (at: number) => string, isLongest: boolean): number {
  const enter = (places: number[], first: number): void => {
    for (let place = first; ; place++) {
      if (place > (places.at(-1) ?? -1)) places.push(place)
      if (tokens[place] !== '*') return
    }
  }
  let places: number[] = []
  let found = -1
  enter(places, 0)
  for (let at = 0; places.length > 0; at++) {
    if (places.includes(tokens.length)) found = at
    if (at === length || (found >= 0 && !isLongest)) break
    const next: number[] = []
    for (const place of places) {
      const token = tokens[place]
      if (token === '*') enter(next, place)
      else if (token?.(charAt(at))) enter(next, place + 1)
    }
    places = next
  }
  return found
}
