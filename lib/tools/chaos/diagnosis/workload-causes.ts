// Finds the workloads that never finished a rollout, never recovered, or lost the replicas of their autoscaler. These
// need no Service.

import type { TracedObject } from '../../../runtime/trace/index.js'
import { avoidable, type Cause, type Obstacle } from './cause.js'
import {
  type FinalState,
  type Observations,
  objectName,
  phaseOf,
  scaleTargetName,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'
import { type Blockage, findBlockage } from './obstacles.js'

const reasons: Partial<Record<Obstacle, string>> = {
  webhook: 'a webhook that must admit its pods did not respond',
  quota: 'the ResourceQuota has no room for another pod',
  disk: 'the new pod needs a ReadWriteOnce disk that the old pod still holds',
  spread: 'its topologySpreadConstraints allow the new pod on no node',
  scheduling: 'no node of this cluster can take the new pod',
  'start-order': 'with podManagementPolicy OrderedReady, the later pods wait for one that is not ready without them',
  toleration: 'its tolerations keep its pod on the lost node',
  'lost-node': 'a StatefulSet replaces the pod of a lost node only after someone deletes that Node'
}

export function findStalls({ end, incidents }: Observations): Cause[] {
  if (end === undefined || (!end.hasStalled && end.lostNodes.length === 0)) return []
  const isRollout = incidents.at(-1)?.kind === 'change'
  return end.workloads.flatMap(object => {
    const general = findBlockage(object, end.pods, end.events)
    const blockage = general && (end.lostNodes.length > 0 ? afterNodeLoss(object, general, end) : general)
    if (blockage === undefined) return []
    const [workload, more] = [objectName(object), { ...blockage, atMs: end.atMs }]
    const configuration = end.webhookConfigurations.find(({ webhooks = [] }) =>
      webhooks.some(({ name }: { name: string }) => blockage.detail.includes(`failed calling webhook "${name}"`))
    )
    if (configuration !== undefined) {
      const text = `${objectName(configuration)} rejects new pods while its webhook has no ready pod, so they never returned.`
      return avoidable('webhook-blocks-pods', objectName(configuration), text, { ...more, workload })
    }
    const reason = reasons[blockage.obstacle] ?? 'a pod did not become ready'
    return isRollout
      ? avoidable('rollout-stuck', workload, `The rollout of ${workload} never finished, because ${reason}.`, more)
      : avoidable('never-recovers', workload, `${workload} never recovered, because ${reason}.`, more)
  })
}

/** A workload that keeps a ready pod may wait for a new node, unless it never gives up the lost one. */
function afterNodeLoss(
  workload: TracedObject,
  general: Blockage,
  { pods, lostNodes }: FinalState
): Blockage | undefined {
  const own = pods.filter(pod => workloadName(pod) === objectName(workload))
  const lost = own.find(({ spec }) => lostNodes.includes(spec.nodeName ?? ''))
  if (workload.kind === 'DaemonSet' || lost === undefined) return undefined
  const [isStateful, detail] = [
    workload.kind === 'StatefulSet',
    `${lost.metadata.name} stayed on ${lost.spec.nodeName}`
  ]
  if (!isStateful && own.every(pod => phaseOf(pod) !== 'terminating')) return { obstacle: 'toleration', detail }
  if (own.some(pod => phaseOf(pod) === 'ready')) return undefined
  return isStateful ? { obstacle: 'lost-node', detail } : general
}

/**
 * A single pod that stays away with its lost node is one more outage of `one-replica`, and has the same remedy. That
 * cause then gives the reason in its detail.
 */
export function foldIntoOneReplica(causes: readonly Cause[], stalls: readonly Cause[], { end }: Observations): Cause[] {
  const singles = new Set(causes.filter(({ id }) => id === 'one-replica').map(({ subject }) => subject))
  const isRepetition = ({ id, subject, obstacle }: Cause): boolean =>
    id === 'never-recovers' && singles.has(subject) && (obstacle === 'lost-node' || obstacle === 'disk')
  const repetitions = end?.lostNodes.length ? stalls.filter(isRepetition) : []
  const withReason = (cause: Cause): Cause => {
    const stall = repetitions.find(({ subject }) => cause.id === 'one-replica' && subject === cause.subject)
    return stall === undefined ? cause : { ...cause, detail: stall.text }
  }
  return [...causes.map(withReason), ...stalls.filter(stall => !repetitions.includes(stall))]
}

export function findReplicaResets({ incidents, pods, end }: Observations): Cause[] {
  return incidents.flatMap(({ replicas, atMs }) =>
    (end?.autoscalers ?? []).map(scaleTargetName).flatMap(workload => {
      const written = replicas?.get(workload)
      if (written === undefined) return []
      const before = pods.filter(
        history => workloadName(history.pod) === workload && stateAt(history, atMs)?.phase === 'ready'
      )
      const stopped = before.filter(history => timesOfEntering(history, 'terminating').length > 0)
      if (written >= before.length || stopped.length === 0) return []
      const text = `Applying the manifests again stopped pods of ${workload} that its autoscaler had added, because they set \`replicas\`.`
      return avoidable('replicas-reset', workload, text, {
        atMs,
        detail: `${stopped.length} of ${before.length} pods were stopped`
      })
    })
  )
}
