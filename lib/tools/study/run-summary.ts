// Reduces the report of a run to what a study keeps, so that a large study needs little memory for each run.

import type {
  ExperimentReport,
  MeasureResult,
  RunHistory,
  SeriesMark,
  SeriesResult
} from '../chaos/experiment/index.js'

export interface RunSummary {
  readonly seed: number
  readonly result: ExperimentReport['result']
  readonly measures: readonly MeasureResult[]
  readonly series?: readonly SeriesResult[]
  readonly marks?: readonly SeriesMark[]
  /** The checks that failed, and the first error. */
  readonly failures: readonly Failure[]
  readonly warnings: readonly string[]
  /** Whether an error other than a crash kept the run from completing any step. */
  readonly isRejected: boolean
  readonly probes: readonly Pick<ExperimentReport['probes'][number], 'name' | 'share' | 'longestOutageMs'>[]
  /** Only the runs of a comparison have this. */
  readonly history?: RunHistory | undefined
}

export interface Failure {
  /** The same kind of failure has the same name in each run. */
  readonly name: string
  readonly detail: string
}

const marksMax = 30
const incompleteHistoryError = 'the run made more changes than its history holds, so it cannot be compared: shorten it'

/** Runs with different causes are different kinds of failure. */
const noVerdictFailure = (cause: string): Failure => ({
  name: `the run had no verdict: ${cause.split('\n')[0]}`,
  detail: cause
})

export function summarizeRun(report: ExperimentReport): RunSummary {
  const { seed, measures = [], checks, warnings, history, series, marks = [] } = report
  const errors = history?.isComplete === false ? [...report.errors, incompleteHistoryError] : report.errors
  const result = errors.length > 0 ? 'error' : report.result
  const failures = checks
    .filter(check => check.result === 'failed')
    .map(({ name, line, detail }) => ({ name: `line ${line}: ${name}`, detail }))
  if (errors.length > 0) failures.push(noVerdictFailure(errors.join('\n')))
  const isRejected =
    errors.length > 0 && report.hasCrashed !== true && checks.every(check => check.result === 'skipped')
  const probes = report.probes.map(({ name, share, longestOutageMs }) => ({ name, share, longestOutageMs }))
  const recorded = series && { series, marks: marks.slice(0, marksMax) }
  return { seed, result, measures, ...recorded, failures, warnings, isRejected, probes, history }
}

/** Sums up a run that crashed or got stuck, and so has no report that can be trusted. */
export const summarizeCrash = (seed: number, cause: string): RunSummary => ({
  seed,
  result: 'error',
  measures: [],
  failures: [noVerdictFailure(cause)],
  warnings: [],
  isRejected: false,
  probes: []
})
