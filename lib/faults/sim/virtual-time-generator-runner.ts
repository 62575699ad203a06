// Runs the injector's steps in the simulator. Steps that need no message finish at once; the others need virtual time
// to pass.

import type { Flow } from '../../runtime/actor/index.js'
import type { ClientContext, SimClient, World } from '../../runtime/sim/index.js'
import { type DeferredResult, FaultError, type FaultSteps } from '../index.js'

/**
 * Runs a flow and passes its result to the injector's steps. If the flow returns a `FaultError`, the error is thrown
 * inside the steps. The steps resume between actor turns, which is when faults are applied.
 */
export const deferFlow = <T>(
  world: World,
  client: SimClient,
  work: (ctx: ClientContext) => Flow<T | FaultError>
): DeferredResult<T> => ({
  later: callback =>
    void client.run(function* (ctx) {
      const value = yield* work(ctx)
      world.at(world.nowMs, () => callback(value as T))
    })
})

const isDeferred = (result: unknown): result is DeferredResult<unknown> =>
  typeof (result as Partial<DeferredResult<unknown>> | undefined)?.later === 'function'

export function runSteps<T>(
  steps: FaultSteps<T>,
  onDone: (outcome: T | FaultError) => void,
  results: readonly unknown[] = []
): void {
  const step = advance(steps, results)
  if (step.done === true) return onDone(step.value)
  const values = [...step.value]
  let pendingCount = values.filter(isDeferred).length
  if (pendingCount === 0) return runSteps(steps, onDone, values)
  for (const [at, result] of step.value.entries())
    if (isDeferred(result))
      result.later(value => {
        values[at] = value
        if (--pendingCount === 0) runSteps(steps, onDone, values)
      })
}

function advance<T>(
  steps: FaultSteps<T>,
  results: readonly unknown[]
): IteratorResult<readonly unknown[], T | FaultError> {
  const rejection = results.find(result => result instanceof FaultError)
  try {
    return rejection === undefined ? steps.next(results) : steps.throw(rejection)
  } catch (error) {
    if (error instanceof FaultError) return { done: true, value: error }
    throw error
  }
}
