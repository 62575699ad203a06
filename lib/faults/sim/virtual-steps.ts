// Runs the injector's steps in the simulator. Steps that need no message finish at once; the others need virtual time to pass.

import type { Flow } from '../../runtime/actor/index.js'
import type { Client, ClientContext, World } from '../../runtime/sim/index.js'
import { FaultError, type Later, type Steps } from '../index.js'

/**
 * Runs a flow and provides its result to the steps. If it returns a `FaultError`, that is thrown into them. The steps
 * resume between actor turns, which is when faults are applied.
 */
export const later = <T>(world: World, client: Client, work: (ctx: ClientContext) => Flow<T | FaultError>): Later<T> => ({
  later: answer =>
    void client.run(function* (ctx) {
      const value = yield* work(ctx)
      world.at(world.nowMs, () => answer(value as T))
    })
})

const isLater = (answer: unknown): answer is Later<unknown> => typeof (answer as Partial<Later<unknown>> | undefined)?.later === 'function'

export function runSteps<T>(steps: Steps<T>, ended: (outcome: T | FaultError) => void, answers: readonly unknown[] = []): void {
  const step = next(steps, answers)
  if (step.done === true) return ended(step.value)
  const values = [...step.value]
  let waiting = values.filter(isLater).length
  if (waiting === 0) return runSteps(steps, ended, values)
  for (const [at, answer] of step.value.entries())
    if (isLater(answer))
      answer.later(value => {
        values[at] = value
        if (--waiting === 0) runSteps(steps, ended, values)
      })
}

function next<T>(steps: Steps<T>, answers: readonly unknown[]): IteratorResult<readonly unknown[], T | FaultError> {
  const refusal = answers.find(answer => answer instanceof FaultError)
  try {
    return refusal === undefined ? steps.next(answers) : steps.throw(refusal)
  } catch (error) {
    if (error instanceof FaultError) return { done: true, value: error }
    throw error
  }
}
