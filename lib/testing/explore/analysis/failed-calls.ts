// Keeps an operator from being blamed for connections that fail because it is isolated, or because its application is
// only simulated.

import { firstNames } from '../../../runtime/std/index.js'
import type { Reference } from './fault-free-reference.js'
import type { Finding } from './findings.js'
import { programmingErrorPattern } from './oracles/crash.js'
import type { RecordedStep } from './recorded-run.js'
import { describeUnreadySample } from './updates/unready-sample.js'

const targetsMax = 3
const explanations = {
  isolated: 'kabuki isolates it. Pass --no-isolate to allow them',
  simulated: 'pods are simulated. Supply a mock as an image, or pass --runtime runc',
  mock: 'a mock responds with server errors. Make it serve these requests'
}

/** The names of pods may be random, so one pod stands for all with the same port. */
export function describeTargets(calls: NonNullable<RecordedStep['failedCalls']>): string {
  const targets = new Map(calls.toReversed().map(({ target }) => [target.replace(/^pod .*:/, ''), target]))
  return firstNames([...targets.values()].sort(), targetsMax)
}

/** Returns one message for each reason why calls failed in these steps. */
export const describeFailedCalls = (steps: readonly RecordedStep[]): string[] =>
  Object.entries(explanations).flatMap(([reason, explanation]) => {
    const calls = steps
      .flatMap(({ failedCalls = [] }) => failedCalls)
      .filter(call => (call.status ? 'mock' : call.reason) === reason)
    const targets = describeTargets(calls)
    return calls.length === 0 ? [] : `The operator's connections failed (${targets}), because ${explanation}.`
  })

/** The names of pods vary, so a destination in the cluster is identified by its port. */
const destinationsOf = (steps: readonly RecordedStep[]): string[] =>
  steps.flatMap(({ failedCalls = [] }) =>
    failedCalls.map(({ reason, target }) => (reason === 'simulated' ? target.replace(/.*:/, '') : target))
  )

/**
 * An operator that cannot see whether a command worked retries it on a timer, so the command varies even without
 * faults.
 */
const isVaryingCommand = ({ id, withoutFault }: Finding): boolean =>
  /^(not|also)-run:/.test(id) && withoutFault.times > 0

/**
 * Turns a finding into a note if failed calls may explain it. They do not if the operator does its work in the
 * reference although its calls fail there too, or in `passedUpdates`, which are steps in which it applied an update
 * correctly.
 */
export function accountForFailedCalls(
  reference: Reference,
  finding: Finding,
  passedUpdates: readonly RecordedStep[] = []
): Finding {
  const failing = finding.run.steps.filter(({ name }) => name === finding.step)
  const isUpgradeHeldBack = finding.plan?.kind === 'upgrade' && finding.mayNeedApplication
  const why = describeFailedCalls(failing).join(' ') || (isUpgradeHeldBack && describeUnreadySample(reference))
  const isOwnFault = finding.id.startsWith('denied:') || finding.lines.some(line => programmingErrorPattern.test(line))
  if (!why || finding.verdict === 'note' || isOwnFault) return finding
  const comparable = reference.inputRuns.flatMap(({ steps }) => {
    // An update is compared with a fresh start.
    const creation = steps.find(({ role, requests }) => role === 'user' && requests.length > 0)
    return finding.change === undefined ? (finding.plan ? steps : []) : (creation ?? [])
  })
  const usual = new Set(destinationsOf([...comparable, ...passedUpdates]))
  const isUsual = destinationsOf(failing).every(destination => usual.has(destination))
  if (isUsual && !finding.mayNeedApplication && !isVaryingCommand(finding)) return finding
  return { ...finding, verdict: 'note', why, isBlocked: true }
}
