// Reads and writes what upstream did. Each column has a file, with one line for each row. A fact is followed by its
// time in each run, by `+` if it has no time, or by `-` if the run did not have it.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { Facts } from './observer.js'

/** The facts of each row in one run. */
export type ColumnResults = Record<string, Facts>

/** One run does not show what varies. */
const runsMin = 2

const folder = new URL('../../../../../test/compare/faults/matrix/upstream/', import.meta.url)
const fileOf = (id: string) => new URL(`${id.toLowerCase().replace(/[^\w/]+/g, '-')}.txt`, folder)

export function readRuns(id: string): ColumnResults[] {
  if (!existsSync(fileOf(id))) return []
  const [heading, ...lines] = readFileSync(fileOf(id), 'utf8').trimEnd().split('\n')
  const runs = Array.from({ length: Number.parseInt(heading, 10) }, (): ColumnResults => ({}))
  for (const line of lines) {
    const [row, ...facts] = line.split(' | ')
    for (const [index, run] of runs.entries())
      run[row] = Object.fromEntries(facts.flatMap(text => parseFact(text, index)))
  }
  return runs
}

export const isRecorded = ({ id }: { readonly id: string }): boolean => readRuns(id).length >= runsMin

function parseFact(text: string, run: number): [string, number | null][] {
  const [fact, times] = text.split(' @')
  const time = times.split(',')[run]
  return time === '-' ? [] : [[fact, time === '+' ? null : Number(time)]]
}

export const formatTimes = (runs: readonly Facts[], fact: string): string =>
  runs.map(facts => (fact in facts ? (facts[fact] ?? '+') : '-')).join(',')

export function writeRuns(id: string, runs: readonly ColumnResults[], programs: readonly string[]): void {
  const lineOf = (row: string): string => {
    const cells = runs.map(run => run[row])
    const facts = new Set(cells.flatMap(Object.keys))
    return [row, ...[...facts].map(fact => `${fact} @${formatTimes(cells, fact)}`)].join(' | ')
  }
  mkdirSync(new URL('.', fileOf(id)), { recursive: true })
  const heading = `${runs.length} runs of ${programs.join(', ')}`
  writeFileSync(fileOf(id), `${[heading, ...Object.keys(runs[0]).map(lineOf)].join('\n')}\n`)
}
