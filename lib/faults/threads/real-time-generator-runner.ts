// Runs the injector's steps in real time, where a host responds with promises.

import type { FaultSteps } from '../index.js'

/**
 * Waits for all results of a step even if one has failed, so that the rollback does not race with operations that are
 * still in progress.
 */
export async function runSteps<T>(steps: FaultSteps<T>): Promise<T> {
  let step = steps.next()
  while (step.done !== true) {
    const results = await Promise.allSettled(step.value)
    const failed = results.find(result => result.status === 'rejected')
    step = failed === undefined ? steps.next(await Promise.all(step.value)) : steps.throw(failed.reason)
  }
  return step.value
}
