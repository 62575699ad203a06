// Explains one failed call by the state of the cluster at its time. The first rule that applies decides.
//
// A rule that excuses a call covers only the period that it explains, which ends when the pods' status has caught up.

import type { Service } from '../../../kubernetes/kinds/index.js'
import { avoidable, type Cause, cost } from './cause.js'
import {
  backendsAt,
  type FailedServiceCall,
  hasOwnEndpoints,
  type Incident,
  isHit,
  isSelectedBy,
  type Observations,
  type PodHistory,
  podsOf,
  serviceName,
  settledMs,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'
import { explainOverload, explainShedding } from './overload-causes.js'
import { explainProbeRestarts, explainTotalLoss } from './pod-causes.js'

/** The longest time that a change of a pod may take to reach the Service rules. kube-proxy alone can take a second. */
const propagationMs = 1_800
/** A watch may show that a pod is terminating this long after it has stopped. */
const watchLagMs = 300
/** The lease of an old primary may last this long after all pods are ready again. */
const failoverMs = 60_000
const nodeReturnMs = 5_000
/** A server may need this long before it listens. */
const startupMs = 120_000

/**
 * A period in which failed calls have one cause. If it names a Service or a client's node, it covers only those calls.
 */
interface Period {
  readonly atMs: number
  readonly untilMs: number
  readonly cause: Cause
  readonly service?: Service
  readonly node?: string
}

export function createCallExplainer(
  observations: Observations,
  stalls: readonly Cause[]
): (call: FailedServiceCall) => Cause | undefined {
  const { incidents, services, isSimulated = false } = observations
  const costs = incidents.flatMap(incident => incidentCostPeriods(observations, incident))
  // A DNS outage excuses failed lookups, but not a container that exits because of them.
  const isOfDns = ({ cause }: Period): boolean => cause.id === 'dns-outage'
  const dnsOutages = costs.filter(isOfDns)
  const early = [
    ...incidents.flatMap(incident => totalLossPeriods(observations, incident)),
    ...services.flatMap(service => probeRestartPeriods(observations, service)),
    ...stalls.flatMap(cause => stallPeriods(observations, cause)),
    ...costs.filter(period => !isOfDns(period)),
    ...services.flatMap(service => failoverPeriods(observations, service))
  ]
  const stops = services.flatMap(service =>
    stopPeriods(podsOf(observations, service)).map(period => ({ ...period, service }))
  )
  // Another Service may call the pod that stopped.
  const otherStops = stops.map(({ service: _, ...period }) => period)
  const infer = (call: FailedServiceCall): Cause | undefined =>
    explainExit(observations, call) ??
    findCause(dnsOutages, call) ??
    findCause(stops, call) ??
    explainEarlyTraffic(observations, call) ??
    findCause(otherStops, call)
  return call =>
    (call.endpoint === undefined ? undefined : explainOverload(observations, call)) ??
    (call.refusal?.state === 'other port' ? explainRefusal(observations, call) : findCause(early, call)) ??
    explainOverload(observations, call) ??
    explainShedding(observations, call, propagationMs) ??
    explainUnreadyAddress(observations, call) ??
    explainLocalPolicy(observations, call) ??
    (isSimulated ? (explainExit(observations, call) ?? explainRefusal(observations, call)) : infer(call))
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
    const settled = settledMs(observations, incident)
    // In an upgrade, the next drain may evict the new pod before it is ready.
    const returns = podsOf(observations, service).flatMap(history =>
      timesOfEntering(history, 'ready').filter(atMs => atMs > settled)
    )
    const isBack = backendsAt(observations, service, settled + propagationMs).length > 0
    const untilMs = isBack || (!cause.isAvoidable && returns.length === 0) ? settled : Math.min(...returns)
    return { atMs: incident.atMs, untilMs: untilMs + propagationMs, cause, service }
  })
}

/** The application moves such a Service by writing its endpoints, or by changing the labels of its pods. */
function failoverPeriods(observations: Observations, service: Service): Period[] {
  const isRelabelled = ({ pod, states }: PodHistory): boolean =>
    states.some(({ labels }) => !isSelectedBy(service, pod.metadata.namespace, labels))
  if (!hasOwnEndpoints(service) && !podsOf(observations, service).some(isRelabelled)) return []
  return observations.incidents.map(incident => ({
    atMs: incident.atMs,
    untilMs: settledMs(observations, incident) + failoverMs,
    cause: cost('failover'),
    service
  }))
}

