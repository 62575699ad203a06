// Describes how far one run has come.

import type { ExperimentCheck } from '../chaos/experiment/index.js'

export interface RunProgress {
  readonly activity: string
  /** The time since the first step, in the simulator. */
  readonly simulatedMs?: number | undefined
}

/** Adds the step's number, if the activity is a step. */
export function describeActivity(activity: string, checks: readonly ExperimentCheck[]): string {
  const steps = checks.filter(({ group }) => group === 'step')
  const index = steps.findIndex(({ name, result }) => result === 'skipped' && activity.startsWith(name))
  return index < 0 ? activity : `step ${index + 1} of ${steps.length}: ${activity}`
}
