// Collects the differences that were found, and prints each unknown one once.

import { formatShare } from '../support/shares.js'
import type { Pair } from './api-server-client.js'
import { type Difference, differences, formatDifference, normalize } from './difference.js'
import { type KnownDifference, knownDifferences } from './known-differences.js'

const lineCharsMax = 900

export class Report {
  readonly #printed = new Set<string>()
  readonly #seenKnown: Set<KnownDifference>
  #compared = 0
  #differing = 0
  #hasFailed = false

  /** The known differences that this report meets also count as met in `main`. */
  constructor(main?: Report) {
    this.#seenKnown = main === undefined ? new Set() : main.#seenKnown
  }

  /** Returns the differences that are not listed as known. `location` names the scenario and its step. */
  unknown(location: string, [real, ours]: Pair<unknown>): Difference[] {
    return differences(normalize(real), normalize(ours)).filter(
      difference => findKnownDifference(location, difference) === undefined
    )
  }

  /**
   * Prints the differences that are neither known nor already printed. `context`, such as the object that was sent, is
   * printed with them.
   */
  compare(location: string, [real, ours]: Pair<unknown>, context = ''): void {
    this.#compared++
    if (this.unknown(location, [real, ours]).length > 0) this.#differing++
    const lines = differences(normalize(real), normalize(ours)).flatMap(difference => {
      const entry = findKnownDifference(location, difference)
      if (entry !== undefined) this.#seenKnown.add(entry)
      // A difference in the same field of another object of the same kind is a duplicate.
      const key = formatDifference({ ...difference, path: difference.path.replace(/^(\w+)\[[^\]]*\](?=\.)/, '$1') })
      if (entry !== undefined || this.#printed.has(key)) return []
      this.#printed.add(key)
      return [formatDifference(difference)]
    })
    if (lines.length === 0) return
    console.log(
      [location, ...[...lines, context].filter(Boolean).map(line => `  ${line.slice(0, lineCharsMax)}`)].join('\n')
    )
  }

  /** Prints the unknown differences as one finding. The caller is responsible for removing duplicates. */
  show(location: string, views: Pair<unknown>, context: readonly string[]): void {
    const lines = [...this.unknown(location, views).map(formatDifference), ...context]
    this.fail(location, lines.map(line => line.slice(0, lineCharsMax)).join('\n  '))
  }

  /** Records a failure. A scenario that cannot continue also counts as a difference. */
  fail(location: string, reason: string): void {
    this.#hasFailed = true
    if (this.#printed.has(`${location}: ${reason}`)) return
    this.#printed.add(`${location}: ${reason}`)
    console.log(`${location}\n  ${reason}`)
  }

  /** Ends comparisons that depend on races. Prints their share, and returns true if every scenario could run. */
  finishWithShare(subject: string): boolean {
    console.log(formatShare(this.#compared - this.#differing, this.#compared, subject))
    return !this.#hasFailed
  }

  /**
   * Returns true if all differences are known. After a full run (`isFullRun`), it also lists the known differences that
   * did not occur.
   */
  finish(isFullRun: boolean): boolean {
    for (const entry of isFullRun ? knownDifferences : [])
      if (!this.#seenKnown.has(entry)) console.log(`known, and not met in this run: ${entry.rationale}`)
    console.log(
      `${this.#compared} comparisons: ${this.#seenKnown.size} known differences, ${this.#printed.size} others`
    )
    return this.#printed.size === 0
  }
}

function findKnownDifference(location: string, difference: Difference): KnownDifference | undefined {
  const text = formatDifference(difference)
  return knownDifferences.find(
    ({ location: at, pattern }) => (at === undefined || at.test(location)) && pattern.test(text)
  )
}
