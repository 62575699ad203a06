// Records a pod that does not start, as a finding or as untested.

import type { ScenarioSettings } from '../application.js'
import type { StartFailure } from '../startup.js'
import type { Ledger } from './ledger.js'

export function recordStartFailure(ledger: Ledger, failure: StartFailure, settings: ScenarioSettings): void {
  const { object, blame, reason } = failure
  if (blame === 'manifest')
    ledger.broken(object, {
      cause: 'cannot-start',
      text: `The pods of ${object} cannot start, even without faults.`,
      evidence: [reason]
    })
  else
    ledger.untested(
      object,
      `The pods of ${object} did not start in this cluster (${reason}).${adviceFor(failure, settings)}`
    )
}

function adviceFor({ reason, placeholders: [placeholder] }: StartFailure, { host, runtime }: ScenarioSettings): string {
  if (reason.includes('nodes are available')) return ' Describe your cluster with --nodes, --zones and --node-capacity.'
  if (placeholder !== undefined) return ` They read the placeholder ${placeholder}: pass the real one.`
  if (host === 'simulator') return ''
  return runtime === 'runc'
    ? ' Pass the manifests of what they need.'
    : ' Add --runtime runc for the real programs, or --sim for none.'
}
