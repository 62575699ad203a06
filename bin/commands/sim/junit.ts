// Writes the report of `kabuki sim --junit`. Each seed is a test case, and each one that does not pass has the command that repeats it.

import { writeFileSync } from 'node:fs'
import { junitXml, type TestCase } from '../../../lib/junit/index.js'
import { type Found, type LotFound, rareText } from '../../../lib/seed-search/index.js'
import type { Case, Judged } from '../../../lib/workloads/index.js'
import { emptyJunitFile } from '../../format/junit-file.js'
import { asStarted, failureText } from '../../output.js'
import type { Told } from './summary.js'

export interface Outcome {
  readonly found: Found<string, Judged>
  readonly told: readonly Told<string, Judged>[]
  /** Further test cases that are not seeds. */
  readonly cases?: readonly TestCase[]
  commandOf(one: Case<string>): string
}

/** Runs the search and writes its report. If the search throws, the report has a single error. */
export async function withJunit(file: string | undefined, search: () => Promise<Outcome>): Promise<void> {
  if (file === undefined) return void (await search())
  emptyJunitFile(file)
  const outcome = await search().catch(error => {
    const attributes = { classname: 'sim', name: 'the simulation runs' }
    writeFileSync(file, junitXml('kabuki sim', 0, [{ attributes, result: 'error', message: failureText(error) }]))
    throw error
  })
  const cases = [...outcome.found.lots.flatMap(lot => casesOf(lot, outcome)), ...(outcome.cases ?? [])]
  writeFileSync(file, junitXml('kabuki sim', outcome.found.tookMs, cases))
}

function casesOf({ lot, results, crashed, rare }: LotFound<string, Judged>, { told, commandOf }: Outcome): TestCase[] {
  const named = (name: string) => ({ attributes: { classname: lot.workload, name } })
  const problem = (seed: number, result: TestCase['result'], message: string, details: readonly string[]): TestCase => {
    const twice = seed - (lot.seeds[0] as number) < lot.twice ? ' --twice 1' : ''
    const shrunk = told.find(({ original }) => original.workload === lot.workload && original.seed === seed)?.shrunk.case
    const commands = [`repeat it:${asStarted(` ${commandOf({ ...lot, seed })}`)}${twice}`]
    if (shrunk !== undefined) commands.push(`shrunk:${asStarted(` ${commandOf(shrunk)}`)}`)
    return { ...named(`seed ${seed}`), result, message, text: [...commands, ...details].join('\n') }
  }
  const missed = lot.seeds.length - results.length - crashed.length
  return [
    ...results.map(({ seed, violations, unknown }): TestCase => {
      const details = violations.map(({ guarantee, excerpt }) => `violated: ${guarantee}\n${excerpt}`)
      if (violations[0] !== undefined) return problem(seed, 'failure', violations[0].guarantee, details)
      return unknown === undefined ? { ...named(`seed ${seed}`), result: 'passed' } : problem(seed, 'error', `undecided: ${unknown}`, [])
    }),
    ...crashed.map(({ seed, error }) => problem(seed, 'error', `crashed: ${error.split('\n')[0]}`, [error])),
    ...rare.map((name): TestCase => ({ ...named(`coverage of ${name}`), result: 'failure', message: rareText(name) })),
    ...(missed > 0 ? [{ ...named('remaining seeds'), result: 'skipped', message: `${missed} did not run` } as const] : [])
  ]
}
