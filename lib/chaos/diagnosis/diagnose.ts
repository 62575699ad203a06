// Gives every failed call a cause. A call that no rule explains counts as avoidable, so that nothing is excused silently.

import { createCallExplainer } from './call-causes.js'
import { avoidable, type Cause } from './cause.js'
import { backendsAt, type FailedServiceCall, nextIncidentMs, type Observations, settledMs, timesOfEntering } from './observations.js'
import { explainTotalLoss, findDrainMistakes, findProbeRestarts } from './pod-causes.js'

export interface DiagnosedCause extends Cause {
  readonly failedCalls: number
}

export interface Diagnosis {
  readonly causes: readonly DiagnosedCause[]
  /** The longest time from the end of a fault, or the start of a drain or change, until pods were ready and calls succeeded. */
  readonly recoveryMs: number
}

/** A Service can fail this long after another one that it calls, because readiness probes run every 10 s by default. */
const dependencyLagMs = 12_000
const warmUpMs = 5_000

export function diagnose(observations: Observations): Diagnosis {
  const { incidents, services, pods, events, failedCalls } = observations
  const causes = new Map<string, DiagnosedCause>()
  const count = (cause: Cause, calls: number): void => {
    const key = `${cause.id} ${cause.subject}`
    const known = causes.get(key) ?? { ...cause, failedCalls: 0 }
    causes.set(key, { ...known, failedCalls: known.failedCalls + calls })
  }
  const podCauses = [
    ...incidents.flatMap(incident => services.flatMap(service => explainTotalLoss(observations, incident, service) ?? [])),
    ...incidents.flatMap(incident => (incident.kind === 'drain' ? findDrainMistakes(observations, incident) : [])),
    ...findProbeRestarts(
      pods.map(({ pod }) => pod),
      events
    )
  ]
  for (const cause of podCauses) count(cause, 0)
  const explain = createCallExplainer(observations)
  const explained = failedCalls.map(call => ({ call, cause: explain(call) }))
  const mistakes = explained.filter(({ cause }) => cause?.isAvoidable === true)
  const nearbyMistake = ({ atMs, untilMs }: FailedServiceCall): Cause | undefined =>
    mistakes.findLast(({ call }) => call.atMs <= untilMs + 1_000 && atMs <= call.untilMs + dependencyLagMs)?.cause
  for (const { call, cause } of explained) count(cause ?? nearbyMistake(call) ?? describeSymptom(observations, call), 1)
  return { causes: [...causes.values()], recoveryMs: Math.round(longestRecoveryMs(observations)) }
}

function describeSymptom(observations: Observations, { probe, service, atMs, why }: FailedServiceCall): Cause {
  if (service !== undefined && (why === 'it has no ready endpoint' || backendsAt(observations, service, atMs).length === 0))
    return avoidable(
      'no-ready-pod',
      probe,
      `${probe} had no ready pod, although the failure did not hit them all. Check whether their readiness depends on other pods.`
    )
  const hasNewPod =
    service !== undefined &&
    backendsAt(observations, service, atMs).some(history =>
      timesOfEntering(history, 'ready').some(readyMs => readyMs > 0 && readyMs <= atMs && atMs < readyMs + warmUpMs)
    )
  const hint = hasNewPod
    ? 'A pod had just started: check that its readiness probe waits until it can serve.'
    : 'kabuki did not observe the cause.'
  return avoidable('unexplained', probe, `Calls to ${probe} failed although its pods were ready: ${why}. ${hint}`)
}

function longestRecoveryMs(observations: Observations): number {
  const times = observations.incidents.map(incident => {
    const nextMs = nextIncidentMs(observations, incident)
    const recoveredMs = observations.failedCalls.reduce(
      (latestMs, { atMs, untilMs }) => (untilMs < nextMs ? Math.max(latestMs, atMs) : latestMs),
      settledMs(observations, incident)
    )
    return recoveredMs - (incident.kind === 'drain' ? incident.atMs : incident.untilMs)
  })
  return Math.max(0, ...times)
}
