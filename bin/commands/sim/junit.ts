// Writes the report of `kabuki sim --junit`. Each seed is a test case, and each one that does not pass has the command
// that repeats it.

import { writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { formatJunitXml, type TestCase } from '../../../lib/tools/findings/index.js'
import { type BatchResult, formatRareEvent, type SearchResult } from '../../../lib/tools/sim-command/search/index.js'
import type { RunVerdict, SimCase } from '../../../lib/tools/sim-command/workloads/index.js'
import { emptyJunitFile } from '../../format/clear-junit-file.js'
import { withNpxPrefix } from '../../npx-prefix.js'
import { describeError } from '../../output.js'
import { countSeeds, type FailureReport } from './summary.js'

export interface SimOutcome {
  readonly searchResult: SearchResult<string, RunVerdict>
  readonly failureReports: readonly FailureReport<string, RunVerdict>[]
  /** Further test cases that are not seeds. */
  readonly cases?: readonly TestCase[]
  commandOf(seedCase: SimCase<string>): string
}

/** Runs the search and writes its report. If the search throws, the report has a single error. */
export async function withJunit(file: string | undefined, search: () => Promise<SimOutcome>): Promise<void> {
  if (file === undefined) return void (await search())
  emptyJunitFile(file)
  const outcome = await search().catch(error => {
    const attributes = { classname: 'sim', name: 'the simulation runs' }
    writePrivateOutput(
      file,
      formatJunitXml('kabuki sim', 0, [{ attributes, result: 'error', message: describeError(error) }])
    )
    throw error
  })
  const cases = [...outcome.searchResult.batches.flatMap(batch => casesOf(batch, outcome)), ...(outcome.cases ?? [])]
  const { undecided } = outcome.searchResult
  if (undecided !== undefined && cases.every(({ result }) => result !== 'failure' && result !== 'error'))
    cases.push({
      attributes: { classname: 'sim', name: 'the search has a verdict' },
      result: 'error',
      message: undecided
    })
  writePrivateOutput(file, formatJunitXml('kabuki sim', outcome.searchResult.tookMs, cases))
}

function casesOf(
  { batch, results, crashed, rare }: BatchResult<string, RunVerdict>,
  { failureReports, commandOf }: SimOutcome
): TestCase[] {
  const caseAttributes = (name: string) => ({ attributes: { classname: batch.workload, name } })
  const failedCase = (
    seed: number,
    result: TestCase['result'],
    message: string,
    details: readonly string[]
  ): TestCase => {
    const twice = seed - (batch.seeds[0] as number) < batch.twice ? ' --twice 1' : ''
    const shrunk = failureReports.find(({ original }) => original.workload === batch.workload && original.seed === seed)
      ?.shrunk.case
    const commands = [`repeat it: ${withNpxPrefix(commandOf({ ...batch, seed }))}${twice}`]
    if (shrunk !== undefined) commands.push(`shrunk: ${withNpxPrefix(commandOf(shrunk))}`)
    return { ...caseAttributes(`seed ${seed}`), result, message, text: [...commands, ...details].join('\n') }
  }
  const missed = batch.seeds.length - countSeeds(results, crashed)
  return [
    ...results.map(({ seed, violations, unknown }): TestCase => {
      const details = violations.map(({ guarantee, excerpt }) => `violated: ${guarantee}\n${excerpt}`)
      if (violations[0] !== undefined) return failedCase(seed, 'failure', violations[0].guarantee, details)
      return unknown === undefined
        ? { ...caseAttributes(`seed ${seed}`), result: 'passed' }
        : failedCase(seed, 'error', `undecided: ${unknown}`, [])
    }),
    ...crashed.map(({ seed, error }) => failedCase(seed, 'error', `crashed: ${error.split('\n')[0]}`, [error])),
    ...rare.map(
      (name): TestCase => ({
        ...caseAttributes(`coverage of ${name}`),
        result: 'error',
        message: formatRareEvent(name)
      })
    ),
    ...(missed > 0
      ? [{ ...caseAttributes('remaining seeds'), result: 'skipped', message: `${missed} did not run` } as const]
      : [])
  ]
}
