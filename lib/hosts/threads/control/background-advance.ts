// Advances the clock for the dashboard, one advance at a time. It runs in the main thread, so it takes the same steps
// as `kabuki clock advance`, and finishes even if the browser tab is closed.

import { advanceClockInSteps, type ClockParams } from './advance-clock.js'

export interface AdvanceProgress {
  /** The length of the whole advance, for a page that did not start it. */
  readonly advanceMs: number
  readonly doneMs: number
  readonly isOver: boolean
  readonly error?: string
}

type MoveClock = (params: ClockParams) => Promise<unknown>

const advanceMsMax = 86_400_000

export class BackgroundAdvance {
  readonly #moveClock: MoveClock
  /** The progress of the running advance, or of the last one. */
  progress: AdvanceProgress = { advanceMs: 0, doneMs: 0, isOver: true }
  #isStopping = false

  constructor(moveClock: MoveClock) {
    this.#moveClock = moveClock
  }

  /** Throws if the duration is invalid or an advance is running. */
  start(advanceMs: unknown): void {
    if (typeof advanceMs !== 'number' || !(advanceMs > 0 && advanceMs <= advanceMsMax))
      throw new Error(`advanceMs must be a number above 0 and at most ${advanceMsMax}`)
    if (!this.progress.isOver) throw new Error('the clock is already being advanced: wait until that has finished')
    this.progress = { advanceMs, doneMs: 0, isOver: false }
    this.#isStopping = false
    void this.#run(advanceMs)
  }

  /** The advance ends at the time that its current call reaches. */
  stop(): void {
    this.#isStopping = true
  }

  async #run(advanceMs: number): Promise<void> {
    const handleProgress = (doneMs: number): boolean => {
      this.progress = { ...this.progress, doneMs }
      return !this.#isStopping
    }
    try {
      await advanceClockInSteps(this.#moveClock, advanceMs, handleProgress)
      this.progress = { ...this.progress, isOver: true }
    } catch (error) {
      this.progress = { ...this.progress, isOver: true, error: (error as Error).message }
    }
  }
}
