// Prints a line with the time and the CPU time of each test file as it ends, and then a summary. The failures come
// last, because a truncated log keeps its end.
//
// Missing prerequisites are listed. In CI they also fail the run, except those that match the regular expression in
// KABUKI_MAY_SKIP.

import { isAbsolute } from 'node:path'
import type { Counts, Failure, TapOutput } from './tap-output.js'

const { CI, KABUKI_LONG, KABUKI_MAY_SKIP } = process.env
const linesPerFailureMax = KABUKI_LONG ? 400 : 40

const maySkip = (reason: string): boolean =>
  !CI || (Boolean(KABUKI_MAY_SKIP) && new RegExp(KABUKI_MAY_SKIP).test(reason))
const formatFailure = ({ title, details }: Failure): string =>
  [title, ...details].slice(0, linesPerFailureMax).join('\n')

/** Returns the path that selects a file again. */
export const sourcePathOf = (file: string): string => (isAbsolute(file) ? file : `test/${file.replace(/\.js$/, '.ts')}`)

const formatSeconds = (seconds: number): string => `${seconds.toFixed(1).padStart(6)} s`

interface FileResult {
  readonly file: string
  readonly failures: readonly Failure[]
  readonly seconds: number
  readonly cpuSeconds: number | undefined
}

export class Report {
  #cpuSeconds = 0
  readonly #counts: Counts = { pass: 0, fail: 0, skip: 0 }
  readonly #failures: Failure[] = []
  readonly #missingPrerequisites = new Set<string>()
  readonly #shares: string[] = []

  addFile({ file, failures, seconds, cpuSeconds }: FileResult): void {
    const path = sourcePathOf(file)
    const cpuTime = cpuSeconds === undefined ? '' : `${formatSeconds(cpuSeconds)} CPU`
    console.log(`${failures.length === 0 ? 'ok  ' : 'FAIL'}${formatSeconds(seconds)}${cpuTime}  ${path}`)
    this.#failures.push(...failures.map(({ title, details }) => ({ title: `${path} > ${title}`, details })))
    this.#cpuSeconds += cpuSeconds ?? 0
  }

  addOutput({ counts, missingPrerequisites, shares }: TapOutput): void {
    this.#shares.push(...shares)
    for (const name of ['pass', 'fail', 'skip'] as const) this.#counts[name] += counts?.[name] ?? 0
    for (const reason of missingPrerequisites) this.#missingPrerequisites.add(reason)
  }

  addSkippedFile(reason: string): void {
    this.#counts.skip++
    this.#missingPrerequisites.add(reason)
  }

  /**
   * Prints the summary, and returns whether the run has passed. `.ci/run` and test/support/release/results.ts read it.
   */
  finish(): boolean {
    const missing = [...this.#missingPrerequisites]
    const allowed = missing.filter(maySkip).map(reason => `- ${reason}`)
    const required = missing.filter(reason => !maySkip(reason)).map(reason => `A prerequisite is missing: ${reason}`)
    const failures = [...this.#failures.map(formatFailure), ...required]
    if (this.#shares.length > 0) console.log(`\n${this.#shares.join('\n')}`)
    if (allowed.length > 0) console.log(`\nSkipped for missing prerequisites:\n${allowed.join('\n')}`)
    if (failures.length > 0) console.log(`\nWhat failed:\n\n${failures.join('\n\n')}`)
    const { pass, fail, skip } = this.#counts
    const failed = Math.max(fail, failures.length)
    const cpuTime = this.#cpuSeconds > 0 ? ` (${Math.round(this.#cpuSeconds)} s CPU)` : ''
    const time = `${Math.round(process.uptime())} s${cpuTime}`
    console.log(`\nAssertions: ${pass} passed, ${failed} failed, ${skip} skipped, in ${time}.`)
    return failed === 0
  }
}
