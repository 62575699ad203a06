// Says how a run has answered its experiment's question. The file's answer is about the run that it describes, so a
// changed run does not get it.

/** When the user first changed the run, relative to its symptom or outcome. Without such a step, it is `before`. */
export type TimeOfChange = 'never' | 'before' | 'after'

interface Progress {
  readonly activity?: string
  readonly report?: {
    readonly answer: string
    readonly errors: readonly string[]
    readonly checks: readonly { readonly name: string; readonly group: string; readonly result: string }[]
  }
}

/** `omittedSteps` are the experiment's faults that the run leaves out. */
export function timeOfChange(
  actionTimesUs: readonly number[],
  omittedSteps: readonly number[],
  stepUs = Number.POSITIVE_INFINITY
): TimeOfChange {
  if (omittedSteps.length > 0 || actionTimesUs.some(atUs => atUs < stepUs)) return 'before'
  return actionTimesUs.length > 0 ? 'after' : 'never'
}

export function describeExperimentResult({ report, activity }: Progress, change: TimeOfChange): string {
  const run = change === 'never' ? 'this run' : 'the changed run'
  if (report === undefined) return activity === undefined ? '' : `In ${run}, the experiment is still at “${activity}”.`
  if (report.errors.length > 0) return `The experiment has no result in ${run}: ${report.errors[0]}`
  const failed = report.checks.find(({ result }) => result === 'failed')
  if (failed?.group === 'step')
    return `In ${run}, the experiment ends early, because its step “${failed.name}” does not hold.`
  if (failed !== undefined) return `In ${run}, the check “${failed.name}” fails.`
  if (change === 'never') return report.answer
  if (change === 'before') return 'Every step still passes in the changed run.'
  return 'You have changed the cluster since the experiment answered this. The views show what became of it.'
}

/** `name` begins with `symptom:` or `outcome:`. What it states may have ended if the user has acted since. */
export function describeDecisiveStep(name: string, time: string, change: TimeOfChange): string {
  return change === 'after' ? `Back to the ${name.slice(0, name.indexOf(':'))} at ${time}` : `${time}, ${name}`
}