/** A workload that is stuck explains the calls to a Service that it left without a pod. */
function stallPeriods(observations: Observations, cause: Cause): Period[] {
  const { services, incidents } = observations
  return services
    .filter(service =>
      podsOf(observations, service).some(({ pod }) => workloadName(pod) === (cause.workload ?? cause.subject))
    )
    .filter(service => backendsAt(observations, service, cause.atMs ?? 0).length === 0)
    .map(service => ({ atMs: incidents.at(-1)?.atMs ?? 0, untilMs: Number.POSITIVE_INFINITY, cause, service }))
}

/**
 * Returns the periods from a container's exit until its pod is ready again, except those that an incident caused
 * directly.
 */
function restartPeriods({ incidents }: Observations, history: PodHistory): Omit<Period, 'cause'>[] {
  const { states } = history
  return states.flatMap(({ atMs, restarts }, index) => {
    if (restarts <= (states[index - 1]?.restarts ?? restarts)) return []
    const downMs =
      states[states.findLastIndex((state, earlier) => earlier < index && state.phase === 'ready') + 1]?.atMs ?? atMs
    const isInjected = incidents.some(
      incident =>
        incident.kind !== 'drain' &&
        isHit(incident, history) &&
        incident.atMs <= atMs &&
        downMs <= incident.untilMs + nodeReturnMs
    )
    const readyMs = states.slice(index).find(({ phase }) => phase !== 'unready')?.atMs ?? Number.POSITIVE_INFINITY
    return isInjected ? [] : { atMs: downMs - propagationMs, untilMs: readyMs + propagationMs }
  })
}

const probeRestartPeriods = (observations: Observations, service: Service): Period[] =>
  podsOf(observations, service).flatMap(history => {
    const [cause] = explainProbeRestarts(observations, [history])
    return cause === undefined
      ? []
      : restartPeriods(observations, history).map(period => ({ ...period, cause, service }))
  })

const clusterWideCosts = {
  cluster: 'cluster-restart',
  split: 'network-split',
  dns: 'dns-outage',
  api: 'api-outage',
  replace: 'all-pods-replaced'
} as const

/** These periods cover all Services, because each may depend on the pods that were hit. */
function incidentCostPeriods(observations: Observations, incident: Incident): Period[] {
  const { kind, atMs, untilMs, targets } = incident
  if (kind === 'drain' || kind === 'change') return []
  const settled = settledMs(observations, incident)
  if (kind !== 'pod' && kind !== 'node')
    return [{ atMs, untilMs: settled + propagationMs, cause: cost(clusterWideCosts[kind]) }]
  const noticedMs = observations.pods
    .filter(history => isHit(incident, history) && stateAt(history, atMs)?.phase === 'ready')
    .map(({ states }) =>
      Math.min(settled, states.find(state => state.atMs > atMs && state.phase !== 'ready')?.atMs ?? settled)
    )
  const cause = cost(kind === 'pod' ? 'endpoint-update' : 'node-detection')
  return [
    ...(kind === 'pod'
      ? []
      : targets.map(node => ({ atMs, untilMs: untilMs + nodeReturnMs, cause: cost('client-node'), node }))),
    { atMs, untilMs: Math.max(atMs, ...noticedMs) + propagationMs, cause }
  ]
}

export const trafficAfterStopping = ({ pod }: PodHistory, workload = workloadName(pod)): Cause =>
  avoidable(
    'traffic-after-stopping',
    workload,
    `Pods of ${workload} stopped while nodes still sent them calls. Let each container sleep for a few seconds in a preStop hook.`
  )

const hasProbe = ({ pod }: PodHistory): boolean =>
  pod.spec.containers.some(({ readinessProbe, startupProbe }) => (readinessProbe ?? startupProbe) !== undefined)

const trafficBeforeListening = (history: PodHistory, workload = workloadName(history.pod)): Cause =>
  avoidable(
    'traffic-before-listening',
    workload,
    `Pods of ${workload} got traffic before they listened. ${hasProbe(history) ? 'Let their readiness probe check' : 'Add a readiness probe for'} the Service's port.`
  )

/** A pod gets its signal while its endpoint is still being removed. */
const stopPeriods = (pods: readonly PodHistory[]): Period[] =>
  pods
    .filter(({ pod }) =>
      pod.spec.containers.some(({ lifecycle }) => 1_000 * (lifecycle?.preStop?.sleep?.seconds ?? 0) < propagationMs)
    )
    .flatMap(history =>
      timesOfEntering(history, 'terminating').map(atMs => ({
        atMs: atMs - watchLagMs,
        untilMs: atMs + propagationMs,
        cause: trafficAfterStopping(history)
      }))
    )

