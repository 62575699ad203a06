// Matches shell patterns with `*`, `?` and `[...]`. A backslash escapes the next character.
//
// Matching takes time proportional to the text length times the pattern length, regardless of the number of stars.

import { getOwn } from '../../../../runtime/std/index.js'
import { lowerCase, upperCase } from './byte-strings.js'
import { checkSearchSize } from './regex.js'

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

const tokenPattern = /\[([!^]?)(\](?:\[:\w+:\]|\\.|[^\]\\])*|(?:\[:\w+:\]|\\.|[^\]\\])+)\]|\\(.)|./gs

export class GlobPattern {
  readonly #tokens: readonly Token[]

  constructor(source: string, ignoresCase = false) {
    this.#tokens = [...checkSearchSize(source).matchAll(tokenPattern)].map(
      ([all, negation, members, escaped]): Token => {
        if (all === '*') return '*'
        if (all === '?') return () => true
        const has = members === undefined ? (char: string) => char === (escaped ?? all) : bracketMatcher(members)
        const test = ignoresCase ? (char: string) => has(lowerCase(char)) || has(upperCase(char)) : has
        return negation ? char => !test(char) : test
      }
    )
  }

  matches(text: string): boolean {
    return this.matchPrefix(text, true) === text.length
  }

  /** Returns the length of the shortest or longest match that starts at `from`, or -1 if there is no match. */
  matchPrefix(text: string, isLongest: boolean, from = 0): number {
    return matchLength(this.#tokens, checkSearchSize(text).length - from, at => text.charAt(from + at), isLongest)
  }

  matchSuffix(text: string, isLongest: boolean): number {
    return matchLength(
      this.#tokens.toReversed(),
      checkSearchSize(text).length,
      at => text.charAt(text.length - 1 - at),
      isLongest
    )
  }
}

export const escapePattern = (text: string): string => text.replace(/[\\*?[\]!^-]/g, '\\$&')
export const unescapePattern = (source: string): string => source.replace(/\\(.)/gs, '$1')
export const hasWildcards = (source: string): boolean => /[*?]|\[.+\]/s.test(source.replace(/\\./gs, '_'))

function bracketMatcher(members: string): (char: string) => boolean {
  const tests = [...members.matchAll(/\[:(\w+):\]|\\?(.)(?:-\\?(.))?/gs)].map(([, name, from = '', to = from]) =>
    name === undefined
      ? (char: string) => char >= from && char <= to
      : (char: string) => getOwn(characterClasses, name)?.test(char) === true
  )
  return char => tests.some(test => test(char))
}

/** Tracks all possible positions in the pattern at once, like an NFA, so it never backtracks. */
function matchLength(
  tokens: readonly Token[],
  length: number,
  charAt: (at: number) => string,
  isLongest: boolean
): number {
  const addState = (states: number[], first: number): void => {
    for (let state = first; ; state++) {
      if (state > (states.at(-1) ?? -1)) states.push(state)
      if (tokens[state] !== '*') return
    }
  }
  let states: number[] = []
  let found = -1
  addState(states, 0)
  for (let at = 0; states.length > 0; at++) {
    if (states.includes(tokens.length)) found = at
    if (at === length || (found >= 0 && !isLongest)) break
    const next: number[] = []
    for (const state of states) {
      const token = tokens[state]
      if (token === '*') addState(next, state)
      else if (token?.(charAt(at))) addState(next, state + 1)
    }
    states = next
  }
  return found
}
