// Reports the user's `always` and `eventually` invariants that were violated.

import type { Reference } from '../fault-free-reference.js'
import type { NormalizedRun } from '../normalized-run.js'
import { type Oracle, type Symptom, symptomId } from '../oracle.js'
import type { RecordedRun, RecordedStep } from '../recorded-run.js'

export const invariantsOracle: Oracle = ({ reference, normalized, step, phase, fault }) =>
  phase !== step && fault !== 'upgrade'
    ? []
    : findViolations(reference, normalized, step, normalized.run.plan !== undefined)

export function findViolations(
  reference: Reference,
  { run, names }: NormalizedRun,
  step: RecordedStep,
  isPerturbed: boolean
): Symptom[] {
  const violates = (other: RecordedRun, invariant: string): boolean =>
    other.broken.some(({ guarantee }) => guarantee === invariant)
  // A violation that occurs in every reference run is reported for those runs only, so that it does not hide the
  // effects of a fault.
  const isNewViolation = (invariant: string): boolean =>
    !isPerturbed || !reference.runs.every(other => violates(other, invariant))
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
