// Finds the mistakes that show in the pods themselves. They count even if no call happened to fail, because a stand-in
// restarts faster than any real server.

import type { Event, Pod, Service } from '../../kubernetes/kinds/index.js'
import { controllerOf, matchesLabels, selectorOf } from '../../kubernetes/object/index.js'
import { avoidable, type Cause, cost } from './cause.js'
import {
  backendsAt,
  type Incident,
  isHit,
  nextIncidentMs,
  type Observations,
  type PodHistory,
  qualifiedName,
  serviceName,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'

const quotedLengthMax = 200

/** Explains why the incident took all ready pods of the Service at once. Returns undefined if it did not. */
export function explainTotalLoss(observations: Observations, incident: Incident, service: Service): Cause | undefined {
  const backends = backendsAt(observations, service, incident.atMs)
  const [first] = backends
  if (first === undefined || !isTotalLoss(observations, incident, service, backends)) return undefined
  const [workload, name] = [workloadName(first.pod), serviceName(service)]
  const isReadySibling = (other: PodHistory): boolean =>
    other !== first && workloadName(other.pod) === workload && stateAt(other, incident.atMs)?.phase === 'ready'
  if (backends.length === 1 && observations.pods.some(isReadySibling)) return cost('single-pod-service')
  const isRollout = incident.kind === 'change'
  // A Deployment can roll out even one replica without a gap.
  if (isRollout && (backends.length > 1 || workload.startsWith('deployment/')))
    return avoidable(
      'rollout-stops-all',
      workload,
      `The rollout of ${workload} stopped all old pods before a new one was ready. Use the RollingUpdate strategy, with a maxUnavailable below the number of replicas.`
    )
  if (backends.length === 1)
    return avoidable(
      'one-replica',
      workload,
      `${name} has only one replica of ${workload} behind it. Run at least two, on different nodes.`
    )
  if (incident.kind === 'pod' || backends.some(({ pod }) => pod.spec.nodeName !== first.pod.spec.nodeName)) return undefined
  if (new Set(backendsAt(observations, service, 0).map(({ pod }) => pod.spec.nodeName)).size > 1)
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
  return avoidable('one-node', workload, `All replicas of ${workload} ran on one node. ${advice} them with topologySpreadConstraints.`)
}

function isTotalLoss(observations: Observations, incident: Incident, service: Service, backends: readonly PodHistory[]): boolean {
  if (['cluster', 'split', 'dns'].includes(incident.kind)) return false
  if (incident.kind !== 'change' && !backends.every(backend => isHit(incident, backend))) return false
  if (incident.kind === 'pod' || incident.kind === 'node') return true
  // A budget or a rolling update can keep the last old pod until a new one is ready.
  const lastStopMs = Math.max(...backends.map(backend => timesOfEntering(backend, 'terminating')[0] ?? Number.POSITIVE_INFINITY))
  return lastStopMs < nextIncidentMs(observations, incident) && backendsAt(observations, service, lastStopMs).length === 0
}

/** Finds the containers that their kubelet restarted because a probe failed. */
export function findProbeRestarts(pods: readonly Pod[], events: readonly Event[]): Cause[] {
  return events.flatMap(({ reason, message = '', involvedObject: { uid } }) => {
    const [, container, kind] = /^Container (\S+) failed (liveness|startup) probe/.exec(message) ?? []
    const pod = reason === 'Killing' && kind !== undefined ? pods.find(({ metadata }) => metadata.uid === uid) : undefined
    if (pod === undefined) return []
    const failure = events.find(
      event => event.involvedObject.uid === uid && event.message?.toLowerCase().startsWith(`${kind} probe failed:`)
    )
    const output = (failure?.message ?? '').replace(/^.*?:/, '').replace(/\s+/g, ' ').trim().slice(0, quotedLengthMax)
    const workload = workloadName(pod)
    const observed = `The ${kind} probe of ${workload} restarted the running container ${container}${output && ` (${output})`}.`
    return kind === 'liveness'
      ? avoidable('liveness-probe', workload, `${observed} Let it check only that process, and add a startup probe if the start is slow.`)
      : avoidable('startup-probe', workload, `${observed} Check its target, or raise its failureThreshold.`)
  })
}

/** Finds the budgets that kept a pod on its node until the drain gave up, and the pods that nothing replaced. */
export function findDrainMistakes({ pods, budgets }: Observations, drain: Incident): Cause[] {
  const drained = pods.filter(history => isHit(drain, history) && stateAt(history, drain.atMs)?.phase === 'ready')
  return drained.flatMap(history => {
    const { pod } = history
    const [workload, controller] = [workloadName(pod), controllerOf(pod)?.kind]
    if (timesOfEntering(history, 'terminating').length > 0)
      return controller === undefined
        ? avoidable('no-controller', workload, `${workload} has no controller, so nothing replaced it after the drain. Use a Deployment.`)
        : []
    const names = budgets
      .filter(({ metadata, spec }) => metadata.namespace === pod.metadata.namespace && spec.selector !== undefined)
      .filter(({ spec }) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels ?? {}))
      .map(({ metadata }) => qualifiedName('PodDisruptionBudget', metadata.name, metadata.namespace))
    if (names[0] === undefined || controller === 'DaemonSet') return []
    const wasEvicted = (other: PodHistory): boolean =>
      workloadName(other.pod) === workload && timesOfEntering(other, 'terminating').length > 0
    const reason = drained.some(wasEvicted)
      ? `an evicted pod of ${workload} got no ready replacement. Let its pods run on other nodes`
      : `it lets no pod of ${workload} be evicted. Set maxUnavailable: 1, or add replicas`
    const text =
      names.length === 1
        ? `${names[0]} blocks the drain, because ${reason}.`
        : `${names.join(' and ')} block the drain, because a pod with several budgets cannot be evicted. Keep one for ${workload}.`
    return avoidable('budget-blocks-drain', names[0], text)
  })
}
