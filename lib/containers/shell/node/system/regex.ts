// Implements POSIX basic and extended regular expressions, with the common GNU extensions.
//
// They run on re2js, which finds the longest match as POSIX requires. It runs in linear time, so no expression can
// block the thread. For the same reason, back-references within an expression are not supported.

import { RE2JS } from 're2js'
import { ProgramError, unsupported } from './errors.js'

export interface RegexMatch {
  readonly start: number
  readonly end: number
  /** The whole match, and then each group. */
  readonly groups: readonly string[]
}

export type RegexSyntax = 'basic' | 'extended' | 'fixed' | 'perl'

const sourceBytesMax = 16_384

export class Regex {
  readonly #compiled: RE2JS

  /** `wrap` can surround the translated expression with additional RE2 syntax. */
  constructor(source: string, syntax: RegexSyntax, ignoresCase = false, wrap = (inner: string): string => inner) {
    if (source.length > sourceBytesMax) throw unsupported(`an expression of more than ${sourceBytesMax} bytes`)
    const inner =
      syntax === 'perl'
        ? source
        : syntax === 'fixed'
          ? [...source].map(escapeLiteral).join('')
          : toRe2Syntax(source, syntax === 'extended')
    const flags =
      RE2JS.DOTALL | (syntax === 'perl' ? 0 : RE2JS.LONGEST_MATCH) | (ignoresCase ? RE2JS.CASE_INSENSITIVE : 0)
    try {
      this.#compiled = RE2JS.compile(wrap(inner), flags)
    } catch (error) {
      throw syntax === 'perl'
        ? unsupported(`the expression '${source}'`)
        : new ProgramError(`bad regex '${source}': ${(error as Error).message}`, 2)
    }
  }

  get groupCount(): number {
    return this.#compiled.groupCount()
  }

  test(text: string): boolean {
    return this.#compiled.test(checkSearchSize(text))
  }

  find(text: string, from = 0): RegexMatch | undefined {
    const matcher = this.#compiled.matcher(checkSearchSize(text))
    if (from > text.length || !matcher.find(from)) return undefined
    const groups = Array.from({ length: this.groupCount + 1 }, (_, index) => matcher.group(index) ?? '')
    return { start: matcher.start(), end: matcher.end(), groups }
  }

  /** Yields non-overlapping matches. An empty match directly after another match is skipped. */
  *findAll(text: string): Generator<RegexMatch> {
    let previousEnd = -1
    for (
      let match = this.find(text);
      match !== undefined;
      match = this.find(text, match.end + (match.end === match.start ? 1 : 0))
    ) {
      if (match.end > match.start || match.start !== previousEnd) yield match
      previousEnd = match.end
    }
  }
}

const searchedBytesMax = 4 << 20

/** Throws if the text is too long to search. The limit exists because a search cannot yield to other containers. */
export function checkSearchSize(text: string): string {
  if (text.length > searchedBytesMax) throw unsupported(`matching a text of more than ${searchedBytesMax >> 20} MiB`)
  return text
}

const escapeLiteral = (char: string): string => (/\w/.test(char) ? char : `\\x{${char.charCodeAt(0).toString(16)}}`)
const escapes: Readonly<Record<string, string>> = { '<': '\\b', '>': '\\b', '`': '\\A', "'": '\\z' }

function toRe2Syntax(source: string, isExtended: boolean): string {
  let result = ''
  let isAtStart = true // True if there is no preceding atom for a quantifier to repeat.
  for (let at = 0; at < source.length; at++) {
    const isEscaped = source[at] === '\\'
    const char = source[isEscaped ? ++at : at]
    if (char === undefined) throw new ProgramError(`bad regex '${source}': trailing backslash`, 2)
    const wasAtStart: boolean = isAtStart
    isAtStart = false
    if ('(){|+?'.includes(char) && isEscaped !== isExtended) {
      const bound =
        char === '{' ? (isExtended ? /^(\d*)(,?\d*)\}/ : /^(\d*)(,?\d*)\\\}/).exec(source.slice(at + 1)) : null
      if (bound !== null && bound[0].length > 1) {
        result += `{${bound[1] || 0}${bound[2]}}`
        at += bound[0].length
      } else result += char === '{' || (wasAtStart && '+?'.includes(char)) ? escapeLiteral(char) : char
      isAtStart = char === '(' || char === '|'
    } else if (isEscaped) {
      if (/[1-9]/.test(char)) throw unsupported(`the back-reference \\${char} within an expression`)
      const hex = char === 'x' ? /^[\da-fA-F]{2}/.exec(source.slice(at + 1))?.[0] : undefined
      at += hex?.length ?? 0
      result +=
        hex !== undefined
          ? `\\x${hex}`
          : (escapes[char] ?? (/[wWsSbBntrfv]/.test(char) ? `\\${char}` : escapeLiteral(char)))
    } else if (char === '[') {
      const end = findBracketEnd(source, at)
      if (end < 0) throw new ProgramError(`bad regex '${source}': unmatched [`, 2)
      result += translateBracket(source.slice(at + 1, end))
      at = end
    } else {
      const isAnchor: boolean =
        char === '^'
          ? isExtended || wasAtStart
          : char === '$' && (isExtended || /^($|\\[)|])/.test(source.slice(at + 1)))
      result += isAnchor || char === '.' || (char === '*' && !wasAtStart) ? char : escapeLiteral(char)
      isAtStart = isAnchor && char === '^'
    }
  }
  return result
}

/** Returns the index of the `]` that closes the bracket expression at `start`, or -1 if there is none. */
export function findBracketEnd(source: string, start: number): number {
  const found = /^\[\^?\]?(?:\[:\w+:\]|[^\]])*\]/.exec(source.slice(start))
  return found === null || /^\[\^?\]$/.test(found[0]) ? -1 : start + found[0].length - 1
}

function translateBracket(inside: string): string {
  if (/^:\w+:$/.test(inside)) throw new ProgramError(`character class syntax is [[${inside}]], not [${inside}]`, 2)
  const isNegated = inside.startsWith('^')
  const members = inside
    .slice(isNegated ? 1 : 0)
    .replace(/\[:\w+:\]|(.)-(.)|./gs, (all, from?: string, to?: string) =>
      from !== undefined && to !== undefined
        ? `${escapeLiteral(from)}-${escapeLiteral(to)}`
        : all.length > 1
          ? all
          : escapeLiteral(all)
    )
  return `[${isNegated ? '^' : ''}${members}]`
}

/** sed and awk also expand `\n` and `\t` inside brackets, where POSIX treats a backslash as a literal. */
export const withControlEscapes = (source: string): string =>
  source.replace(/\\(.)/gs, (all, char: string) => ({ n: '\n', t: '\t', r: '\r' })[char] ?? all)
