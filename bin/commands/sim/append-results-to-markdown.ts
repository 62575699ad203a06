// Appends a section about a search to a Markdown file: the commit, the amount of work, what was exercised and what was
// found.

import { execFileSync } from 'node:child_process'
import { appendFileSync, existsSync, writeFileSync } from 'node:fs'
import { arch, cpus } from 'node:os'
import * as path from 'node:path'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import {
  failureReasonsOf,
  formatRareEvent,
  hasSearchPassed,
  type SearchResult
} from '../../../lib/tools/sim-command/search/index.js'
import { isFailing, replayCommandOf } from '../../../lib/tools/sim-command/workloads/index.js'
import { countSeeds, coverageTables, type FailureReport, formatSpeedRatio } from './summary.js'

const fileHeader = `# Search record

Searches over many seeds, appended by \`kabuki sim --record FILE\`.
`

export function appendSearchRecord(
  file: string,
  searchResult: SearchResult,
  failureReports: readonly FailureReport[],
  nowMs: number
): void {
  if (!existsSync(file)) writeFileSync(file, fileHeader)
  appendFileSync(
    file,
    `\n${formatSection(searchResult, failureReports, nowMs, commitOf(path.dirname(path.resolve(file))))}`
  )
}

function formatSection(
  searchResult: SearchResult,
  failureReports: readonly FailureReport[],
  nowMs: number,
  commit: string
): string {
  const { batches, virtualMs, processorMs, tookMs } = searchResult
  const seeds = batches.reduce((sum, { results, crashed }) => sum + countSeeds(results, crashed), 0)
  const hours = (virtualMs / 3_600_000).toFixed(1)
  const machine = `Node ${process.version.slice(1)}, ${arch()}, ${cpus().length} × ${cpus()[0]?.model.trim() ?? 'unknown'}`
  const lines = [
    `## ${new Date(nowMs).toISOString().slice(0, 16).replace('T', ' ')} UTC, ${commit}`,
    '',
    `${seeds} seeds, ${hours} virtual hours in ${formatDuration(tookMs)} (processor time ${formatDuration(processorMs)}, ${formatSpeedRatio(searchResult)}). ${machine}.`,
    `Seeds ${batches.map(({ batch, results }) => `${results[0]?.seed ?? '-'} to ${results.at(-1)?.seed ?? '-'} of ${batch.workload}`).join(', ')}.`,
    '',
    hasSearchPassed(searchResult) ? 'Found: nothing.' : 'Found:',
    ...findingLines(searchResult, failureReports),
    '',
    '```',
    batches.map(batch => coverageTables(batch).join('\n')).join('\n\n'),
    '```',
    ''
  ]
  return lines.join('\n')
}

function findingLines({ batches }: SearchResult, failureReports: readonly FailureReport[]): string[] {
  return batches.flatMap(({ batch: { workload, options }, results, crashed, rare }) => [
    ...results.filter(isFailing).map(result => {
      const report = failureReports.find(
        ({ original }) => original.workload === workload && original.seed === result.seed
      )
      const command =
        report === undefined
          ? replayCommandOf({ workload, seed: result.seed, options })
          : replayCommandOf(report.shrunk.case)
      return `- \`${command}\`: ${failureReasonsOf(result)[0]}`
    }),
    ...crashed.map(
      ({ seed, error }) => `- \`${replayCommandOf({ workload, seed, options })}\` crashed: ${error.split('\n')[0]}`
    ),
    ...rare.map(name => `- ${workload}: ${formatRareEvent(name)}`)
  ])
}

function commitOf(directory: string): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: directory, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  try {
    const changed = git('status', '--porcelain', '--untracked-files=no')
      .split('\n')
      .some(line => line !== '' && !line.endsWith('.md'))
    return `commit ${git('rev-parse', '--short', 'HEAD')}${changed ? ', changed' : ''}`
  } catch {
    return 'no commit'
  }
}
