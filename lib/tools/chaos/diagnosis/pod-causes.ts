// Finds the mistakes that show in the pods themselves. They count even if no call happened to fail, because a stand-in
// restarts faster than any real server.

import type { Event, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { controllerOf } from '../../../kubernetes/object/index.js'
import { avoidable, type Cause, cost } from './cause.js'
import {
  backendsAt,
  type Incident,
  isHit,
  nextIncidentMs,
  type Observations,
  type Overload,
  objectName,
  type PodHistory,
  serviceName,
  stateAt,
  timesOfEntering,
  wasPaused,
  workloadName
} from './observations.js'
import { findOverloadBeforeRestart } from './overload-causes.js'
import { secondCopyRisk } from './second-copy.js'

const quotedLengthMax = 200

/** Explains why the incident took all ready pods of the Service at once. Returns undefined if it did not. */
export function explainTotalLoss(observations: Observations, incident: Incident, service: Service): Cause | undefined {
  const backends = backendsAt(observations, service, incident.atMs)
  const [first] = backends
  if (first === undefined || !isTotalLoss(observations, incident, service, backends)) return undefined
  const [workload, name] = [workloadName(first.pod), serviceName(service)]
  const isReadySibling = (other: PodHistory): boolean =>
    other !== first &&
    workloadName(other.pod) === workload &&
    [0, incident.atMs].some(
      atMs => stateAt(other, atMs)?.phase === 'ready' && !backendsAt(observations, service, atMs).includes(other)
    )
  if (backends.length === 1 && observations.pods.some(isReadySibling)) return cost('single-pod-service')
  const initial = backendsAt(observations, service, 0)
  const owner = observations.end?.workloads.find(object => objectName(object) === workload)
  const risk = secondCopyRisk(first.pod.spec, owner ?? { kind: controllerOf(first.pod)?.kind ?? 'Pod' })
  const isSingle = backends.length === 1 && initial.length <= 1
  // A Deployment can roll out even one replica without a gap, unless two pods would then share its volume.
  const canOverlap =
    workload.startsWith('deployment/') && !first.pod.spec.volumes?.some(volume => volume.persistentVolumeClaim)
  if (incident.kind === 'change' && (!isSingle || canOverlap)) {
    const advice =
      (risk && (isSingle ? risk : 'It may hold data, so two versions may not be able to run at once.')) ??
      'If two versions can run at once, use the RollingUpdate strategy with a maxUnavailable below the number of replicas.'
    return avoidable(
      'rollout-stops-all',
      workload,
      `The rollout of ${workload} stopped all old pods before a new one was ready. ${advice}`
    )
  }
  if (!isSingle) return incident.kind === 'pod' ? undefined : explainPlacement(incident, backends, initial)
  const advice = risk ?? 'If the program tolerates two copies, run two on different nodes.'
  return avoidable('one-replica', workload, `${name} has only one replica of ${workload} behind it. ${advice}`)
}

/** `backends` are the pods that the incident hit, and `initial` those that were ready before the first step. */
function explainPlacement({ kind }: Incident, backends: readonly PodHistory[], initial: readonly PodHistory[]): Cause {
  const first = backends[0] as PodHistory
  const workload = workloadName(first.pod)
  const isSpread = (pods: readonly PodHistory[]): boolean => new Set(pods.map(({ pod }) => pod.spec.nodeName)).size > 1
  if (kind === 'drain' && backends.length < initial.length)
    return avoidable(
      'no-budget',
      workload,
      `A drain evicted the last ready pod of ${workload} while the others were starting. No PodDisruptionBudget made it wait.`
    )
  if (isSpread(initial) && !isSpread(backends))
    return avoidable(
      'one-node',
      workload,
      `An earlier step moved all replicas of ${workload} to one node. Add a PodDisruptionBudget, so that a drain takes one at a time.`
    )
  const { nodeSelector, affinity, volumes } = first.pod.spec
  const suspects = [
    ...(nodeSelector === undefined ? [] : ['nodeSelector']),
    ...((affinity?.nodeAffinity ?? affinity?.podAffinity) === undefined ? [] : ['affinity']),
    ...(volumes?.some(volume => volume.persistentVolumeClaim !== undefined) === true ? ['volume claims'] : [])
  ]
  const advice = suspects.length === 0 ? 'Spread' : `Check their ${suspects.join(' and ')}, and spread`
  const [id, place] = isSpread(backends)
    ? (['one-zone', 'in one zone'] as const)
    : (['one-node', 'on one node'] as const)
  return avoidable(
    id,
    workload,
    `All replicas of ${workload} ran ${place}. ${advice} them with topologySpreadConstraints.`,
    {
      obstacle: 'scheduling'
    }
  )
}

function isTotalLoss(
  observations: Observations,
  incident: Incident,
  service: Service,
  backends: readonly PodHistory[]
): boolean {
  if (['cluster', 'split', 'dns', 'api', 'replace'].includes(incident.kind)) return false
  if (incident.kind !== 'change' && !backends.every(backend => isHit(incident, backend))) return false
  if (incident.kind === 'pod' || incident.kind === 'node') return true
  // A budget or a rolling update can keep the last old pod until a new one is ready.
  const lastStopMs = Math.max(
    ...backends.map(backend => timesOfEntering(backend, 'terminating')[0] ?? Number.POSITIVE_INFINITY)
  )
  const endMs = incident.kind === 'drain' ? incident.untilMs + 1_000 : nextIncidentMs(observations, incident)
  return lastStopMs < endMs && backendsAt(observations, service, lastStopMs).length === 0
}

/** Explains the restarts by probes during a run, except those of pods that a fault had frozen. */
export function explainProbeRestarts(observations: Observations, histories: readonly PodHistory[]): Cause[] {
  const running = histories.filter(history => !wasPaused(observations, history))
  const overloads = new Map(running.map(history => [history.pod, findOverloadBeforeRestart(observations, history)]))
  return findProbeRestarts([...overloads.keys()], observations.events, overloads)
}

/** Finds the containers that their kubelet restarted because a probe failed. */
export function findProbeRestarts(
  pods: readonly Pod[],
  events: readonly Event[],
  overloads?: ReadonlyMap<Pod, Overload | undefined>
): Cause[] {
  return events.flatMap(({ reason, message = '', involvedObject: { uid } }) => {
    const [, container, kind] = /^Container (\S+) failed (liveness|startup) probe/.exec(message) ?? []
    const pod =
      reason === 'Killing' && kind !== undefined ? pods.find(({ metadata }) => metadata.uid === uid) : undefined
    if (pod === undefined) return []
    const failure = events.find(
      event => event.involvedObject.uid === uid && event.message?.toLowerCase().startsWith(`${kind} probe failed:`)
    )
    const output = (failure?.message ?? '').replace(/^.*?:/, '').replace(/\s+/g, ' ').trim().slice(0, quotedLengthMax)
    const workload = workloadName(pod)
    const overload = /timeout|deadline/i.test(output) ? overloads?.get(pod) : undefined
    if (kind === 'liveness' && overload !== undefined)
      return avoidable(
        'liveness-probe',
        workload,
        `The liveness probe of ${workload} timed out and restarted the container ${container}, because ${overload.reason}. Add replicas, or raise the probe's timeoutSeconds and failureThreshold.`
      )
    const observed = `The ${kind} probe of ${workload} restarted the running container ${container}${output && ` (${output})`}.`
    return kind === 'liveness'
      ? avoidable(
          'liveness-probe',
          workload,
          `${observed} Let it check only that process, and add a startup probe if the start is slow.`
        )
      : avoidable('startup-probe', workload, `${observed} Check its target, or raise its failureThreshold.`)
  })
}
