// The result of an experiment, as `-o json` prints it and as text.

import { type FloodResults, formatFloodResults, warningLine } from '../../../faults/index.js'
import { formatDuration, toPrintable, toPrintableLine, wrapText } from '../../../runtime/std/index.js'
import { acceptedLines, type Judgement, unwrappedFieldLines, type Verdict } from '../../findings/index.js'
import type { Withheld } from '../gaps/index.js'
import type { Losses } from '../losses/index.js'
import { formatProbeReport, type ProbeReport, plainClock, type RunClock } from '../probe/index.js'
import type { ExperimentDiagnosis } from './diagnosis-recorder.js'
import type { ProbeWithBounds } from './experiment.js'
import type { MeasureResult } from './measurer.js'
import type { RunHistory } from './run-history.js'
import type { SeriesMark, SeriesResult } from './series/series-recorder.js'
import { describeRange, drawSparkline, highestOf } from './series/series-text.js'
import { formatSeconds, type Timeline } from './timeline.js'
import { formatBounds, isBounded, isWithin } from './value-parsers.js'
import { type WorkloadReport, workloadLines } from './workload/workload-report.js'

export interface ExperimentReport {
  /** `error` means that there is no verdict; `errors` says why. */
  readonly result: Verdict
  readonly file: string
  readonly question: string
  readonly answer: string
  readonly host: 'threads' | 'simulator'
  readonly seed: number
  /**
   * The duration of the run. All times in the report are measured from the first step. They are the host's, which are
   * real or virtual, unless their name begins with `cluster`.
   */
  readonly tookMs: number
  readonly clusterTookMs: number
  readonly clock: RunClock
  readonly checks: readonly ExperimentCheck[]
  readonly probes: readonly (ProbeReport & { readonly name: string })[]
  /** The floods in the order of their start. This is present if there was one. */
  readonly floods?: readonly FloodReport[]
  /** This is present if a step has a `measure`. */
  readonly measures?: readonly MeasureResult[]
  /** These are present if the experiment has `series`. */
  readonly series?: readonly SeriesResult[]
  readonly marks?: readonly SeriesMark[]
  /** This is present if the experiment has a workload, and the run reached its final read. */
  readonly workload?: WorkloadReport
  /** This is present if the experiment sets `diagnose`, and the run reached its end. */
  readonly diagnosis?: ExperimentDiagnosis
  /** This is present if the experiment sets `losses`, and the run reached its end. */
  readonly losses?: Losses
  /** This is present if gaps of the experiment's export have mattered in the run. */
  readonly withheld?: readonly Withheld[]
  /** The data for the HTML page, which `-o json` omits. */
  readonly timeline?: Timeline
  /** This is present if the experiment has `recordsHistory`, and the run reached its first step. */
  readonly history?: RunHistory
  readonly notes: readonly string[]
  /** What the run left untested, such as the part of its target that a fault did not reach. */
  readonly warnings: readonly string[]
  /** This is set if the run lacks a verdict only because it has no check. */
  readonly isUnchecked?: true
  /** This is set if a user's controller crashed, got stuck or broke a rule. `errors` has the cause. */
  readonly hasCrashed?: true
  readonly errors: readonly string[]
  /** The trace hash, which is the same for identical simulator runs. */
  readonly hash?: string
  /** The time of the first step in the trace of a simulator run. */
  readonly startedMs?: number | undefined
}

export interface FloodReport extends FloodResults {
  /** The ID of the fault, and the name of its step. */
  readonly id: string
  readonly name: string
}

export interface ExperimentCheck {
  readonly group: 'step' | 'always' | 'eventually' | 'probe' | 'workload' | 'diagnosis' | 'losses'
  readonly name: string
  readonly line: number
  readonly result: 'passed' | 'failed' | 'skipped'
  /** Why a failed check does not fail the run, or why a check that has run counts as skipped. */
  readonly excuse?: 'accepted' | 'undecided'
  readonly atMs: number
  readonly tookMs: number
  readonly clusterAtMs: number
  readonly clusterTookMs: number
  /** A description of what was observed, or of what the step did. */
  readonly detail: string
  /** This is present for a step of an `each` that has run. They are in the order in which they ended. */
  readonly repetitions?: readonly Repetition[]
}

