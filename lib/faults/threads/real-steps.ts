// Runs the injector's steps in real time, where a host responds with promises.

import type { Steps } from '../index.js'

/**
 * Waits for all results of a step even if one has failed, so that the rollback does not race with operations that are
 * still in progress.
 */
export async function runSteps<T>(steps: Steps<T>): Promise<T> {
  let step = steps.next()
  while (step.done !== true) {
    const answers = await Promise.allSettled(step.value)
    const failed = answers.find(answer => answer.status === 'rejected')
    step = failed === undefined ? steps.next(await Promise.all(step.value)) : steps.throw(failed.reason)
  }
  return step.value
}
