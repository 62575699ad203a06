// Finds tap assertions that can pass when they should fail.
//
// `t.same` treats '1' as equal to 1. `t.match` and `t.hasStrict` check only the fields in their pattern, so every array
// matches a nested `[]`, and every object matches the pattern `{}`.

import type { Source } from './rules.js'
import type { Token } from './tokens.js'

const stricter: Readonly<Record<string, string>> = { same: 'strictSame', notSame: 'strictNotSame', has: 'hasStrict' }
const partial = ['match', 'matchStrict', 'hasStrict']
const [opening, closing] = [new Set('([{'), new Set(')]}')]

export function checkStrictMatchers(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, tokens }) => {
    const code = tokens.filter(({ kind }) => kind !== 'comment')
    return code.flatMap(({ kind, text, line }, at) => {
      if (
        kind !== 'word' ||
        code[at - 2]?.text !== 't' ||
        !isPunctuation(code[at - 1], '.') ||
        !isPunctuation(code[at + 1], '(')
      )
        return []
      if (Object.hasOwn(stricter, text))
        return [`${path}:${line} t.${text} treats '1' as equal to 1: use t.${stricter[text]}`]
      if (!partial.includes(text) || !hasEmpty(patternAt(code, at + 2))) return []
      return [
        `${path}:${line} an empty pattern in t.${text} matches any array or object: use t.strictSame, or { length: 0 } in t.match`
      ]
    })
  })
}

const isPunctuation = (token: Token | undefined, marks: string): boolean =>
  token?.kind === 'punctuation' && marks.includes(token.text)

/**
 * Returns the tokens of a call's second argument, including the comma before it and excluding anything in parentheses.
 */
function patternAt(code: readonly Token[], from: number): readonly Token[] {
  const pattern: Token[] = []
  const open: string[] = []
  for (let at = from, commas = 0; at < code.length && commas < 2; at++) {
    const token = code[at] as Token
    const mark = token.kind === 'punctuation' ? token.text : ''
    if (closing.has(mark) && open.pop() === undefined) break
    if (opening.has(mark)) open.push(mark)
    if (mark === ',' && open.length === 0) commas++
    if (commas === 1 && !open.includes('(')) pattern.push(token)
  }
  return pattern
}

function hasEmpty(pattern: readonly Token[]): boolean {
  if (pattern.length === 3 && isPunctuation(pattern[1], '{')) return true
  return pattern.some(
    (token, at) =>
      isPunctuation(pattern[at - 1], ':,[') && isPunctuation(token, '[') && isPunctuation(pattern[at + 1], ']')
  )
}