function explainRefusal({ pods }: Observations, { refusal, atMs, service }: FailedServiceCall): Cause | undefined {
  const history = refusal && pods.find(({ pod }) => pod.metadata.uid === refusal.uid)
  if (history === undefined) return undefined
  if (refusal?.state === 'other port' && service !== undefined) {
    const text = `${serviceName(service)} also selects the pods of ${workloadName(history.pod)}, which do not declare its target port.`
    return avoidable('selects-other-pods', serviceName(service), text)
  }
  if (refusal?.state === 'starting') return trafficBeforeListening(history)
  return ['terminating', 'gone'].includes(stateAt(history, atMs)?.phase ?? '')
    ? trafficAfterStopping(history)
    : undefined
}

function explainLocalPolicy(observations: Observations, { service, atMs, node }: FailedServiceCall): Cause | undefined {
  if (service?.spec.internalTrafficPolicy !== 'Local') return undefined
  const isLocal = ({ pod }: PodHistory): boolean => pod.spec.nodeName === node
  if ([atMs - propagationMs, atMs].every(ms => backendsAt(observations, service, ms).some(isLocal))) return undefined
  const name = serviceName(service)
  return avoidable(
    'no-local-pod',
    name,
    `${name} has internalTrafficPolicy Local, so it failed on a node whose own pod was not ready.`
  )
}

function explainUnreadyAddress(
  observations: Observations,
  { service, atMs, untilMs }: FailedServiceCall
): Cause | undefined {
  if (service?.spec.publishNotReadyAddresses !== true) return undefined
  const wasUnready = ({ states }: PodHistory): boolean =>
    states.some(
      ({ phase, atMs: sinceMs }, index) =>
        (phase === 'unready' || phase === 'terminating') &&
        sinceMs <= untilMs &&
        atMs - propagationMs <= (states[index + 1]?.atMs ?? atMs)
    )
  if (!podsOf(observations, service).some(wasUnready)) return undefined
  // Peers find each other through a headless Service, or through one for each pod.
  if ((service.spec.clusterIP ?? 'None') === 'None' || backendsAt(observations, service, 0).length < 2)
    return cost('unready-addresses')
  const name = serviceName(service)
  return avoidable(
    'unready-endpoints',
    name,
    `${name} sent calls to pods that were not ready, because it has publishNotReadyAddresses. Give clients a Service without it.`
  )
}

function explainExit(observations: Observations, { service, atMs }: FailedServiceCall): Cause | undefined {
  const exited = (service === undefined ? [] : podsOf(observations, service)).find(history =>
    restartPeriods(observations, history).some(period => period.atMs <= atMs && atMs <= period.untilMs)
  )
  if (exited === undefined) return undefined
  const workload = workloadName(exited.pod)
  const exit = exited.pod.status?.containerStatuses?.find(({ lastState }) => lastState?.terminated !== undefined)
    ?.lastState?.terminated
  const detail = exit === undefined ? '' : ` (${exit.reason}, exit code ${exit.exitCode})`
  return avoidable('container-exits', workload, `A container of ${workload} exited although no fault hit it${detail}.`)
}

/** A pod whose probe has connected to a port of the Service was listening when it became ready. */
const probesPortOf = ({ spec: { ports = [] } }: Service, { pod }: PodHistory): boolean =>
  pod.spec.containers.some(container => {
    const numberOf = (port: unknown): unknown =>
      container.ports?.find(({ name }) => name === port)?.containerPort ?? port
    const sockets = [container.readinessProbe, container.startupProbe].flatMap(
      probe => probe?.httpGet ?? probe?.tcpSocket ?? probe?.grpc ?? []
    )
    return sockets.some(socket =>
      ports.some(({ port, targetPort = port }) => numberOf(targetPort) === numberOf(socket.port))
    )
  })

/** A refused connection shows that a pod was an endpoint while nothing listened on its port. */
function explainEarlyTraffic(
  observations: Observations,
  { service, why, atMs, untilMs }: FailedServiceCall
): Cause | undefined {
  if (service === undefined || !why.includes('ECONNREFUSED')) return undefined
  const started = backendsAt(observations, service, untilMs).find(
    history =>
      timesOfEntering(history, 'ready').some(readyMs => readyMs <= untilMs && atMs < readyMs + startupMs) &&
      !probesPortOf(service, history)
  )
  return started && trafficBeforeListening(started)
}
