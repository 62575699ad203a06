// The CEL functions for regular expressions. Like Go, they use RE2, which runs in time linear in the input.
// JavaScript's regular expressions behave differently and can hang.
//
// A short pattern can still be expensive: `(x{100}){10}` compares every character a thousand times. The meter is
// therefore charged by the size of the compiled pattern.

import type { CostMeter } from '../values/cost-meter.js'
import { ErrorValue, List, type Value } from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'
import { RegexCache, type RegexOrError } from './regex-cache.js'

/** How many pattern texts are remembered as literals of rules. The set is cleared when it reaches this size. */
const literalPatternsMax = 5000
const literalPatterns = new Set<string>()
const literalRegexCache = new RegexCache(32 << 20)
/** Patterns that come from objects may never be used again, so they have a separate, smaller cache. */
const dynamicRegexCache = new RegexCache(8 << 20)

/** Compiles a pattern that is a literal in a rule. Returns Go's error message if the pattern is invalid. */
export function compilePattern(text: string): RegexOrError {
  if (literalPatterns.size >= literalPatternsMax) literalPatterns.clear()
  literalPatterns.add(text)
  return literalRegexCache.get(text)
}

/**
 * The length limit for patterns computed at run time. Compiling takes longer than matching, and even a short pattern
 * can compile to a large program.
 */
const dynamicPatternLengthMax = 1000
const workPerStep = 8

function compileDynamicPattern(text: string, meter: CostMeter): RegexOrError {
  if (text.length > dynamicPatternLengthMax) return 'error parsing regexp: expression too large'
  const isNew = !dynamicRegexCache.has(text)
  const program = dynamicRegexCache.get(text)
  if (isNew && typeof program !== 'string') meter.addWork(program.programSize() * workPerStep)
  return program
}

/**
 * The number of regex instructions that count as one unit of work. Most inputs run only a small part of the program.
 */
const stepsPerWork = 16

function matchesOf(text: string, pattern: string, countMax: number, meter: CostMeter): readonly string[] | ErrorValue {
  const program = literalPatterns.has(pattern) ? literalRegexCache.get(pattern) : compileDynamicPattern(pattern, meter)
  if (typeof program === 'string') return new ErrorValue(program)
  meter.addWork(Math.ceil(((text.length + 1) * program.programSize()) / stepsPerWork))
  const results: string[] = []
  const matcher = program.matcher(text)
  while (results.length < countMax && matcher.find()) results.push(matcher.group() ?? '')
  return results
}

function findAll(text: string, pattern: string, count: bigint, meter: CostMeter): Value {
  const found = matchesOf(text, pattern, count < 0n ? Number.POSITIVE_INFINITY : Number(count), meter)
  return found instanceof ErrorValue ? illegalRegexError(found) : new List(found)
}

const illegalRegexError = ({ text }: ErrorValue): ErrorValue => new ErrorValue(`Illegal regex: ${text}`)

export const regexLibrary: FunctionLibrary = {
  matches: {
    'string.(string) -> bool': matches,
    '(string, string) -> bool': matches
  },
  find: {
    'string.(string) -> string': (text: string, pattern: string, meter: CostMeter) => {
      const found = matchesOf(text, pattern, 1, meter)
      return found instanceof ErrorValue ? illegalRegexError(found) : (found[0] ?? '')
    }
  },
  findAll: {
    'string.(string) -> list(string)': (text: string, pattern: string, meter: CostMeter) =>
      findAll(text, pattern, -1n, meter),
    'string.(string, int) -> list(string)': findAll
  }
}

function matches(text: string, pattern: string, meter: CostMeter): Value {
  const found = matchesOf(text, pattern, 1, meter)
  return found instanceof ErrorValue ? found : found.length > 0
}