export interface Repetition extends Pick<ExperimentCheck, 'result' | 'atMs' | 'tookMs' | 'detail'> {
  readonly node: string
}

/** The times of a check that has not run, or that covers the whole run. */
export const untimed = { atMs: 0, tookMs: 0, clusterAtMs: 0, clusterTookMs: 0 }

export const isFailedRecovery = ({ group, name, result }: ExperimentCheck): boolean =>
  group === 'step' && result === 'failed' && /^wait for .*\bhealthy\b/.test(name)

/** Builds the report for an experiment that was rejected before it started. */
export const rejectedReport = (
  base: Pick<ExperimentReport, 'file' | 'host' | 'seed'>,
  reason: string
): ExperimentReport => ({
  result: 'error',
  ...{ ...base, question: '', answer: '', tookMs: 0, checks: [], probes: [], notes: [], warnings: [] },
  clusterTookMs: 0,
  clock: plainClock,
  errors: reason.split('\n')
})

/** Rounds down, so that 100% is shown only if every call succeeded. */
const formatPercentage = (fraction: number): string => `${Math.floor(fraction * 10_000 + 1e-6) / 100}%`

/** Returns one check for each of a probe's bounds. Without a probe report, the checks are marked as skipped. */
export function checkProbeBounds(
  probe: ProbeWithBounds,
  line: number,
  probeReport: ProbeReport | undefined
): ExperimentCheck[] {
  const measures = [
    { label: 'answers', bounds: probe.answered, value: probeReport?.share, format: formatPercentage },
    {
      label: 'has a longest outage of',
      bounds: probe.longestOutageMs,
      value: probeReport?.longestOutageMs,
      format: formatDuration
    },
    ...probe.latencyMs.map(({ percentile, bounds }) => ({
      label: `has a ${percentile} latency of`,
      bounds,
      value: probeReport?.latencyMs?.[percentile],
      format: (ms: number) => `${ms}ms`
    }))
  ]
  const scope = (probeReport?.skippedMs ?? 0) > 0 ? ', without the time by which the clock advanced' : ''
  return measures
    .filter(({ bounds }) => isBounded(bounds))
    .map(({ label, bounds, value, format }) => ({
      ...{ group: 'probe', name: `${probe.name} ${label} ${formatBounds(bounds, format)}`, line, ...untimed },
      result:
        probeReport === undefined ? 'skipped' : value !== undefined && isWithin(value, bounds) ? 'passed' : 'failed',
      detail:
        probeReport === undefined ? '' : value === undefined ? 'no call succeeded' : `it was ${format(value)}${scope}`
    }))
}

const marks = { passed: 'ok', failed: 'FAILED', skipped: 'skipped', accepted: 'accepted', undecided: 'unsure' } as const
const headings = {
  step: 'Steps',
  always: 'Always',
  eventually: 'In the end',
  probe: 'Probes',
  workload: 'Workload',
  diagnosis: 'Diagnosis',
  losses: 'Losses'
} as const
const markWidth = 9
const shownTookMsMin = 200

