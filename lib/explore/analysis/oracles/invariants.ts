// Reports the user's `always` and `eventually` invariants that were violated.

import { type Oracle, symptomId } from '../oracle.js'
import type { RecordedRun } from '../recorded-run.js'

export const invariantsOracle: Oracle = ({ reference, normalized: { run, names }, step, phase, fault }) => {
  if (phase !== step && fault !== 'upgrade') return []
  const violates = (other: RecordedRun, invariant: string): boolean => other.broken.some(({ guarantee }) => guarantee === invariant)
  // A violation that occurs in every reference run is reported for those runs only, so that it does not hide the effects of a fault.
  const isNewViolation = (invariant: string): boolean =>
    run.plan === undefined || !reference.runs.every(other => violates(other, invariant))
  return run.broken
    .filter(violation => violation.step === step.name && isNewViolation(violation.guarantee))
    .map(({ guarantee, excerpt }) => ({
      oracle: 'promise',
      id: symptomId('broken', guarantee.toLowerCase()),
      rank: 'promise',
      title: `Invariant violated: ${guarantee}`,
      line: names.withoutSecrets(excerpt).replaceAll('\n', ', '),
      mayHeal: false
    }))
}
