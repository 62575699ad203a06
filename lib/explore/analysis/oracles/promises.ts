// Reports the user's `always` and `eventually` invariants that were violated.

import { idOf, type Oracle } from '../oracle.js'
import type { Run } from '../run.js'

export const promises: Oracle = ({ reference, reading: { run, names }, step, phase, fault }) => {
  if (phase !== step && fault !== 'upgrade') return []
  const breaks = (other: Run, promise: string): boolean => other.broken.some(({ guarantee }) => guarantee === promise)
  // A violation that occurs in every reference run is reported for those runs only, so that it does not hide the effects of a fault.
  const isNews = (promise: string): boolean => run.plan === undefined || !reference.runs.every(other => breaks(other, promise))
  return run.broken
    .filter(one => one.step === step.name && isNews(one.guarantee))
    .map(({ guarantee, excerpt }) => ({
      oracle: 'promise',
      id: idOf('broken', guarantee.toLowerCase()),
      rank: 'promise',
      title: `Invariant violated: ${guarantee}`,
      line: names.withoutSecrets(excerpt).replaceAll('\n', ', '),
      mayHeal: false
    }))
}
