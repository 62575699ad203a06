// Handles Ctrl-C, SIGTERM and a closed terminal. The first signal asks the command to clean up. The second exits at
// once, and temporary files are removed.

import { constants } from 'node:os'
import { stopSignals } from '../lib/runtime/platform/index.js'

export class Interruption {
  readonly #abortController = new AbortController()

  constructor() {
    for (const name of stopSignals) process.on(name, () => this.#handleSignal(128 + constants.signals[name]))
  }

  get signal(): AbortSignal {
    return this.#abortController.signal
  }

  /** Sets the exit code that shells use for the signal. A command that stops cleanly overrides it. */
  #handleSignal(exitCode: number): void {
    process.exitCode = exitCode
    if (this.#abortController.signal.aborted) process.exit()
    this.#abortController.abort()
  }
}
