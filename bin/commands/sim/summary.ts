// Formats the results of a search of built-in workloads as text.

import { formatFault } from '../../../lib/faults/index.js'
import { quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { firstLines, formatCount, formatDuration, formatWrappedList } from '../../../lib/runtime/std/index.js'
import { countViolations } from '../../../lib/tools/checkers/index.js'
import { formatLink } from '../../../lib/tools/dashboard/playground/index.js'
import {
  type BatchResult,
  failureReasonsOf,
  formatRareEvent,
  hasSearchPassed,
  nothingCheckedMessage,
  type SearchResult,
  type ShrinkResult,
  shareOf
} from '../../../lib/tools/sim-command/search/index.js'
import {
  isFailing,
  replayCommandOf,
  type SeedResponse,
  type SimCase,
  type WorkloadName,
  workloads
} from '../../../lib/tools/sim-command/workloads/index.js'
import { formatTable } from '../../format/table.js'
import { wrapHints } from '../../npx-prefix.js'

const strikesShownMax = 40
const failingShownMax = 20 // The maximum number of failing seeds listed for each workload.
const tableSeedsMin = 20 // With fewer seeds, percentages mean little.
const width = 80

/** A shrunk failing seed, and the files that describe it. */
export interface FailureReport<Name extends string = WorkloadName, Result = SeedResponse> {
  readonly original: SimCase<Name>
  readonly shrunk: ShrinkResult<Name, Result>
  readonly files: readonly string[]
}

export const formatSpeedRatio = ({ virtualMs, processorMs }: SearchResult): string =>
  `${(virtualMs / Math.max(1, processorMs)).toFixed(1)}x real time per core`

export function formatSummary(searchResult: SearchResult, failureReports: readonly FailureReport[]): string {
  const { batches, virtualMs, tookMs } = searchResult
  const count = batches.reduce((sum, { results, crashed }) => sum + countSeeds(results, crashed), 0)
  const lines = [
    `${seedsText(count)}, ${formatDuration(virtualMs)} of virtual time in ${formatDuration(tookMs)} (${formatSpeedRatio(searchResult)})`
  ]
  for (const batch of batches) lines.push('', ...batchLines(batch))
  for (const report of failureReports) lines.push('', ...failureReportLines(report))
  lines.push(
    '',
    ...playgroundLinkLines(searchResult, failureReports),
    `try next: ${nextCommand(searchResult, failureReports)}`,
    ...verdictLines(searchResult, count)
  )
  return `${lines.join('\n')}\n`
}

function verdictLines(searchResult: SearchResult, count: number): string[] {
  const { batches } = searchResult
  const failing = batches.reduce((sum, { results, crashed }) => sum + countSeeds(results.filter(isFailing), crashed), 0)
  const kinds = new Set(
    batches.flatMap(({ results }) =>
      results.flatMap(({ inflicted }) => Object.keys(inflicted).filter(kind => inflicted[kind] !== 0))
    )
  )
  const faultsText =
    kinds.size === 0 ? 'without faults' : `under ${kinds.size} kind${kinds.size === 1 ? '' : 's'} of fault`
  if (hasSearchPassed(searchResult)) return [`No guarantee was violated in ${seedsText(count)}, ${faultsText}.`]
  if (count === 0) return ['No verdict: no seed finished.']
  if (failing === 0 && searchResult.undecided !== undefined)
    return [wrapHints(`No verdict: ${searchResult.undecided}.`, width)]
  if (failing === 0)
    return [
      `No verdict: no guarantee was violated in ${seedsText(count)}, but coverage was too low.`,
      'To reach the events marked "too rare", try a longer --for or more --seeds.'
    ]
  const violating = batches.flatMap(({ results }) => results).filter(({ violations }) => violations.length > 0).length
  if (violating === 0) return [`No verdict in ${failing} of ${seedsText(count)}, ${faultsText}.`]
  return [`Failed: ${violating} of ${seedsText(count)} violated a guarantee, ${faultsText}.`]
}

/** With `--twice`, a seed can crash in both of its runs, or have both a result and a crash. */
export const countSeeds = (...runs: (readonly { readonly seed: number }[])[]): number =>
  new Set(runs.flat().map(({ seed }) => seed)).size

export const seedsText = (count: number): string => `${count} seed${count === 1 ? '' : 's'}`

function nextCommand({ batches }: SearchResult, failureReports: readonly FailureReport[]): string {
  if (failureReports[0] !== undefined) return replayCommandOf(failureReports[0].shrunk.case)
  const workload = batches.length === 1 ? batches[0]?.batch.workload : 'all'
  const seeds = batches.flatMap(({ batch }) => batch.seeds)
  const last = seeds.reduce((highest, seed) => Math.max(highest, seed), 0)
  return `kabuki sim --workload ${workload} --seed ${last + 1} --seeds ${Math.max(tableSeedsMin, seeds.length)}`
}

/** Returns a playground link for the first failure, or for the seed if only one ran. */
function playgroundLinkLines({ batches }: SearchResult, failureReports: readonly FailureReport[]): string[] {
  const [batch, ...others] = batches.map(({ batch }) => batch)
  const onlySeed =
    batch !== undefined && others.length === 0 && batch.seeds.length === 1
      ? { ...batch, seed: batch.seeds[0] as number }
      : undefined
  const seedCase = failureReports[0]?.shrunk.case ?? onlySeed
  const link =
    seedCase && formatLink({ sim: { workload: seedCase.workload, seed: seedCase.seed, options: seedCase.options } })
  return link === undefined ? [] : [`see it happen: kabuki playground ${quoteShellArg(`#${link}`)}`]
}

function batchLines({ batch, results, crashed, rare }: BatchResult): string[] {
  const { workload, options } = batch
  const searchResult = { batch, results, crashed, rare }
  const lines =
    results.length < tableSeedsMin
      ? [batchHeading(searchResult), ...coverageSummary(searchResult)]
      : coverageTables(searchResult)
  if (results.length === 1 && results[0] !== undefined) lines.push(...seedDetailLines(results[0]))
  for (const name of rare) lines.push(formatRareEvent(name))
  const failing = results.filter(isFailing)
  for (const result of failing.slice(0, failingShownMax)) {
    lines.push(
      `${result.violations.length > 0 ? 'fails' : 'no verdict'}: ${replayCommandOf({ workload, seed: result.seed, options })}`,
      ...reasonLines(result).map(reason => wrapHints(reason, width - 2).replace(/^/gm, '  '))
    )
  }
  if (failing.length > failingShownMax) lines.push(`and ${failing.length - failingShownMax} more`)
  for (const { seed, error } of crashed)
    lines.push(`crashed: ${replayCommandOf({ workload, seed, options })}`, indent(error))
  return lines
}

function reasonLines(result: SeedResponse): readonly string[] {
  const { violations, unknown } = result
  if (violations.length > 0 || unknown === undefined) return firstLines(failureReasonsOf(result), 1)
  return unknown === nothingCheckedMessage ? [unknown, 'Try a longer --for, or fewer --faults.'] : [unknown]
}

function batchHeading({ batch, results }: BatchResult): string {
  const sum = (name: 'operations' | 'acknowledged' | 'inDoubt'): number =>
    results.reduce((all, result) => all + result[name], 0)
  const writes = [`${formatCount(sum('acknowledged'), 'write')} acknowledged`, `${sum('inDoubt')} with unknown outcome`]
  return formatWrappedList(
    `${batch.workload}: `,
    [seedsText(results.length), formatCount(sum('operations'), 'operation'), ...writes],
    width
  )
}

function coverageSummary({ batch, results }: BatchResult): string[] {
  const { events, faults } = workloads[batch.workload]
  const formatCounts = (
    names: readonly string[],
    select: (result: SeedResponse) => Readonly<Record<string, number>>
  ): string[] =>
    names.flatMap(name => {
      const times = results.reduce((sum, result) => sum + (select(result)[name] ?? 0), 0)
      return times === 0 ? [] : [`${name} (${times})`]
    })
  const [eventCounts, faultCounts] = [
    formatCounts(events, result => result.events),
    formatCounts(faults, result => result.inflicted)
  ]
  return [
    formatWrappedList('exercised  ', eventCounts, width),
    formatWrappedList('injected   ', faultCounts.length === 0 ? ['nothing'] : faultCounts, width)
  ]
}

export function coverageTables(searchResult: BatchResult): string[] {
  const { batch, results } = searchResult
  const { events, faults } = workloads[batch.workload]
  const row = (name: string, select: (result: SeedResponse) => number | undefined): string[] => [
    name,
    `${Math.round(100 * shareOf(results, select))} %`,
    String(results.reduce((all, result) => all + (select(result) ?? 0), 0))
  ]
  return [
    batchHeading(searchResult),
    formatTable(
      ['EXERCISED', 'SEEDS', 'TIMES'],
      events.map(event => row(event, result => result.events[event]))
    ),
    formatTable(
      ['INJECTED', 'SEEDS', 'TIMES'],
      faults.map(fault => row(fault, result => result.inflicted[fault]))
    )
  ]
}

const seedDetailLines = ({ troubles, recoveredMs, traceHash }: SeedResponse): string[] => [
  formatWrappedList('enabled    ', troubles.length === 0 ? ['no faults'] : troubles, width),
  `recovered in ${formatDuration(recoveredMs)} after the faults ended; trace ${traceHash}`
]

function failureReportLines({ original, shrunk, files }: FailureReport): string[] {
  const { finalResult, runs, isDone } = shrunk
  const violated = failureReasonsOf(finalResult)[0]
  const excerpts = finalResult.violations
    .filter(({ guarantee }) => guarantee === violated)
    .map(({ excerpt }) => excerpt)
  const shortest = excerpts.sort((a, b) => a.length - b.length)[0] ?? finalResult.unknown ?? ''
  return [
    `${replayCommandOf(original)}`,
    wrapHints(
      `shrunk in ${formatCount(runs, 'run')} to ${sizeOf(finalResult)}${isDone ? '' : ' (raise --shrink to go further)'}:`,
      width
    ),
    `  ${replayCommandOf(shrunk.case)}`,
    wrapHints(outcomeOf(finalResult), width),
    indent(shortest),
    ...(finalResult.strikes.length === 0 ? [] : ['faults (numbered for --strikes):', ...strikeLines(finalResult)]),
    ...files.map(file => `see ${file}`)
  ]
}

function outcomeOf({ violations, unknown }: SeedResponse): string {
  if (violations[0] === undefined) return unknown === undefined ? 'The seed passed when it ran again.' : 'no verdict:'
  return `violated: ${violations[0].guarantee}${violations.length > 1 ? ` (1 of ${countViolations(violations)} violations)` : ''}`
}

const sizeOf = ({ strikes, clients, watchers, operations, virtualMs }: SeedResponse): string =>
  `${formatCount(strikes.length, 'fault')}, ${formatCount(clients, 'client')}, ${formatCount(watchers, 'watcher')}, ${formatCount(operations, 'operation')} and ${formatDuration(virtualMs)}`

function strikeLines({ strikes }: SeedResponse): string[] {
  const lines = strikes
    .slice(0, strikesShownMax)
    .map(({ number, atMs, fault }) => `    ${number}: at ${Math.round(atMs)} ms: ${formatFault(fault)}`)
  return strikes.length > strikesShownMax ? [...lines, `    and ${strikes.length - strikesShownMax} more`] : lines
}

const indent = (text: string): string =>
  text
    .split('\n')
    .map(line => `    ${line}`)
    .join('\n')
