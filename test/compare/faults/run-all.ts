// Runs several experiments at a time.

import type { Experiment } from './experiment.js'
import type { Results } from './results.js'

export type Runner<E = Experiment, R = Results> = (experiment: E, onStarted: () => void) => Promise<R>

/**
 * Only one cluster starts at a time, because a start takes all processors. Resolves to false if an experiment failed.
 */
export async function runAll<E extends { readonly name: string }, R>(
  selected: E[],
  jobs: number,
  run: Runner<E, R>,
  onResults: (experiment: E, results: R) => void
) {
  const running = new Set<Promise<void>>()
  let hasFailed = false
  for (const experiment of selected) {
    if (running.size >= jobs) await Promise.race(running)
    await new Promise<void>(onStarted => {
      const job = run(experiment, onStarted)
        .then(results => onResults(experiment, results))
        .catch(error => {
          hasFailed = true
          console.log(`failed: ${experiment.name}\n  ${error.message}`)
        })
        .finally(() => running.delete(job))
        .finally(onStarted)
      running.add(job)
    })
  }
  await Promise.all(running)
  return !hasFailed
}
