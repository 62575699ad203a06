// Aborts a turn of a user's actor that is stuck where no loop probe runs, such as in a regular expression, and names
// the actor.
//
// It relies on V8's script timeout, which interrupts any code. The simulated world is unusable afterwards.

import { createContext, Script } from 'node:vm'
import type { World } from '../../../runtime/sim/index.js'
import { turnTimeoutMessage, turnTimeoutMs } from '../../../tools/user-actors/index.js'

/** The timeout restarts at this interval, so that a long run is not mistaken for a stuck turn. */
const sliceMs = 1_000

export class TurnWatchdog {
  /** Whether the watchdog aborted the most recent run. */
  hasAborted = false
  readonly #script = new Script('slice()')
  readonly #context = createContext()
  #currentActor: string | undefined

  readonly onCall = (actor: string | undefined): void => {
    this.#currentActor = actor
  }

  readonly watched = (world: World, isDone: () => boolean, untilMs: number): string | undefined => {
    this.hasAborted = false
    this.#context.slice = (): boolean => {
      const endMs = performance.now() + sliceMs
      return world.runUntil(() => isDone() || performance.now() > endMs, untilMs) && !isDone()
    }
    try {
      while (this.#script.runInContext(this.#context, { timeout: sliceMs + turnTimeoutMs }));
      return undefined
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT' || this.#currentActor === undefined)
        throw error
      this.hasAborted = true
      return turnTimeoutMessage(this.#currentActor)
    }
  }
}