export function reportLines(
  report: ExperimentReport & Partial<Judgement> & { readonly files?: string },
  width: number
): string[] {
  const { result, file, question, answer, host, seed, hash, checks, findings = [], accepted = [] } = report
  const textWidth = width - markWidth - 2
  // A line that fits keeps its spaces, which may align columns.
  const indented = (mark: string, text: string): string[] =>
    text
      .split('\n')
      .flatMap(line => (line.length <= textWidth ? line : wrapText(line, textWidth).split('\n')))
      .map((line, index) => `  ${(index === 0 ? mark : '').padEnd(markWidth)}${line}`.trimEnd())
  const sections = Object.entries(headings).flatMap(([group, heading]) => {
    const checkLines = checks
      .filter(check => check.group === group)
      .flatMap(check => indented(marks[check.excuse ?? check.result], checkText(check, file)))
    const summaryLines = [
      ...(group === 'probe' ? report.probes.flatMap(probe => formatProbeReport(probe.name, probe)) : []),
      ...(group === 'workload' && report.workload !== undefined ? workloadLines(report.workload, width - 2) : [])
    ].map(line => `  ${line}`)
    return checkLines.length + summaryLines.length === 0 ? [] : ['', heading, ...summaryLines, ...checkLines]
  })
  const failed = checks.filter(check => check.result === 'failed' && check.excuse === undefined).length
  const verdict = { passed: 'passed', failed: `FAILED: ${failed} of ${checks.length} checks`, error: 'no verdict' }[
    result
  ]
  const where = host === 'threads' ? `on threads, seed ${seed}` : `in the simulator, seed ${seed}, trace ${hash}`
  const closing = [
    ...report.notes,
    ...(result === 'passed' && accepted.length === 0 && answer !== '' ? [answer] : []),
    ...report.warnings.map(warningLine),
    ...report.errors.map(error => `error: ${toPrintable(error)}`)
  ].flatMap(text => ['', wrapText(text, width)])
  // The failed checks above say what happened.
  const references = [
    ...(findings.length === 0 ? [] : ['Findings']),
    ...findings.flatMap(({ id }) => unwrappedFieldLines('id', id)),
    ...unwrappedFieldLines('replay', findings[0]?.replay),
    ...unwrappedFieldLines('files', report.files),
    ...acceptedLines(accepted)
  ]
  return [
    wrapText(question || file, width),
    ...sections,
    ...floodLines(report.floods ?? [], width),
    ...seriesLines(report, width),
    ...closing,
    ...(references.length === 0 ? [] : ['', ...references]),
    '',
    `${verdict} after ${formatDuration(report.clusterTookMs)} ${where}`
  ]
}

function floodLines(floods: readonly FloodReport[], width: number): string[] {
  const indented = (indent: string, text: string): string[] =>
    wrapText(toPrintable(text), width - indent.length)
      .split('\n')
      .map(line => indent + line)
  const lines = floods.flatMap(flood => [
    ...indented('  ', `${flood.id}: ${flood.name}`),
    ...indented('    ', formatFloodResults(flood))
  ])
  return lines.length === 0 ? [] : ['', 'Floods', ...lines]
}

function seriesLines({ series = [] }: ExperimentReport, width: number): string[] {
  const lines = series.flatMap(({ name, unit, values }) => {
    const sparkline = drawSparkline(values, Math.max(1, Math.ceil(values.length / (width - 4))), highestOf(values))
    const title = `  ${toPrintableLine(name)}: ${describeRange(values, unit)}`
    return sparkline === '' ? [title] : [title, `    ${sparkline}`]
  })
  return lines.length === 0 ? [] : ['', 'Series', ...lines]
}

/** Other steps run between the repetitions of a step, so it has an end rather than a duration. */
function timeText({ group, result, clusterAtMs, clusterTookMs, repetitions }: ExperimentCheck): string {
  if (group === 'always') return result === 'failed' ? ` (at ${formatDuration(clusterTookMs)})` : ''
  if (clusterTookMs < shownTookMsMin) return ''
  if (repetitions !== undefined) return ` (until ${formatSeconds(clusterAtMs + clusterTookMs)})`
  return ` (took ${formatDuration(clusterTookMs)})`
}

function checkText(check: ExperimentCheck, file: string): string {
  const { group, name, line, result, clusterAtMs, detail } = check
  if (result === 'skipped' && check.excuse === undefined) return name
  const head = `${group === 'step' ? `${formatSeconds(clusterAtMs)}: ` : ''}${name}${timeText(check)}`
  return [head, detail, result === 'failed' ? `at ${file}:${line}` : ''].filter(text => text !== '').join('\n')
}
