// Runs several experiments at a time.

import type { Experiment } from './experiment.js'
import type { Results } from './results.js'

export type Runner = (experiment: Experiment, onStarted: () => void) => Promise<Results>

/**
 * Only one cluster starts at a time, because a start takes all processors. Resolves to false if an experiment failed.
 */
export async function runAll(
  selected: Experiment[],
  jobs: number,
  run: Runner,
  onResults: (experiment: Experiment, results: Results) => void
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
