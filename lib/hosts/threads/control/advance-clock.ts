// Advances the cluster's clock in steps, so that timers in different components fire in the right order.

export interface ClockParams {
  readonly advanceMs?: number
  /** The step size. Timers that are due within one step fire together. */
  readonly stepMs?: number
  readonly scale?: number
}

// Each step waits until the due timers of every thread have run, which takes a few milliseconds, or more on a busy
// machine.
const fineStepMs = 1_000
const fineMsMax = 3_600_000
const coarseSteps = 100
/**
 * Each call wakes every thread, so calls grow while they are quick. They stay short enough to report progress and to
 * stop.
 */
const stepsPerCallMin = 50
const stepsPerCallMax = 200
const quickCallMsMax = 300

/**
 * A duration of up to an hour advances in steps of one second, and a longer one in a hundred steps. If `onProgress`
 * returns false, the advance stops at the time reached so far.
 */
export async function advanceClockInSteps<A>(
  callCluster: (params: ClockParams) => Promise<A>,
  advanceMs: number,
  onProgress: (doneMs: number) => boolean = () => true
): Promise<A> {
  const stepMs = advanceMs <= fineMsMax ? fineStepMs : Math.ceil(advanceMs / coarseSteps)
  let remainingMs = advanceMs
  for (let stepsPerCall = stepsPerCallMin; ; ) {
    const startMs = performance.now()
    const batchMs = Math.min(remainingMs, stepMs * stepsPerCall)
    const response = await callCluster({ advanceMs: batchMs, stepMs })
    remainingMs -= batchMs
    if (!onProgress(advanceMs - remainingMs) || remainingMs <= 0) return response
    stepsPerCall =
      performance.now() - startMs <= quickCallMsMax ? Math.min(stepsPerCallMax, 2 * stepsPerCall) : stepsPerCallMin
  }
}
