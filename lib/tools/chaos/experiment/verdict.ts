// Decides the verdict of one run, for `chaos run` and for a study. A run passes only if it checked something, and no
// check is in doubt. A check that failed is a verdict, even if another has none.

import { type ActionStep, type Experiment, flattenSteps } from './experiment.js'
import type { ExperimentCheck, ExperimentReport } from './report.js'

export interface RunOutcome {
  readonly checks: readonly ExperimentCheck[]
  /** These say why the run could not finish. */
  readonly errors: readonly string[]
  /** These say why the run proves less than it seems to. */
  readonly doubts: readonly string[]
}

const nothingCheckedMessage =
  'nothing was checked: add `expect`, `always`, `eventually`, a probe with a bound, or a Deployment'

const uncheckedVerbs = ['fault', 'sleep', 'awaitSettling', 'clock', 'count']
const writingVerbs = ['apply', 'patch', 'delete', 'uncordon', 'removeNode']

/** A write checks that the API serves it, but one that precedes the faults only sets them up. */
function hasCheckingStep(steps: readonly ActionStep[]): boolean {
  const firstFault = steps.findIndex(({ verb }) => verb === 'fault')
  return steps.some(({ verb }, index) =>
    writingVerbs.includes(verb) ? index > firstFault : !uncheckedVerbs.includes(verb)
  )
}

export function decideVerdict(
  { steps }: Experiment,
  { checks, errors, doubts }: RunOutcome
): Pick<ExperimentReport, 'result' | 'errors' | 'notes' | 'isUnchecked'> {
  const distinct = [...new Set(doubts)]
  if (errors.length > 0) return { result: 'error', errors, notes: [] }
  if (checks.some(({ result }) => result === 'failed')) return { result: 'failed', errors, notes: distinct }
  if (distinct.length > 0) return { result: 'error', errors: distinct, notes: [] }
  const hasChecks = checks.some(({ group }) => group !== 'step') || hasCheckingStep(flattenSteps(steps))
  if (hasChecks) return { result: 'passed', errors, notes: [] }
  return { result: 'error', errors: [nothingCheckedMessage], notes: [], isUnchecked: true }
}
