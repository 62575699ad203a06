// Gives every failed call a cause. A call that no rule explains counts as avoidable, so that nothing is excused
// silently.

import { noEndpointMessage } from '../probe/index.js'
import { createCallExplainer } from './call-causes.js'
import { avoidable, type Cause } from './cause.js'
import { findDrainMistakes } from './drain-causes.js'
import { findHastyStops } from './hasty-stops.js'
import {
  backendsAt,
  type FailedServiceCall,
  nextIncidentMs,
  type Observations,
  serviceName,
  settledMs,
  timesOfEntering
} from './observations.js'
import { explainProbeRestarts, explainTotalLoss } from './pod-causes.js'
import { findReplicaResets, findStalls, foldIntoOneReplica } from './workload-causes.js'

export interface DiagnosedCause extends Cause {
  readonly failedCalls: number
  /** The longest time for which it failed every call of a probe. */
  readonly outageMs?: number
  /** True if the run skipped time, in which no probe called. `outageMs` is then only a lower bound. */
  readonly hasSkippedTime?: boolean
}

export interface Diagnosis {
  readonly causes: readonly DiagnosedCause[]
  /**
   * The longest time from the end of a fault, or the start of a drain or change, until pods were ready and calls
   * succeeded.
   */
  readonly recoveryMs: number
}

/** A Service can fail this long after another one that it calls, because readiness probes run every 10 s by default. */
const dependencyLagMs = 12_000
const warmUpMs = 5_000

export function diagnose(observations: Observations): Diagnosis {
  const { incidents, services, pods, failedCalls } = observations
  const causes = new Map<string, { readonly cause: Cause; readonly calls: FailedServiceCall[] }>()
  const callsOf = (cause: Cause): FailedServiceCall[] => {
    const key = `${cause.id} ${cause.subject}`
    const known = causes.getOrInsert(key, { cause, calls: [] })
    return known.calls
  }
  const ofIncidents = incidents.flatMap(incident => {
    const losses = services.flatMap(service => explainTotalLoss(observations, incident, service) ?? [])
    const mistakes = incident.kind === 'drain' ? findDrainMistakes(observations, incident) : []
    return [...losses, ...mistakes].map(cause => ({ atMs: incident.atMs, ...cause }))
  })
  const restarts = explainProbeRestarts(observations, pods)
  const allStalls = findStalls(observations)
  const observed = foldIntoOneReplica([...ofIncidents, ...restarts], allStalls, observations)
  const stalls = allStalls.filter(stall => observed.includes(stall))
  for (const cause of [...observed, ...findHastyStops(observations), ...findReplicaResets(observations)]) callsOf(cause)
  const explain = createCallExplainer(observations, stalls)
  const explained = failedCalls.map(call => ({ call, cause: explain(call) }))
  const mistakes = observations.isSimulated === true ? [] : explained.filter(({ cause }) => cause?.isAvoidable === true)
  const nearbyMistake = ({ atMs, untilMs }: FailedServiceCall): Cause | undefined =>
    mistakes.findLast(({ call }) => call.atMs <= untilMs + 1_000 && atMs <= call.untilMs + dependencyLagMs)?.cause
  for (const { call, cause } of explained)
    callsOf(cause ?? nearbyMistake(call) ?? describeSymptom(observations, call)).push(call)
  return {
    causes: [...causes.values()].map(({ cause, calls }) => ({
      ...cause,
      failedCalls: calls.length,
      ...longestOutage(calls)
    })),
    recoveryMs: Math.round(longestRecoveryMs(observations))
  }
}

function longestOutage(calls: readonly FailedServiceCall[]): Pick<DiagnosedCause, 'atMs' | 'outageMs'> {
  const outages = new Map<string, { readonly atMs: number; readonly outageMs: number }>()
  let longest: ReturnType<typeof longestOutage> = {}
  for (const { probe, atMs, everyMs = 0 } of calls.toSorted((a, b) => a.atMs - b.atMs)) {
    const last = outages.get(probe)
    const sinceMs = last !== undefined && atMs < last.atMs + last.outageMs + everyMs / 2 ? last.atMs : atMs
    const outage = { atMs: sinceMs, outageMs: atMs + everyMs - sinceMs }
    outages.set(probe, outage)
    if (outage.outageMs > (longest.outageMs ?? 0)) longest = outage
  }
  return longest
}

function describeSymptom(observations: Observations, { probe, service, atMs, why }: FailedServiceCall): Cause {
  // The Service was read at the end, and it responded before the first step.
  if (
    service?.spec.selector !== undefined &&
    observations.incidents.some(({ kind }) => kind === 'change') &&
    backendsAt(observations, service, 0).length === 0
  ) {
    const text = `The selector of ${serviceName(service)} changed with the version, so it dropped the old pods before new ones were ready. kabuki guesses from the label's name that a release changes it.`
    return avoidable('selector-changes', serviceName(service), text)
  }
  if (service !== undefined && (why === noEndpointMessage || backendsAt(observations, service, atMs).length === 0))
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
