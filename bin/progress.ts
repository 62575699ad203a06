// Shows a long command's progress on stderr: one updating line on a terminal, and occasional plain lines elsewhere.

import { toPrintableLine, truncateToWidth } from '../lib/runtime/std/index.js'
import { wrapHints } from './npx-prefix.js'
import { writeError } from './output.js'

const printIntervalMs = 10_000
const widthDefault = 80

export class Progress {
  #lastPrintedMs = performance.now()

  /** On a terminal the text appears at once, cut to one line. Elsewhere it prints at most every 10 s. */
  update(text: string): void {
    if (process.stderr.isTTY) {
      // A wrapped line cannot be overwritten. The last column stays free, because some terminals wrap there.
      process.stderr.write(
        `\r\x1b[K${truncateToWidth(toPrintableLine(text), (process.stderr.columns || widthDefault) - 1)}`
      )
      return
    }
    if (performance.now() - this.#lastPrintedMs < printIntervalMs) return
    this.#lastPrintedMs = performance.now()
    writeError(`${text}\n`)
  }

  /** Prints a line that stays. */
  notice(text: string): void {
    this.end()
    writeError(`${wrapHints(toPrintableLine(text), widthDefault - 2).replaceAll('\n', '\n  ')}\n`)
  }

  end(): void {
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K')
  }
}
