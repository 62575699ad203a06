// Judges each cell of a column against upstream's recorded runs.

import { formatShare } from '../../../support/shares.js'
import { heldOutOf, referencesOf } from '../ceiling.js'
import type { Results } from '../results.js'
import { type Comparison, compareCell, isAffected, withoutImageEvents } from './cells.js'
import { baseline } from './columns.js'
import type { Facts } from './observer.js'
import { type ColumnResults, formatTimes, readRuns } from './recording.js'
import { endSOf } from './run-column.js'
import type { SheetColumn } from './sheets.js'

export interface Cell extends Comparison {
  readonly row: string
  readonly column: string
  /** Whether the fault changes something, on upstream or on kabuki. */
  readonly counts: boolean
  /** One line for each difference. */
  readonly details: readonly string[]
}

export const columnResultsOf = (id: string, results: Results): ColumnResults =>
  Object.fromEntries(Object.entries(results).map(([name, facts]) => [name.slice(`${id}: `.length), facts as Facts]))

const verdictsOf = (cells: readonly Cell[]): boolean[] =>
  cells.filter(({ counts }) => counts).map(({ verdict }) => verdict === 'matches')

export function formatCellShare(cells: readonly Cell[], ceiling: readonly Cell[], isSimulated: boolean): string {
  const verdicts = verdictsOf(cells)
  const subject = `cells ${isSimulated ? 'in the simulator' : 'on threads'}`
  return formatShare(verdicts.filter(Boolean).length, verdicts.length, subject, verdictsOf(ceiling))
}

/** Judges upstream's held-out run in kabuki's place. There are no cells if it has not been recorded. */
export function judgeCeiling(column: SheetColumn, isSimulated: boolean): Cell[] {
  const results = new Map([column.id, column.baselineId].map(id => [id, heldOutOf(readRuns(id))]))
  return results.values().every(Boolean) ? judgeColumn(column, results, isSimulated) : []
}

/** `results` has kabuki's results by the ID of their column, including those without a fault. */
export function judgeColumn(
  column: SheetColumn,
  results: ReadonlyMap<string, ColumnResults>,
  isSimulated: boolean
): Cell[] {
  const upstream = referencesOf(readRuns(column.id))
  const upstreamBaseline = referencesOf(readRuns(column.baselineId))
  const baselineEndS = endSOf({ name: baseline })
  return column.rows
    .filter(({ needsPrograms }) => !(isSimulated && needsPrograms))
    .map(({ name: row }) => {
      const factsOf = (run: ColumnResults): Facts => (isSimulated ? withoutImageEvents(run[row]) : run[row])
      const runs = upstream.map(factsOf)
      const result = factsOf(results.get(column.id))
      const comparison = compareCell(runs, result, endSOf(column))
      const counts =
        isAffected(runs, upstreamBaseline.map(factsOf), baselineEndS) ||
        isAffected([result], [factsOf(results.get(column.baselineId))], baselineEndS)
      const describe = (fact: string) =>
        `${fact}: upstream ${formatTimes(runs, fact)}, kabuki ${formatTimes([result], fact)}`
      return { row, column: column.name, counts, ...comparison, details: comparison.differences.map(describe) }
    })
}
