// Reads the TAP that one process prints, and keeps its counts, its failures, its shares of results that match
// upstream, and its reasons for skipping.

import { findShares } from '../shares.js'
import { cleanUpSuffix } from './suites.js'

export interface Counts {
  pass: number
  fail: number
  skip: number
}

export interface Failure {
  /** The titles of the enclosing tests and of the assertion. */
  readonly title: string
  readonly details: string[]
}

const longReason = 'only in test:long'
/** A test that is skipped for another reason lacks a prerequisite. */
const expectedSkip = /^only in test:long$|^not chosen$|^this host cannot |lacks the capability /

export class TapOutput {
  /** tap prints the counts last, so they are missing if the process ended early. */
  counts: Counts | undefined
  hasFailed = false
  readonly failures: Failure[] = []
  readonly missingPrerequisites = new Set<string>()
  readonly shares: string[] = []
  /** For each result at the top level, whether its test is left to the long run. */
  readonly #areLong: boolean[] = []
  /** The enclosing subtests, by depth. */
  readonly #names: string[] = []
  /** The failure whose details are being read. */
  #current: Failure | undefined

  /** Returns a title if the line ends a test at the top level. */
  read(line: string): string | undefined {
    const depth = (line.length - line.trimStart().length) >> 2
    const subtest = /^ *# Subtest: (.*)$/.exec(line)
    const result = /^ *(not )?ok \d+ ?-? ?(.*?)(?: ?# SKIP ?(.*)| # time=.*)?$/.exec(line)
    if (line.startsWith('# { total: ')) this.counts = parseCounts(line)
    else if (subtest !== null) this.#enter(depth, subtest[1])
    else if (result !== null) return this.#readResult(depth, result)
    else this.#readDetail(line)
    return undefined
  }

  /** Returns the failures of the file that has just ended. */
  endFile(): Failure[] {
    const areLong = this.#areLong.splice(0)
    if (areLong.length > 0 && areLong.every(Boolean))
      this.failures.push({ title: 'all of its tests are long, so its name must end in .long.test.ts', details: [] })
    return this.failures.splice(0)
  }

  #enter(depth: number, name: string): void {
    this.#current = undefined
    this.#names.length = depth
    this.#names[depth] = name
  }

  #readResult(depth: number, [, not, name, skipReason]: RegExpExecArray): string | undefined {
    this.#current = undefined
    const title = [...this.#names.slice(0, depth), name].join(' > ')
    // tap still evaluates a skipped assertion, so its line can start with `not ok`.
    const isOk = not === undefined || skipReason !== undefined
    if (!isOk) this.#addFailure(title)
    if (skipReason === '')
      this.failures.push({
        title,
        details: ['This test is skipped without a reason. Take one from test/support/prerequisites.ts.']
      })
    else if (skipReason !== undefined && !expectedSkip.test(skipReason)) this.missingPrerequisites.add(skipReason)
    if (depth > 0) return undefined
    if (!name.endsWith(cleanUpSuffix)) this.#areLong.push(skipReason === longReason)
    return name
  }

  #addFailure(title: string): void {
    this.hasFailed = true
    // A parent fails with its subtest, and adds no information.
    if (this.failures.some(inner => inner.title.startsWith(`${title} > `))) return
    this.#current = { title, details: [] }
    this.failures.push(this.#current)
  }

  #readDetail(line: string): void {
    if (this.#current === undefined) this.shares.push(...findShares(line))
    this.#current?.details.push(line)
    if (line.trim() === '...') this.#current = undefined
  }
}

function parseCounts(line: string): Counts {
  const count = (name: string): number => Number(new RegExp(`${name}: (\\d+)`).exec(line)?.[1] ?? 0)
  return { pass: count('pass'), fail: count('fail'), skip: count('skip') }
}
