// Formats the results of a search of a user's system as text.

import type { SystemSeedResult } from '../../../lib/hosts/simulator/node/index.js'
import { quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { formatCount, formatDuration, wrapText } from '../../../lib/runtime/std/index.js'
import { formatLink } from '../../../lib/tools/dashboard/playground/index.js'
import { findingId } from '../../../lib/tools/findings/index.js'
import { type BatchResult, hasSearchPassed, type SearchResult } from '../../../lib/tools/sim-command/search/index.js'
import { isFailing, replayFlagsOf, type SimCase } from '../../../lib/tools/sim-command/workloads/index.js'
import { actorRulesGuarantee } from '../../../lib/tools/user-actors/index.js'
import { failureLines, type LogLine, timelineLines } from '../../format/user-actors-failure.js'
import type { GuidedSearchReport } from './find-bugs-in-user-actors.js'
import { countSeeds, type FailureReport, seedsText } from './summary.js'
import { coverageLines, type SearchCoverage, searchLine } from './user-actors-coverage.js'

export type SystemSearchResult = SearchResult<string, SystemSeedResult>
export type SystemFailureReport = FailureReport<string, SystemSeedResult> &
  Pick<SystemSeedResult, 'failure' | 'strikes' | 'story'> &
  ReplayCommands

interface ReplayCommands {
  readonly repeat: string
  /** Undefined if the run has too many faults for a link. */
  readonly playground: string | undefined
}

/** How many log lines to show before a failure, when many seeds ran and when only one ran. */
const logsShownMax = { many: 8, alone: 200 }

const nondeterminismHint = 'The system is not deterministic. Look for data kept outside the actors’ state.'

/** The playground link opens at the moment of the failure, if there is one. */
export function replayCommandsOf(seedCase: SimCase<string>, result?: SystemSeedResult): ReplayCommands {
  const file = quoteShellArg(seedCase.workload)
  const actions = result?.strikes.map(({ atUs, deed }) => ({ atUs, deed })) ?? []
  const link = formatLink({
    seed: seedCase.seed,
    deeds: actions,
    ...(seedCase.options.steps && { steps: seedCase.options.steps }),
    ...(result?.failure && { at: { atUs: result.failure.atUs }, view: 'messages' })
  })
  return {
    repeat: `kabuki sim ${file} ${replayFlagsOf(seedCase)}`,
    playground: link && `kabuki playground ${file} ${quoteShellArg(`#${link}`)}`
  }
}

/**
 * The failing seeds have been printed before. `singleResult` is set only if a single seed was requested and it passed.
 */
export function formatSystemSummary(
  searchResult: SystemSearchResult,
  singleResult: SystemSeedResult | undefined,
  coverage: SearchCoverage
): string {
  const { search } = coverage
  const outcome = searchResult.batches[0] as BatchResult<string, SystemSeedResult>
  const { batch, results, crashed } = outcome
  const count = countSeeds(results, crashed)
  const sum = (select: (result: SystemSeedResult) => number): number =>
    results.reduce((all, result) => all + select(result), 0)
  const [faults, operations] = [sum(countFaults), sum(outcome => outcome.operations)]
  const activity = `${formatCount(faults, 'fault')}${operations === 0 ? '' : `, ${formatCount(operations, 'operation')}`}`
  const lines = [
    `${batch.workload}: ${seedsText(count)}, ${activity}, ${formatDuration(searchResult.virtualMs)} of virtual time in ${formatDuration(searchResult.tookMs)}`
  ]
  if (search !== undefined) lines.push(searchLine(search))
  const violated = results
    .flatMap(({ failure }) => failure?.guarantee ?? [])
    .filter(guarantee => guarantee !== actorRulesGuarantee)
  for (const guarantee of count > 1 ? new Set(violated) : [])
    lines.push(
      wrapText(`${seedsText(violated.filter(other => other === guarantee).length)} violated "${guarantee}".`, 80)
    )
  if (search?.report !== undefined) lines.push('', ...guidedLines(search.report))
  if (singleResult !== undefined) {
    const commands = replayCommandsOf({ ...batch, seed: singleResult.seed }, singleResult)
    lines.push(
      '',
      ...timelineLines(singleResult.strikes, logsOf(singleResult, logsShownMax.alone), singleResult.story),
      ...(batch.options.steps === undefined ? [] : replayAdviceLines),
      ...commandLines(commands).slice(1)
    )
  }
  const isPass = hasSearchPassed(searchResult) && search?.report === undefined
  lines.push(
    ...inconclusiveLines(outcome),
    ...(isPass && singleResult === undefined ? ['', ...coverageLines(coverage)] : []),
    '',
    ...(isPass && singleResult === undefined
      ? ['A pass is not a proof: a run that was not tried may still fail.']
      : []),
    verdictOf(searchResult, outcome, search)
  )
  return `${lines.join('\n')}\n`
}

export const countFaults = ({ strikes, story = [] }: SystemSeedResult): number =>
  strikes.filter(({ number }) => number > 0).length + story.filter(({ isFault }) => isFault).length

export const formatFailureReport = (report: SystemFailureReport, seeds: number): string =>
  `${failureReportLines(report, seeds === 1 ? logsShownMax.alone : logsShownMax.many).join('\n')}\n\n`

function failureReportLines(report: SystemFailureReport, logsMax: number): string[] {
  const { original, shrunk, failure, strikes } = report
  if (failure === undefined) return [`Seed ${original.seed} failed, but passed when it ran again.`, nondeterminismHint]
  const isSmaller = JSON.stringify(shrunk.case) !== JSON.stringify(original)
  const shrinkNote = isSmaller
    ? `, shrunk in ${formatCount(shrunk.runs, 'run')}${shrunk.isDone ? '' : ' (raise --shrink to go further)'}`
    : ''
  return [
    `Seed ${original.seed} fails${shrinkNote}:`,
    ...failureLines(failure, strikes, logsOf(shrunk.finalResult, logsMax), report.story),
    ...commandLines(report),
    `id:            ${findingId('violated', failure.guarantee)}`
  ]
}

function guidedLines(report: SystemFailureReport): string[] {
  const { shrunk, failure, strikes, story } = report
  if (failure === undefined)
    return ['A guided run failed, but passed when it ran again.', nondeterminismHint, ...commandLines(report)]
  const shrinkNote =
    shrunk.runs === 0
      ? ''
      : `, shrunk in ${formatCount(shrunk.runs, 'run')}${shrunk.isDone ? '' : ' (raise --shrink to go further)'}`
  return [
    `A guided run fails${shrinkNote}:`,
    ...failureLines(failure, strikes, logsOf(shrunk.finalResult, logsShownMax.many), story),
    ...commandLines(report),
    `id:            ${findingId('violated', failure.guarantee)}`
  ]
}

const replayAdviceLines = [
  'If you changed the code, --steps may no longer hit the same moments.',
  'To check a fix, search again without --seed, --strikes and --steps.'
]

function logsOf({ logs = [], failure }: SystemSeedResult, linesMax: number): LogLine[] {
  const before = logs.filter(({ atUs }) => failure === undefined || atUs <= failure.atUs)
  const lines = before
    .slice(-linesMax)
    .map(({ atUs, address, fields }) => ({ atUs, text: `${address}: ${fields.text}` }))
  const omitted = before.length - lines.length
  return omitted === 0
    ? lines
    : [
        { atUs: before[omitted - 1]?.atUs ?? 0, text: `(${formatCount(omitted, 'earlier log line')} omitted)` },
        ...lines
      ]
}

const commandLines = ({ repeat, playground }: ReplayCommands): string[] => [
  `repeat it:     ${repeat}`,
  `see it happen: ${playground ?? 'too many faults for a link: add --trace FILE and open that file'}`
]

/** Reports the first seed that was undecided, the first that was not deterministic, and the first that crashed. */
function inconclusiveLines({ batch, results, crashed }: BatchResult<string, SystemSeedResult>): string[] {
  const repeat = (seed: number): string => `repeat it:     ${replayCommandsOf({ ...batch, seed }).repeat}`
  const unknown = results.filter(result => result.unknown !== undefined)
  const differing = results.find(({ violations, failure }) => violations.length > (failure === undefined ? 0 : 1))
  const [first] = unknown
  const [crash] = crashed
  return [
    ...(first === undefined ? [] : ['', `Undecided in ${seedsText(unknown.length)}: ${first.unknown}.`]),
    ...(first === undefined || unknown.length === results.length ? [] : [repeat(first.seed)]),
    ...(differing === undefined ? [] : ['', `Seed ${differing.seed} gave two different runs.`, nondeterminismHint]),
    ...(crash === undefined
      ? []
      : ['', `Seed ${crash.seed} has no verdict: ${crash.error.split('\n')[0]}`, repeat(crash.seed)])
  ]
}

function verdictOf(
  searchResult: SystemSearchResult,
  { batch, results, crashed }: BatchResult<string, SystemSeedResult>,
  search: GuidedSearchReport | undefined
): string {
  const count = countSeeds(results, crashed)
  const isEarly = count < batch.seeds.length || (search !== undefined && search.runs < search.runsPlanned)
  const planned = `${batch.seeds.length} seeds${search === undefined ? '' : ` and ${search.runsPlanned} guided runs`}`
  const stopped = isEarly
    ? `${search === undefined ? ' ' : '\n'}The search stopped early; ${planned} were planned.`
    : ''
  if (crashed.length > 0 || results.some(isFailing))
    return `${search?.report !== undefined || results.some(({ violations }) => violations.length > 0) ? 'Failed' : 'No verdict'}: ${countSeeds(results.filter(isFailing), crashed)} of ${seedsText(count)} did not pass.${stopped}`
  if (search?.report !== undefined) return `Failed: ${seedsText(count)} passed, but guided run ${search.runs} did not.`
  if (searchResult.undecided !== undefined) return wrapText(`No verdict: ${searchResult.undecided}.`, 80)
  return `No invariant was violated in ${seedsText(count)}${search === undefined ? '' : ` and ${formatCount(search.runs, 'guided run')}`}.`
}
