// The CEL functions for regular expressions. Like Go, they use RE2, which runs in time linear in the input.
// JavaScript's regular expressions behave differently and can hang.
//
// A short pattern can still be expensive: `(x{100}){10}` compares every character a thousand times. The meter is
// therefore charged by the size of the compiled pattern.

import type { Meter } from '../values/meter.js'
import { Failure, List, type Value } from '../values/value.js'
import { type Program, Programs } from './programs.js'
import type { Library } from './signature.js'

/** Patterns written in rules are cached by their text. The cache is cleared when it reaches this size. */
const statedMax = 5000
const stated = new Set<string>()
const statedPrograms = new Programs(32 << 20)
/** Patterns that come from objects may never be used again, so their cache is bounded. */
const foundPrograms = new Programs(8 << 20)

/** Compiles a pattern that is a literal in a rule. Returns Go's error message if the pattern is invalid. */
export function compilePattern(text: string): Program {
  if (stated.size >= statedMax) stated.clear()
  stated.add(text)
  return statedPrograms.get(text)
}

/**
 * The length limit for patterns computed at run time. Compiling takes longer than matching, and even a short pattern
 * can compile to a large program.
 */
const foundCharactersMax = 1000
const workPerStep = 8

function compileFound(text: string, meter: Meter): Program {
  if (text.length > foundCharactersMax) return 'error parsing regexp: expression too large'
  const isNew = !foundPrograms.has(text)
  const program = foundPrograms.get(text)
  if (isNew && typeof program !== 'string') meter.work(program.programSize() * workPerStep)
  return program
}

/** The number of regex instructions that count as one unit of work. Most inputs run only a small part of the program. */
const stepsPerWork = 16

function matchesOf(text: string, pattern: string, countMax: number, meter: Meter): readonly string[] | Failure {
  const program = stated.has(pattern) ? statedPrograms.get(pattern) : compileFound(pattern, meter)
  if (typeof program === 'string') return new Failure(program)
  meter.work(Math.ceil(((text.length + 1) * program.programSize()) / stepsPerWork))
  const parts: string[] = []
  const matcher = program.matcher(text)
  while (parts.length < countMax && matcher.find()) parts.push(matcher.group() ?? '')
  return parts
}

function findAll(text: string, pattern: string, count: bigint, meter: Meter): Value {
  const found = matchesOf(text, pattern, count < 0n ? Number.POSITIVE_INFINITY : Number(count), meter)
  return found instanceof Failure ? illegal(found) : new List(found)
}

const illegal = ({ text }: Failure): Failure => new Failure(`Illegal regex: ${text}`)

export const patterns: Library = {
  matches: {
    'string.(string) -> bool': matches,
    '(string, string) -> bool': matches
  },
  find: {
    'string.(string) -> string': (text: string, pattern: string, meter: Meter) => {
      const found = matchesOf(text, pattern, 1, meter)
      return found instanceof Failure ? illegal(found) : (found[0] ?? '')
    }
  },
  findAll: {
    'string.(string) -> list(string)': (text: string, pattern: string, meter: Meter) => findAll(text, pattern, -1n, meter),
    'string.(string, int) -> list(string)': findAll
  }
}

function matches(text: string, pattern: string, meter: Meter): Value {
  const found = matchesOf(text, pattern, 1, meter)
  return found instanceof Failure ? found : found.length > 0
}
