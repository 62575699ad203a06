// Detects an operator that stops watching after a watch error: it drops a watch, or ignores a step that it acts on in
// the reference.

import type { Oracle, Symptom } from '../oracle.js'
import { stateOracle } from './state-mismatch.js'

export const lostWatchOracle: Oracle = context => {
  const { fault, step, phase, isFaultStep, isAfterUnseen, expected } = context
  if (fault === 'silent')
    return stateOracle(context).some(({ excuse: noteReason }) => noteReason === undefined) &&
      (step.unwatched ?? []).length > 0
      ? [silentWatchSymptom(step.unwatched ?? [])]
      : []
  if (fault !== 'break' && fault !== 'gap' && fault !== 'late') return []
  const lostWatches = step.unwatched ?? []
  // If the fault withheld this step's events, the operator may be inactive even though its watches still work.
  const wasNotified = fault === 'break' || !(isFaultStep || isAfterUnseen)
  const hasIgnoredStep =
    wasNotified &&
    phase.requests.length === 0 &&
    expected.samples.every(sample => sample.step.requests.some(({ changed }) => changed))
  if (
    (lostWatches.length === 0 && !hasIgnoredStep) ||
    stateOracle(context).every(({ excuse: noteReason }) => noteReason !== undefined)
  )
    return []
  const line =
    lostWatches.length > 0 ? `it no longer watches ${lostWatches.join(', ')}` : `it writes nothing in step ${step.name}`
  return [
    {
      oracle: 'deaf',
      id: 'deaf',
      rank: 'deaf',
      title: 'The operator stops watching after a watch error',
      line,
      mayHeal: true
    }
  ]
}

function silentWatchSymptom(resources: readonly string[]): Symptom {
  const line = `after an hour it still waits for events of ${resources.join(', ')}`
  return {
    oracle: 'deaf',
    id: 'no-watch-timeout',
    rank: 'deaf',
    title: 'The operator never gives up on a silent watch',
    line,
    mayHeal: true
  }
}
