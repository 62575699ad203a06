// Aborts a turn of a user's actor that is stuck where no loop probe runs, such as in a regular expression, and names
// the actor.
//
// The simulated world is unusable afterwards.

import type { World } from '../../../runtime/sim/index.js'
import { turnTimeoutMessage, turnTimeoutMs } from '../../../tools/user-actors/index.js'
import { StuckSimulationError } from './run-to-end.js'
import { runWithin, type timedOut } from './time-limit.js'

/** The timeout restarts at this interval, so that a long run is not mistaken for a stuck turn. */
const sliceMs = 1_000

export class TurnWatchdog {
  /** Whether the watchdog aborted the most recent run. */
  hasAborted = false
  #currentActor: string | undefined

  readonly onCall = (actor: string | undefined): void => {
    this.#currentActor = actor
  }

  readonly watched = (world: World, isDone: () => boolean, untilMs: number): string | undefined => {
    this.hasAborted = false
    const slice = (): boolean => {
      const endMs = performance.now() + sliceMs
      return world.runUntil(() => isDone() || performance.now() > endMs, untilMs) && !isDone()
    }
    let outcome: boolean | typeof timedOut = true
    while (outcome === true) outcome = runWithin(sliceMs + turnTimeoutMs, slice)
    if (outcome === false) return undefined
    if (this.#currentActor === undefined) throw new StuckSimulationError(turnTimeoutMs)
    this.hasAborted = true
    return turnTimeoutMessage(this.#currentActor)
  }
}
