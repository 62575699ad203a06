// Runs the injector's steps in real time, where a host responds with promises.

import type { Steps } from '../index.js'

/** All answers of a step are waited for, also after one has failed: what is undone then must not be under way still. */
export async function runSteps<T>(steps: Steps<T>): Promise<T> {
  let step = steps.next()
  while (step.done !== true) {
    const answers = await Promise.allSettled(step.value)
    const failed = answers.find(answer => answer.status === 'rejected')
    step = failed === undefined ? steps.next(await Promise.all(step.value)) : steps.throw(failed.reason)
  }
  return step.value
}
