// Detects an operator that stops watching after a watch error: it drops a watch, or ignores a step that it acts on in the reference.

import type { Oracle, Symptom } from '../oracle.js'
import { state } from './state.js'

export const deaf: Oracle = context => {
  const { fault, step, phase, isStepOfFault, isAfterUnseen, expected } = context
  if (fault === 'silent')
    return state(context).some(({ excuse }) => excuse === undefined) && (step.unwatched ?? []).length > 0
      ? [waiting(step.unwatched ?? [])]
      : []
  if (fault !== 'break' && fault !== 'gap' && fault !== 'late') return []
  const lost = step.unwatched ?? []
  // If the fault withheld this step's events, the operator may be inactive even though its watches still work.
  const wasTold = fault === 'break' || !(isStepOfFault || isAfterUnseen)
  const isSilent = wasTold && phase.requests.length === 0 && expected.samples.every(one => one.step.requests.some(({ changed }) => changed))
  if ((lost.length === 0 && !isSilent) || state(context).every(({ excuse }) => excuse !== undefined)) return []
  const line = lost.length > 0 ? `it no longer watches ${lost.join(', ')}` : `it writes nothing in step ${step.name}`
  return [{ oracle: 'deaf', id: 'deaf', rank: 'deaf', title: 'The operator stops watching after a watch error', line, mayHeal: true }]
}

function waiting(resources: readonly string[]): Symptom {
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
