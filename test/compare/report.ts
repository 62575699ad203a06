// Collects the differences that were found, and prints each unknown one once.

import { type Difference, differences, plain, textOf } from './difference.js'
import { type Known, known } from './known.js'
import type { Pair } from './server.js'

const lineCharsMax = 900

export class Report {
  readonly #printed = new Set<string>()
  readonly #met = new Set<Known>()
  #compared = 0

  /** Returns the differences that are not listed as known. `place` names the scenario and its step. */
  unknown(place: string, [real, own]: Pair<unknown>): Difference[] {
    return differences(plain(real), plain(own)).filter(difference => knownAs(place, difference) === undefined)
  }

  /** Prints any new differences. `context` is printed with them, and may be the object that was sent. */
  compare(place: string, [real, own]: Pair<unknown>, context = ''): void {
    this.#compared++
    const lines = differences(plain(real), plain(own)).flatMap(difference => {
      const entry = knownAs(place, difference)
      if (entry !== undefined) this.#met.add(entry)
      // A difference in the same field of another object of the same kind is a duplicate.
      const key = textOf({ ...difference, path: difference.path.replace(/^(\w+)\[[^\]]*\](?=\.)/, '$1') })
      if (entry !== undefined || this.#printed.has(key)) return []
      this.#printed.add(key)
      return [textOf(difference)]
    })
    if (lines.length === 0) return
    console.log([place, ...[...lines, context].filter(Boolean).map(line => `  ${line.slice(0, lineCharsMax)}`)].join('\n'))
  }

  /** Prints the unknown differences as one finding. The caller is responsible for removing duplicates. */
  show(place: string, views: Pair<unknown>, context: readonly string[]): void {
    const lines = [...this.unknown(place, views).map(textOf), ...context]
    this.fail(place, lines.map(line => line.slice(0, lineCharsMax)).join('\n  '))
  }

  /** Records a failure. A scenario that cannot continue also counts as a difference. */
  fail(place: string, why: string): void {
    if (this.#printed.has(`${place}: ${why}`)) return
    this.#printed.add(`${place}: ${why}`)
    console.log(`${place}\n  ${why}`)
  }

  /**
   * Returns true if all differences are known. After a full run (`isWhole`), it also lists the known differences that
   * did not occur.
   */
  finish(isWhole: boolean): boolean {
    for (const entry of isWhole ? known : []) if (!this.#met.has(entry)) console.log(`known, and not met in this run: ${entry.why}`)
    console.log(`${this.#compared} comparisons: ${this.#met.size} known differences, ${this.#printed.size} others`)
    return this.#printed.size === 0
  }
}

function knownAs(place: string, difference: Difference): Known | undefined {
  const text = textOf(difference)
  return known.find(({ at, is }) => (at === undefined || at.test(place)) && is.test(text))
}
