// Detects a step that does not end, because the cluster never settles or the API keeps rejecting the step.

import type { NormalizedRun } from '../normalized-run.js'
import { type Oracle, type Symptom, symptomId } from '../oracle.js'
import type { RunPhase } from '../recorded-run.js'

export const unsettledOracle: Oracle = ({ normalized, phase, expected }) =>
  phase.isAtRest || expected.samples.some(({ step }) => !step.isAtRest) ? [] : [unsettledSymptom(normalized, phase)]

export function unsettledSymptom(normalized: NormalizedRun, phase: RunPhase): Symptom {
  const writes = new Map<string, number[]>()
  for (const request of phase.requests)
    if (request.changed) writes.getOrInsert(normalized.formatRequest(request), []).push(request.sequence)
  const [write, sequences] = [...writes].sort(([, a], [, b]) => b.length - a.length)[0] ?? []
  const title = 'The operator never settles'
  const line = write === undefined ? title : `${write}: ${sequences?.length} times`
  return {
    oracle: 'restless',
    id: symptomId('restless', write ?? 'cluster'),
    rank: 'rest',
    title,
    line,
    mayHeal: true,
    harm: () => write
  }
}

export const rejectedStepOracle: Oracle = ({ normalized, step, phase }) => {
  if (step.refusal === undefined || phase !== step) return []
  const title = `The API keeps rejecting step ${step.name}`
  const line = `${title}: ${normalized.names.withoutSecrets(step.refusal)}`
  return [{ oracle: 'refusal', id: symptomId('refused', step.name), rank: 'deaf', title, line, mayHeal: true }]
}
