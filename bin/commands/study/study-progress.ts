// Says how far a study has come: after each run, and once a second for a run that takes long.

import { formatCount, formatDuration } from '../../../lib/runtime/std/index.js'
import type { StudyProgress } from '../../../lib/testing/index.js'
import type { RunProgress } from '../../../lib/tools/study/index.js'

export type ProgressListener = (progress: StudyProgress) => void

interface RunningRun {
  readonly startedMs: number
  progress?: RunProgress
}

const updateEveryMs = 1_000
const longRunMs = 2_000

export class ProgressTracker {
  readonly #runs: number
  readonly #listener: ProgressListener
  readonly #startedMs = performance.now()
  readonly #timer = setInterval(() => this.#update(), updateEveryMs)
  /** The oldest comes first. */
  readonly #running = new Set<RunningRun>()
  #finishedRuns = 0
  #expectedEndMs: number | undefined

  constructor(runs: number, listener: ProgressListener) {
    this.#runs = runs
    this.#listener = listener
    this.#update()
  }

  async track<R>(run: (onProgress: (progress: RunProgress) => void) => Promise<R>): Promise<R> {
    const running: RunningRun = { startedMs: performance.now() }
    this.#running.add(running)
    try {
      return await run(progress => {
        running.progress = progress
      })
    } finally {
      this.#running.delete(running)
      this.#finishedRuns++
      this.#expectedEndMs = this.#startedMs + ((performance.now() - this.#startedMs) * this.#runs) / this.#finishedRuns
      this.#update()
    }
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #update(): void {
    const text = `${this.#finishedRuns} of ${formatCount(this.#runs, 'run')}${this.#describeRest()}${this.#describeLongRun()}`
    this.#listener({ finishedRuns: this.#finishedRuns, runs: this.#runs, text })
  }

  #describeRest(): string {
    if (this.#expectedEndMs === undefined) return ''
    return `, about ${formatDuration(Math.max(1_000, this.#expectedEndMs - performance.now()))} left`
  }

  #describeLongRun(): string {
    const [oldest] = this.#running
    const tookMs = performance.now() - (oldest?.startedMs ?? Number.POSITIVE_INFINITY)
    if (oldest === undefined || tookMs < longRunMs) return ''
    const { activity = 'starting the cluster', simulatedMs } = oldest.progress ?? {}
    const time = simulatedMs === undefined ? formatDuration(tookMs) : `${formatDuration(simulatedMs)} simulated`
    return `; ${time}, ${activity}`
  }
}
