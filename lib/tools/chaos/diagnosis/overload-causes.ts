// Explains the calls that failed because pods got more of them than they could serve.

import { avoidable, type Cause } from './cause.js'
import {
  backendsAt,
  type FailedServiceCall,
  type Observations,
  type Overload,
  type PodHistory,
  podsOf,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'

const overloadsOf = ({ overloads = [] }: Observations, { pod: { metadata } }: PodHistory): Overload[] =>
  overloads.filter(({ pod }) => pod === `${metadata.namespace}/${metadata.name}`)

const overloadCause = ({ pod }: PodHistory, { reason }: Overload, workload = workloadName(pod)): Cause =>
  avoidable(
    'overloaded-pod',
    workload,
    `A pod of ${workload} was overloaded: ${reason}. Add replicas, or raise its CPU limit or request.`
  )

/** Only the simulator knows where a call went. On threads, any pod of the Service may have got it. */
export function explainOverload(observations: Observations, call: FailedServiceCall): Cause | undefined {
  const { service, endpoint, atMs, untilMs } = call
  if (service === undefined || observations.overloads === undefined) return undefined
  const mayHaveGotIt = ({ pod }: PodHistory): boolean =>
    endpoint === undefined || (pod.status?.podIPs ?? []).some(({ ip }) => ip === endpoint)
  for (const history of podsOf(observations, service).filter(mayHaveGotIt)) {
    const overload = overloadsOf(observations, history).find(each => each.atMs <= untilMs && atMs <= each.untilMs)
    if (overload !== undefined) return overloadCause(history, overload)
  }
  return undefined
}

/**
 * Explains a call to a Service whose pods had all become unready, one of them during an overload. Such a pod gets no
 * calls, so its overload ends before its readiness probe passes again.
 */
export function explainShedding(
  observations: Observations,
  { service, atMs }: FailedServiceCall,
  propagationMs: number
): Cause | undefined {
  if (service === undefined || observations.overloads === undefined) return undefined
  const emptyMs = [atMs, atMs - propagationMs].find(ms => backendsAt(observations, service, ms).length === 0)
  if (emptyMs === undefined) return undefined
  for (const history of podsOf(observations, service)) {
    if (stateAt(history, emptyMs)?.phase !== 'unready') continue
    const lostMs = timesOfEntering(history, 'unready').findLast(ms => ms <= emptyMs) as number
    const overload = overloadsOf(observations, history).find(
      each => each.atMs <= lostMs && lostMs <= each.untilMs + propagationMs
    )
    if (overload !== undefined) return overloadCause(history, overload)
  }
  return undefined
}

/** Returns the overload after which the pod's container was restarted, if there is one. */
export function findOverloadBeforeRestart(observations: Observations, history: PodHistory): Overload | undefined {
  const { states } = history
  const isRestartedAfter = ({ untilMs }: Overload): boolean =>
    (states.at(-1)?.restarts ?? 0) > (stateAt(history, untilMs - 1)?.restarts ?? 0)
  return overloadsOf(observations, history).find(isRestartedAfter)
}
