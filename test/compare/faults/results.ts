// Compares the results of probes. A result is JSON, in which `{ seconds }` is a delay.

import { readFileSync, writeFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'

export type Results = Record<string, unknown>

export interface Recording {
  /** The versions of the programs. */
  programs: string[]
  /** The result of every run, by the probe's name. */
  probes: Record<string, unknown[]>
}

const file = new URL('../../../../test/compare/faults/upstream-results.json', import.meta.url)

export const delay = (seconds: number) => ({ seconds: Math.round(seconds * 10) / 10 })

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null

/** How far a time may be from one of upstream's. */
export const toleranceSOf = (seconds: number): number => Math.max(3, seconds / 4)

const isNotEarlier = (upstream: number, other: number): boolean => other >= upstream - toleranceSOf(upstream)
const isNotLater = (upstream: number, other: number): boolean => other <= upstream + toleranceSOf(upstream)
const delaysMatch = (upstream: number, other: number): boolean =>
  isNotEarlier(upstream, other) && isNotLater(upstream, other)

export function resultsMatch(one: unknown, other: unknown, compareDelays = delaysMatch): boolean {
  if (!isObject(one) || !isObject(other)) return one === other
  const keys = Object.keys(one)
  if (!isDeepStrictEqual(keys.toSorted(), Object.keys(other).sort())) return false
  return keys.every(key =>
    key === 'seconds' ? compareDelays(one[key], other[key]) : resultsMatch(one[key], other[key], compareDelays)
  )
}

/** A probe whose result varies upstream matches if a whole run does. Its delays may lie between those of such runs. */
export const matchesSomeRun = (result: unknown, runs: readonly unknown[]): boolean =>
  [isNotEarlier, isNotLater].every(isInBound => runs.some(run => resultsMatch(run, result, isInBound)))

export const isVarying = (runs: readonly unknown[]): boolean => runs.some(run => !resultsMatch(runs[0], run))

export const probesOf = ({ probes }: Recording, experiment: string): [string, unknown[]][] =>
  Object.entries(probes).filter(([name]) => name.startsWith(`${experiment}: `))

export const readRecording = (): Recording => JSON.parse(readFileSync(file, 'utf8'))

/** Writes one line for each run, so that a new recording is easy to review. */
export function writeRecording({ programs, probes }: Recording): void {
  const entries = Object.keys(probes)
    .sort()
    .map(
      name =>
        `    ${JSON.stringify(name)}: [\n${probes[name].map(run => `      ${JSON.stringify(run)}`).join(',\n')}\n    ]`
    )
  writeFileSync(file, `{\n  "programs": ${JSON.stringify(programs)},\n  "probes": {\n${entries.join(',\n')}\n  }\n}\n`)
}
