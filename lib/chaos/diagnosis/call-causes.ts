// Explains one failed call by the state of the cluster at its time. The first rule that applies decides.
//
// A rule that excuses a call covers only the period that it explains, which ends when the pods' status has caught up.

import type { Service } from '../../kubernetes/kinds/index.js'
import { avoidable, type Cause, cost } from './cause.js'
import {
  backendsAt,
  type FailedServiceCall,
  type Incident,
  isHit,
  isSelectedBy,
  nextIncidentMs,
  type Observations,
  type PodHistory,
  settledMs,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'
import { explainTotalLoss, findProbeRestarts } from './pod-causes.js'

/** The longest time that a change of a pod may take to reach the Service rules. kube-proxy alone can take a second. */
const propagationMs = 1_500
/** The usual time. After it, another explanation for a failed call is more likely. */
const quickPropagationMs = 300
const nodeReturnMs = 5_000
/** A server may need this long before it listens. */
const startupMs = 120_000

/** A period in which failed calls have one cause. If it names a Service or a client's node, it covers only those calls. */
interface Period {
  readonly atMs: number
  readonly untilMs: number
  readonly cause: Cause
  readonly service?: Service
  readonly node?: string
}

export function createCallExplainer(observations: Observations): (call: FailedServiceCall) => Cause | undefined {
  const { incidents, services } = observations
  const costs = incidents.flatMap(incident => incidentCostPeriods(observations, incident))
  // A DNS outage excuses failed lookups, but not a container that exits because of them.
  const isOfDns = ({ cause }: Period): boolean => cause.id === 'dns-outage'
  const dnsOutages = costs.filter(isOfDns)
  const early = [
    ...incidents.flatMap(incident => totalLossPeriods(observations, incident)),
    ...services.flatMap(service => probeRestartPeriods(observations, service)),
    ...costs.filter(period => !isOfDns(period)),
    ...stopPeriods(observations.pods, quickPropagationMs)
  ]
  const late = services.flatMap(service =>
    stopPeriods(podsOf(observations, service), propagationMs).map(period => ({ ...period, service }))
  )
  return call =>
    findCause(early, call) ??
    explainUnreadyAddress(observations, call) ??
    explainExit(observations, call) ??
    findCause(dnsOutages, call) ??
    explainEarlyTraffic(observations, call, false) ??
    findCause(late, call) ??
    explainEarlyTraffic(observations, call, true)
}

const findCause = (periods: readonly Period[], call: FailedServiceCall): Cause | undefined =>
  periods.find(
    ({ atMs, untilMs, service = call.service, node = call.node }) =>
      call.untilMs >= atMs && call.atMs <= untilMs && service === call.service && node === call.node
  )?.cause

function totalLossPeriods(observations: Observations, incident: Incident): Period[] {
  return observations.services.flatMap(service => {
    const cause = explainTotalLoss(observations, incident, service)
    if (cause === undefined) return []
    const untilMs = settledMs(observations, incident) + propagationMs
    const isBack = backendsAt(observations, service, untilMs).length > 0
    return { atMs: incident.atMs, untilMs: isBack || !cause.isAvoidable ? untilMs : nextIncidentMs(observations, incident), cause, service }
  })
}

const podsOf = ({ pods }: Observations, service: Service): PodHistory[] =>
  pods.filter(({ pod: { metadata } }) => isSelectedBy(service, metadata.namespace, metadata.labels))

/** Returns the periods from a container's exit until its pod is ready again, except those that an incident caused directly. */
function restartPeriods({ incidents }: Observations, history: PodHistory): Omit<Period, 'cause'>[] {
  const { states } = history
  return states.flatMap(({ atMs, restarts }, index) => {
    if (restarts <= (states[index - 1]?.restarts ?? restarts)) return []
    const downMs = states[states.findLastIndex((state, earlier) => earlier < index && state.phase === 'ready') + 1]?.atMs ?? atMs
    const isInjected = incidents.some(
      incident =>
        incident.kind !== 'drain' && isHit(incident, history) && incident.atMs <= atMs && downMs <= incident.untilMs + nodeReturnMs
    )
    const readyMs = states.slice(index).find(({ phase }) => phase !== 'unready')?.atMs ?? Number.POSITIVE_INFINITY
    return isInjected ? [] : { atMs: downMs - propagationMs, untilMs: readyMs + propagationMs }
  })
}

const probeRestartPeriods = (observations: Observations, service: Service): Period[] =>
  podsOf(observations, service).flatMap(history => {
    const [cause] = findProbeRestarts([history.pod], observations.events)
    return cause === undefined ? [] : restartPeriods(observations, history).map(period => ({ ...period, cause, service }))
  })

const clusterWideCosts = { cluster: 'cluster-restart', split: 'network-split', dns: 'dns-outage' } as const

/** These periods cover all Services, because each may depend on the pods that were hit. */
function incidentCostPeriods(observations: Observations, incident: Incident): Period[] {
  const { kind, atMs, untilMs, targets } = incident
  if (kind === 'drain' || kind === 'change') return []
  const settled = settledMs(observations, incident)
  if (kind !== 'pod' && kind !== 'node') return [{ atMs, untilMs: settled + propagationMs, cause: cost(clusterWideCosts[kind]) }]
  const noticedMs = observations.pods
    .filter(history => isHit(incident, history) && stateAt(history, atMs)?.phase === 'ready')
    .map(({ states }) => Math.min(settled, states.find(state => state.atMs > atMs && state.phase !== 'ready')?.atMs ?? settled))
  const cause = cost(kind === 'pod' ? 'endpoint-update' : 'node-detection')
  return [
    ...(kind === 'pod' ? [] : targets.map(node => ({ atMs, untilMs: untilMs + nodeReturnMs, cause: cost('client-node'), node }))),
    { atMs, untilMs: Math.max(atMs, ...noticedMs) + propagationMs, cause }
  ]
}

/** A pod gets its signal while its endpoint is still being removed. The probe's warning suggests a preStop hook. */
const stopPeriods = (pods: readonly PodHistory[], forMs: number): Period[] =>
  pods
    .filter(({ pod }) => pod.spec.containers.some(({ lifecycle }) => lifecycle?.preStop?.sleep === undefined))
    .flatMap(history => timesOfEntering(history, 'terminating'))
    .map(atMs => ({ atMs: atMs - forMs, untilMs: atMs + forMs, cause: cost('endpoint-update') }))

function explainUnreadyAddress(observations: Observations, { service, atMs, untilMs }: FailedServiceCall): Cause | undefined {
  if (service?.spec.publishNotReadyAddresses !== true) return undefined
  const wasUnready = ({ states }: PodHistory): boolean =>
    states.some(
      ({ phase, atMs: sinceMs }, index) =>
        (phase === 'unready' || phase === 'terminating') && sinceMs <= untilMs && atMs - propagationMs <= (states[index + 1]?.atMs ?? atMs)
    )
  return podsOf(observations, service).some(wasUnready) ? cost('unready-addresses') : undefined
}

function explainExit(observations: Observations, { service, atMs }: FailedServiceCall): Cause | undefined {
  const exited = (service === undefined ? [] : podsOf(observations, service)).find(history =>
    restartPeriods(observations, history).some(period => period.atMs <= atMs && atMs <= period.untilMs)
  )
  if (exited === undefined) return undefined
  const workload = workloadName(exited.pod)
  const exit = exited.pod.status?.containerStatuses?.find(({ lastState }) => lastState?.terminated !== undefined)?.lastState?.terminated
  const detail = exit === undefined ? '' : ` (${exit.reason}, exit code ${exit.exitCode})`
  return avoidable('container-exits', workload, `A container of ${workload} exited although no fault hit it${detail}.`)
}

/** A refused connection shows that a pod was an endpoint while nothing listened on its port. */
function explainEarlyTraffic(observations: Observations, call: FailedServiceCall, hasProbe: boolean): Cause | undefined {
  if (call.service === undefined || !call.why.includes('ECONNREFUSED')) return undefined
  const started = backendsAt(observations, call.service, call.untilMs).find(
    history =>
      timesOfEntering(history, 'ready').some(atMs => atMs <= call.untilMs && call.atMs < atMs + startupMs) &&
      history.pod.spec.containers.some(({ readinessProbe, startupProbe }) => (readinessProbe ?? startupProbe) !== undefined) === hasProbe
  )
  if (started === undefined) return undefined
  const workload = workloadName(started.pod)
  const advice = hasProbe ? 'Let their readiness probe check' : 'Add a readiness probe for'
  return avoidable(
    'traffic-before-listening',
    workload,
    `Pods of ${workload} got traffic before they listened. ${advice} the Service's port.`
  )
}
