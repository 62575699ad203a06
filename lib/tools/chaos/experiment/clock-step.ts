// Performs `clock` steps, and remembers them for the report.
//
// The simulator lets the time pass, so probes keep calling. Threads skip it: only the cluster experiences it.

import { formatDuration } from '../../../runtime/std/index.js'
import { type ClockAdvance, type RunClock, skipsOf, totalAdvanceMs } from '../probe/index.js'
import { type AdvanceResult, awaitResult, type ExperimentHost, type Task } from './cluster-interface.js'

/** An hour of a small cluster costs about 30 s to simulate, so a run of days must skip most of its time. */
const passedMsMax = 3_600_000
/** Steps up to this length wait for something in particular, such as an eviction or a back-off. */
const shortStepMsMax = 600_000

/** `passedMs` is the time that the earlier `clock` steps of the run have let pass. */
export const isTooLongToPass = (byMs: number, passedMs: number): boolean =>
  byMs > shortStepMsMax && passedMs + byMs > passedMsMax

type Progress = Omit<ClockAdvance, 'untilMs'>

export class ClockSteps {
  readonly #host: ExperimentHost
  /** The times are those of the host's clock. */
  readonly #finished: ClockAdvance[] = []
  readonly #running = new Set<Progress>()
  #passedMs = 0

  constructor(host: ExperimentHost) {
    this.#host = host
  }

  get isSkipping(): boolean {
    for (const { isSkipped } of this.#running) if (isSkipped) return true
    return false
  }

  /** Says how far the running step has come, if it lets time pass. */
  get progress(): string | undefined {
    const [step] = this.#running
    if (step === undefined || step.isSkipped) return undefined
    return `${formatDuration(Math.min(step.byMs, this.#host.nowMs() - step.atMs))} have passed`
  }

  *advance(byMs: number, path: string): Task<void> {
    const host = this.#host
    const passing = isTooLongToPass(byMs, this.#passedMs) ? undefined : host.passTime?.(byMs)
    const step = { atMs: host.nowMs(), byMs, isSkipped: passing === undefined }
    if (passing !== undefined) this.#passedMs += byMs
    this.#running.add(step)
    try {
      const result = yield* awaitResult<AdvanceResult | undefined>(passing ?? host.advanceClock(byMs), path)
      this.#finished.push({ ...step, byMs: result?.skippedMs ?? byMs, untilMs: host.nowMs() })
    } finally {
      this.#running.delete(step)
    }
  }

  /** Returns the clock of a run that began at `startedMs`. */
  clockSince(startedMs: number): RunClock {
    const advances = this.#finished.map(advance => ({
      ...advance,
      atMs: Math.round(advance.atMs - startedMs),
      untilMs: Math.round(advance.untilMs - startedMs)
    }))
    return { scale: this.#host.timeScale ?? 1, advances }
  }

  skippedMsSince(sinceMs: number): number {
    return totalAdvanceMs(this.#finished.filter(({ isSkipped, untilMs }) => isSkipped && untilMs > sinceMs))
  }

  warnings(callers: { readonly hasProbes: boolean; readonly hasWorkload: boolean }): string[] {
    const warnings: string[] = []
    const skippedMs = totalAdvanceMs(skipsOf(this.clockSince(0)))
    const skipped = formatDuration(skippedMs)
    const isSimulated = this.#host.name === 'simulator'
    if (skippedMs > 0 && callers.hasProbes)
      warnings.push(
        `the probes did not call while the clock advanced by ${skipped}, so their counts and bounds leave that time out${isSimulated ? '' : ': use `wait` or --sim to measure it'}`
      )
    if (skippedMs > 0 && callers.hasWorkload)
      warnings.push(
        `the workload's clients run in real time, so their outages leave out the ${skipped} by which the clock advanced: use \`wait\` to measure that time`
      )
    return warnings.map(warning => `clock: ${warning}`)
  }
}
