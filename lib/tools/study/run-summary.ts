// Reduces the report of a run to what a study keeps, so that a large study needs little memory for each run.

import type {
  ExperimentReport,
  MeasureResult,
  RunHistory,
  SeriesMark,
  SeriesResult
} from '../chaos/experiment/index.js'
import type { VariantReport } from './report/index.js'

export interface RunSummary {
  readonly seed: number
  readonly result: VariantReport['results'][number]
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

const noVerdictPrefix = 'the run had no verdict: '

/** Whether the name of a failure is that of a check, rather than the reason why a run has no verdict. */
export const isVerdict = (name: string): boolean => !name.startsWith(noVerdictPrefix)

/** Runs with different causes are different kinds of failure. */
const noVerdictFailure = (cause: string): Failure => ({
  name: noVerdictPrefix + cause.split('\n')[0],
  detail: cause
})

const hasValues = ({ measures = [], series = [], history }: ExperimentReport): boolean =>
  measures.length > 0 || series.some(({ values }) => values.some(value => value !== null)) || history !== undefined

const resultOf = ({ result, isUnchecked }: ExperimentReport): RunSummary['result'] =>
  isUnchecked === true ? 'measured' : result

export function summarizeRun(report: ExperimentReport): RunSummary {
  const { seed, measures = [], checks, warnings, history, series, marks = [] } = report
  const isMeasured = report.isUnchecked === true && hasValues(report)
  const errors = [
    ...(isMeasured ? [] : report.errors),
    ...(history?.isComplete === false ? [incompleteHistoryError] : [])
  ]
  const result = errors.length > 0 ? 'error' : resultOf(report)
  const failures = checks
    .filter(check => check.result === 'failed' && check.excuse === undefined)
    .map(({ name, line, detail }) => ({ name: `line ${line}: ${name}`, detail }))
  if (errors.length > 0) failures.push(noVerdictFailure(errors.join('\n')))
  const isRejected =
    errors.length > 0 &&
    report.hasCrashed !== true &&
    checks.every(check => check.result === 'skipped' && check.excuse === undefined)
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
