// Decides the verdict of one run, for `chaos run` and for a study. A run passes only if it checked something, and no
// check is in doubt. A check that failed is a verdict, even if another has none.

import { type Experiment, flattenSteps } from './experiment.js'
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

/** The other steps fail if the cluster misbehaves. */
const uncheckedVerbs = ['fault', 'sleep', 'clock', 'count']

export function decideVerdict(
  { steps }: Experiment,
  { checks, errors, doubts }: RunOutcome
): Pick<ExperimentReport, 'result' | 'errors' | 'notes' | 'isUnchecked'> {
  const distinct = [...new Set(doubts)]
  if (errors.length > 0) return { result: 'error', errors, notes: [] }
  if (checks.some(({ result }) => result === 'failed')) return { result: 'failed', errors, notes: distinct }
  if (distinct.length > 0) return { result: 'error', errors: distinct, notes: [] }
  const hasChecks =
    checks.some(({ group }) => group !== 'step') ||
    flattenSteps(steps).some(({ verb }) => !uncheckedVerbs.includes(verb))
  if (hasChecks) return { result: 'passed', errors, notes: [] }
  return { result: 'error', errors: [nothingCheckedMessage], notes: [], isUnchecked: true }
}
