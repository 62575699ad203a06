// Runs the matrix on kabuki, and prints the cells that differ from upstream's recorded runs. It fails if one of them
// is not a known difference. On threads, some cells depend on a race, so such a cell must also differ in a second run.
//
// - `--only REGEXP` selects columns by name, and `--jobs` says how many clusters run at a time.
// - `--sim` runs kabuki in the simulator, with `--seed`.
// - `--record` runs upstream instead of kabuki, until each column has `--runs` recorded runs. To record a column anew,
// delete its file.
// - `--sealed` reports the cells that were held back, instead of the others.
// - `--cache FOLDER` keeps kabuki's results, and runs only the columns that it lacks.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Probes } from '../experiment.js'
import { SimulatedPlane } from '../planes/simulator.js'
import { ThreadsPlane } from '../planes/threads.js'
import { upstreamPrograms } from '../planes/upstream-commands.js'
import { requireUpstream, runOnUpstream } from '../record-upstream.js'
import { type Runner, runAll } from '../run-all.js'
import { baseline, type Column, columns, needsPrograms } from './columns.js'
import { type Cell, columnResultsOf, judgeColumn } from './judge-column.js'
import { differingAgain, type Host, isDifference, isKnownDifference, newDifferencesIn } from './known-differences.js'
import { type ColumnResults, isRecorded, readRuns, runsMin, writeRuns } from './recording.js'
import { experimentOf } from './run-column.js'
import { isSealed } from './sealed.js'

const options = {
  only: { type: 'string', default: '' },
  jobs: { type: 'string', default: '3' },
  seed: { type: 'string', default: '1' },
  cache: { type: 'string' },
  sim: { type: 'boolean', default: false },
  record: { type: 'boolean' },
  runs: { type: 'string', default: String(runsMin) },
  sealed: { type: 'boolean', default: false }
} as const

function record(selected: readonly Column[], jobs: number, runs: number): Promise<boolean> {
  const programs = requireUpstream(upstreamPrograms.filter(program => program !== 'etcdutl'))
  const onUpstream: Runner = ({ name }, onStarted) => runOnUpstream(name, onStarted)
  const missing = selected.flatMap(column => Array.from({ length: runs - readRuns(column.name).length }, () => column))
  return runAll(missing.map(experimentOf), jobs, onUpstream, ({ name }, results) => {
    writeRuns(name, [...readRuns(name), columnResultsOf(name, results)], programs)
    console.log(`ran on upstream: ${name}`)
  })
}

function withCache(folder: string | undefined, run: Runner): Runner {
  if (folder === undefined) return run
  mkdirSync(folder, { recursive: true })
  return async (experiment, onStarted) => {
    const file = join(folder, `${experiment.name}.json`)
    if (!existsSync(file)) writeFileSync(file, JSON.stringify(await run(experiment, onStarted)))
    return JSON.parse(readFileSync(file, 'utf8'))
  }
}

/** `lasting` has the cells that make the run fail. The counts are those of the first run. */
function report(cells: readonly Cell[], lasting: readonly Cell[], host: Host): void {
  for (const cell of cells.filter(isDifference)) {
    const unlisted = lasting.includes(cell) ? 'differs' : 'differs in one of two runs'
    const verdict = isKnownDifference(cell, host) ? 'differs as known' : unlisted
    console.log([`${verdict}: ${cell.row}, ${cell.column}`, ...cell.details].join('\n  '))
  }
  const counted = cells.filter(({ counts }) => counts)
  const countOf = (wanted: Cell['verdict']): number => counted.filter(({ verdict }) => verdict === wanted).length
  const verdicts = `${countOf('matches')} match, ${countOf('varies')} vary on upstream, ${countOf('differs')} differ`
  console.log(`The fault changes something in ${counted.length} of ${cells.length} cells: ${verdicts}`)
  console.log(`Differences that are not in ${host}-differences.txt: ${newDifferencesIn(cells, host).length}`)
  console.log(`Of those, differences in every run: ${lasting.length}`)
}

export async function compareMatrix(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const jobs = Number(values.jobs)
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  const selected = columns.filter(
    column => new RegExp(values.only).test(column.name) && !(values.sim && needsPrograms(column))
  )
  if (selected.length === 0) throw new Error('no column is selected')
  if (values.record) return record(selected, jobs, Number(values.runs))
  const recorded = selected.filter(isRecorded)
  for (const { name } of selected.filter(column => !isRecorded(column))) console.log(`not recorded twice: ${name}`)
  const onKabuki: Runner = (experiment, onStarted) => {
    const plane = values.sim ? new SimulatedPlane(experiment, Number(values.seed)) : new ThreadsPlane(experiment)
    return Probes.run(experiment, plane, onStarted)
  }
  const results = new Map<string, ColumnResults>()
  const runColumns = (some: readonly Column[], run: Runner): Promise<boolean> =>
    runAll(some.map(experimentOf), jobs, run, ({ name }, columnResults) => {
      results.set(name, columnResultsOf(name, columnResults))
      console.log(`ran: ${name}`)
    })
  const judge = (): Cell[] =>
    recorded
      .filter(({ name }) => results.has(name))
      .flatMap(column => judgeColumn(column, results, values.sim))
      .filter(cell => isSealed(cell) === values.sealed)

  const hasRun = await runColumns([...new Set([columns[0], ...recorded])], withCache(values.cache, onKabuki))
  if (!results.has(baseline)) return false
  const host = values.sim ? 'simulator' : 'threads'
  const cells = judge()
  const unlisted = newDifferencesIn(cells, host)
  // A seed gives the same run again, and the cache would too. Most sealed cells that differ are not listed.
  const canRepeat = !values.sim && values.cache === undefined && !values.sealed
  const repeated = recorded.filter(({ name }) => canRepeat && unlisted.some(({ column }) => column === name))
  const hasRunAgain = await runColumns(repeated, onKabuki)
  const lasting = differingAgain(unlisted, judge())
  report(cells, lasting, host)
  return lasting.length === 0 && hasRun && hasRunAgain && recorded.length === selected.length
}
