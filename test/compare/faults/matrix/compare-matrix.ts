// Runs the matrix on kabuki, and prints the cells that differ from upstream's recorded runs. `../is-gate.ts` says
// when that fails. Sealed cells are always a report.
//
// - `--only REGEXP` selects columns by `SHEET/NAME`, and `--jobs` says how many clusters run at a time.
// - `--sim` runs kabuki in the simulator, with `--seed`.
// - `--record` runs upstream instead of kabuki, until each column has `--runs` recorded runs. To record a column anew,
// delete its file.
// - `--sealed` runs and reports the cells that are held back, instead of the others.
// - `--cache FOLDER` keeps kabuki's results, and runs only the columns that it lacks.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { ceilingRunsMin } from '../ceiling.js'
import { Probes } from '../experiment.js'
import { gateSeed, isGate } from '../is-gate.js'
import { SimulatedPlane } from '../planes/simulator.js'
import { ThreadsPlane } from '../planes/threads.js'
import { requireUpstream, runOnUpstream } from '../record-upstream.js'
import { type Runner, runAll } from '../run-all.js'
import { baseline } from './columns.js'
import { type Cell, columnResultsOf, formatCellShare, judgeCeiling, judgeColumn } from './judge-column.js'
import { isKnownDifference } from './known-differences.js'
import { type ColumnResults, isRecorded, readRuns, writeRuns } from './recording.js'
import { experimentOf } from './run-column.js'
import { isSealed } from './sealed.js'
import { type SheetColumn, sheetColumns } from './sheets.js'

const options = {
  only: { type: 'string', default: '' },
  jobs: { type: 'string', default: '3' },
  seed: { type: 'string', default: String(gateSeed) },
  cache: { type: 'string' },
  sim: { type: 'boolean', default: false },
  record: { type: 'boolean' },
  runs: { type: 'string', default: String(ceilingRunsMin) },
  sealed: { type: 'boolean', default: false }
} as const

function record(selected: readonly SheetColumn[], jobs: number, runs: number): Promise<boolean> {
  const programs = requireUpstream()
  const onUpstream: Runner = ({ name }, onStarted) => runOnUpstream(name, onStarted)
  const missing = selected.flatMap(column => Array.from({ length: runs - readRuns(column.id).length }, () => column))
  return runAll(missing.map(experimentOf), jobs, onUpstream, ({ name }, results) => {
    writeRuns(name, [...readRuns(name), columnResultsOf(name, results)], programs)
  })
}

function withCache(folder: string | undefined, run: Runner): Runner {
  if (folder === undefined) return run
  mkdirSync(folder, { recursive: true })
  return async (experiment, onStarted) => {
    const file = join(folder, `${encodeURIComponent(experiment.name)}.json`)
    if (!existsSync(file)) writeFileSync(file, JSON.stringify(await run(experiment, onStarted)))
    return JSON.parse(readFileSync(file, 'utf8'))
  }
}

/** Returns whether the cells pass, which those of a report always do. */
function printDifferences(cells: readonly Cell[], isGated: boolean): boolean {
  const differing = cells.filter(({ verdict }) => verdict === 'differs')
  const unknown = isGated ? differing.filter(cell => !isKnownDifference(cell)) : []
  for (const cell of differing) {
    const isUnknown = unknown.includes(cell)
    if (!isUnknown && !cell.counts && cell.column !== baseline) continue
    const verdict = isUnknown ? 'differs, and is not in known-differences.txt' : 'differs'
    console.log([`${verdict}: ${cell.row}, ${cell.column}`, ...cell.details].join('\n  '))
  }
  const counted = cells.filter(({ counts }) => counts)
  const countOf = (wanted: Cell['verdict']): number => counted.filter(({ verdict }) => verdict === wanted).length
  const verdicts = `${countOf('matches')} match, ${countOf('varies')} vary on upstream, ${countOf('differs')} differ`
  console.log(`The fault changes something in ${counted.length} of ${cells.length} cells: ${verdicts}`)
  return unknown.length === 0
}

const hasCells = ({ name, rows }: SheetColumn, sealed: boolean): boolean =>
  rows.some(row => isSealed({ row: row.name, column: name }) === sealed)

export async function compareMatrix(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const jobs = Number(values.jobs)
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  const matching = sheetColumns.filter(({ id }) => new RegExp(values.only).test(id))
  if (values.record) return record(matching, jobs, Number(values.runs))
  const selected = matching.filter(column => hasCells(column, values.sealed))
  if (selected.length === 0) throw new Error('no column is selected')
  const recorded = selected.filter(isRecorded)
  for (const { id } of selected.filter(column => !isRecorded(column))) console.log(`not recorded twice: ${id}`)
  const onKabuki: Runner = (experiment, onStarted) => {
    const plane = values.sim ? new SimulatedPlane(experiment, Number(values.seed)) : new ThreadsPlane(experiment)
    return Probes.run(experiment, plane, onStarted)
  }
  const results = new Map<string, ColumnResults>()
  const needed = new Set(recorded.flatMap(({ id, baselineId }) => [id, baselineId]))
  const experiments = sheetColumns.filter(({ id }) => needed.has(id)).map(experimentOf)
  const hasRun = await runAll(experiments, jobs, withCache(values.cache, onKabuki), ({ name }, columnResults) => {
    results.set(name, columnResultsOf(name, columnResults))
  })
  const cells = recorded
    .filter(({ id, baselineId }) => results.has(id) && results.has(baselineId))
    .flatMap(column => judgeColumn(column, results, values.sim))
  const reported = cells.filter(cell => isSealed(cell) === values.sealed)
  const hasPassed = printDifferences(reported, isGate(values) && !values.sealed)
  const ceiling = recorded
    .flatMap(column => judgeCeiling(column, values.sim))
    .filter(cell => isSealed(cell) === values.sealed)
  console.log(formatCellShare(reported, ceiling, values.sim))
  return hasPassed && hasRun && recorded.length === selected.length
}
