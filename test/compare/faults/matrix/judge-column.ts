// Judges each cell of a column against upstream's recorded runs.

import type { Results } from '../results.js'
import { type Comparison, compareCell, isAffected, withoutContainers } from './cells.js'
import { baseline, type Column, columns } from './columns.js'
import type { Facts } from './observer.js'
import { type ColumnResults, formatTimes, readRuns } from './recording.js'
import { rows } from './rows.js'
import { endSOf } from './run-column.js'

export interface Cell extends Comparison {
  readonly row: string
  readonly column: string
  /** Whether the fault changes something, on upstream or on kabuki. */
  readonly counts: boolean
  /** One line for each difference. */
  readonly details: readonly string[]
}

export const columnResultsOf = (column: string, results: Results): ColumnResults =>
  Object.fromEntries(rows.map(({ name }) => [name, results[`${column}: ${name}`] as Facts]))

/** `results` has kabuki's results by column, including those without a fault. */
export function judgeColumn(column: Column, results: ReadonlyMap<string, ColumnResults>, isSimulated: boolean): Cell[] {
  const upstream = readRuns(column.name)
  const upstreamBaseline = readRuns(baseline)
  const baselineEndS = endSOf(columns[0])
  return rows
    .filter(({ needsPrograms }) => !(isSimulated && needsPrograms))
    .map(({ name: row }) => {
      const factsOf = (run: ColumnResults): Facts => (isSimulated ? withoutContainers(run[row]) : run[row])
      const runs = upstream.map(factsOf)
      const result = factsOf(results.get(column.name))
      const comparison = compareCell(runs, result, endSOf(column))
      const counts =
        isAffected(runs, upstreamBaseline.map(factsOf), baselineEndS) ||
        isAffected([result], [factsOf(results.get(baseline))], baselineEndS)
      const describe = (fact: string) =>
        `${fact}: upstream ${formatTimes(runs, fact)}, kabuki ${formatTimes([result], fact)}`
      return { row, column: column.name, counts, ...comparison, details: comparison.differences.map(describe) }
    })
}
