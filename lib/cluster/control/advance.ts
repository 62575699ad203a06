// Advances the cluster's clock in steps, so that timers in different components fire in the right order.

export interface ClockParams {
  readonly advanceMs?: number
  /** The step size. Timers that are due within one step fire together. */
  readonly stepMs?: number
  readonly scale?: number
}

// A step waits until what fell due in every thread has run: some milliseconds, more on a busy machine.
const fineStepMs = 1_000
const fineMsMax = 3_600_000
const coarseSteps = 100
const stepsPerCall = 50

/** Up to an hour second by second; what is longer in a hundred steps. `onPart` may end it before its time: the time stays where it has come to. */
export async function advance<A>(
  ask: (params: ClockParams) => Promise<A>,
  advanceMs: number,
  onPart: (doneMs: number) => boolean = () => true
): Promise<A> {
  const stepMs = advanceMs <= fineMsMax ? fineStepMs : Math.ceil(advanceMs / coarseSteps)
  let leftMs = advanceMs
  for (;;) {
    const partMs = Math.min(leftMs, stepMs * stepsPerCall)
    const answer = await ask({ advanceMs: partMs, stepMs })
    leftMs -= partMs
    if (!onPart(advanceMs - leftMs) || leftMs <= 0) return answer
  }
}
