// Keeps an operator from being blamed for connections that fail because it is isolated, or because its application is only simulated.

import { firstNames } from '../../runtime/std/index.js'
import type { Reference } from './fault-free-reference.js'
import type { Finding } from './findings.js'
import { programmingErrorPattern } from './oracles/crash.js'
import type { RecordedStep } from './recorded-run.js'

const targetsMax = 3
const explanations = {
  isolated: 'kabuki isolates it. Pass --no-isolate to allow them',
  simulated: 'pods are simulated. Supply a mock as an image, or pass --runtime runc'
}

/** Returns one message for each reason why calls failed in these steps. */
export const describeFailedCalls = (steps: readonly RecordedStep[]): string[] =>
  Object.entries(explanations).flatMap(([reason, explanation]) => {
    const calls = steps.flatMap(({ failedCalls = [] }) => failedCalls).filter(call => call.reason === reason)
    const targets = firstNames([...new Set(calls.map(({ target }) => target))], targetsMax)
    return calls.length === 0 ? [] : `The operator's connections failed (${targets}), because ${explanation}.`
  })

/**
 * Turns a finding into a note if failed calls may explain it. They do not if the operator does its work in the reference although its calls
 * fail there too.
 */
export function accountForFailedCalls(reference: Reference, finding: Finding): Finding {
  const why = describeFailedCalls(finding.run.steps.filter(({ name }) => name === finding.step)).join(' ')
  const isOwnFault = finding.id.startsWith('denied:') || finding.lines.some(line => programmingErrorPattern.test(line))
  if (why === '' || finding.verdict === 'note' || isOwnFault) return finding
  const comparable = reference.inputRuns.flatMap(({ steps }) => {
    // An update is compared with a fresh start.
    const creation = steps.find(({ role, requests }) => role === 'user' && requests.length > 0)
    return finding.change === undefined ? (finding.plan ? steps : []) : (creation ?? [])
  })
  if (describeFailedCalls(comparable).length > 0 && !finding.mayNeedApplication) return finding
  return { ...finding, id: `note:${finding.id}`, verdict: 'note', why, isBlocked: true }
}
