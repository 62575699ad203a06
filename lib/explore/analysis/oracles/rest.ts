// Detects a step that does not end, because the cluster never settles or the API keeps rejecting the step.

import { addTo } from '../../../runtime/std/index.js'
import { idOf, type Oracle, type Symptom } from '../oracle.js'
import type { Reading } from '../reading.js'
import type { Phase } from '../run.js'

export const restless: Oracle = ({ reading, phase, expected }) =>
  phase.isAtRest || expected.samples.some(({ step }) => !step.isAtRest) ? [] : [restlessIn(reading, phase)]

export function restlessIn(reading: Reading, phase: Phase): Symptom {
  const writes = new Map<string, number[]>()
  for (const request of phase.requests) if (request.changed) addTo(writes, reading.textOf(request), request.sequence)
  const [write, all] = [...writes].sort(([, a], [, b]) => b.length - a.length)[0] ?? []
  const title = 'The operator never settles'
  const line = write === undefined ? title : `${write}: ${all?.length} times`
  return { oracle: 'restless', id: idOf('restless', write ?? 'cluster'), rank: 'rest', title, line, mayHeal: true, harm: () => write }
}

export const refused: Oracle = ({ reading, step, phase }) => {
  if (step.refusal === undefined || phase !== step) return []
  const title = `The API keeps rejecting step ${step.name}`
  const line = `${title}: ${reading.names.withoutSecrets(step.refusal)}`
  return [{ oracle: 'refusal', id: idOf('refused', step.name), rank: 'deaf', title, line, mayHeal: true }]
}
