// Patterns: regular expressions as Go has them (RE2), whose time is linear in the text. JavaScript's own differ, and can hang.
//
// An expression may still be large: `(x{100}){10}` is short, and compares every character a thousand times. So the meter is told its real size.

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

/** An expression that a rule says outright; or why it is none, in Go's words. */
export function compilePattern(text: string): Program {
  if (stated.size >= statedMax) stated.clear()
  stated.add(text)
  return statedPrograms.get(text)
}

/** To compile takes longer than to match, and short expressions can be large. */
const foundCharactersMax = 1000
const workPerStep = 8

function compileFound(text: string, meter: Meter): Program {
  if (text.length > foundCharactersMax) return 'error parsing regexp: expression too large'
  const isNew = !foundPrograms.has(text)
  const program = foundPrograms.get(text)
  if (isNew && typeof program !== 'string') meter.work(program.programSize() * workPerStep)
  return program
}

/** Steps of a program that one unit of work takes: most texts leave most of it alone. */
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
