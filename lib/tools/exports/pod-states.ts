// Annotates exported pods so that their simulated containers go on as the real ones did: they keep crashing, waiting or
// failing their readiness probes. If all pods of a workload do so alike, their replacements do too.

import type { ContainerStatus, Pod } from '../../kubernetes/kinds/index.js'
import {
  crashLoopReason,
  failingProbesAnnotation,
  runSecondsAnnotation,
  stuckContainersAnnotation
} from '../../kubernetes/names/index.js'
import { findCondition } from '../../kubernetes/object/index.js'
import { getOwn } from '../../runtime/std/index.js'
import type { ObjectSet } from './object-set.js'
import { annotate, isActive, podOwnersOf } from './pod-specs.js'

export function keepPodStates(objects: ObjectSet): void {
  for (const pod of objects.list('Pod').filter(isActive)) {
    if (pod.status?.phase === 'Running') completeStatuses(pod)
    annotateState(pod)
  }
  for (const [owner, pods] of podOwnersOf(objects)) {
    // The export does not show how long a Job has left.
    if (owner.kind === 'Job' && pods.length > 0)
      for (const template of [owner.spec.template, ...pods]) annotate(template, runSecondsAnnotation, 'never')
    for (const key of [stuckContainersAnnotation, failingProbesAnnotation]) {
      const [value, ...others] = new Set(
        pods.filter(pod => pod.spec.nodeName).map(pod => getOwn(pod.metadata.annotations, key))
      )
      if (value !== undefined && others.length === 0) annotate(owner.spec.template, key, value)
    }
  }
}

/** Old kubelets, and programs that play nodes, leave out some of a status. */
function completeStatuses({ metadata: { generation }, spec, status = {} }: Pod): void {
  if (generation !== undefined)
    for (const each of [status, ...(status.conditions ?? [])]) each.observedGeneration ??= generation
  const ready = findCondition(status.conditions, 'Ready')?.status !== 'False'
  status.containerStatuses ??= spec.containers.map(({ name, image = '' }) => ({
    name,
    image,
    imageID: '',
    ready,
    restartCount: 0,
    state: { running: {} }
  }))
  for (const each of [...(status.initContainerStatuses ?? []), ...status.containerStatuses])
    if (each.state?.running !== undefined) each.started = true
}

function annotateState(pod: Pod): void {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {}
  const statuses = [...initContainerStatuses, ...containerStatuses]
  const stuck = statuses.flatMap(status => {
    const reason = stuckReasonOf(pod, status)
    return reason === undefined ? [] : `${status.name}=${reason}`
  })
  // A pod whose containers all wait for their turn has no sandbox yet.
  const isWithoutSandbox = stuck.length === 0 && statuses.length > 0 && statuses.every(({ state }) => state?.waiting)
  if (isWithoutSandbox) stuck.push(`${statuses[0]?.name}=PodInitializing`)
  if (stuck.length > 0) annotate(pod, stuckContainersAnnotation, stuck.join())
  const isServer = (status: ContainerStatus): boolean =>
    containerStatuses.includes(status) || pod.status?.phase === 'Running'
  const unready = statuses.filter(status => status.state?.running !== undefined && !status.ready && isServer(status))
  if (unready.length > 0) annotate(pod, failingProbesAnnotation, unready.map(({ name }) => `${name}/readiness`).join())
}

function stuckReasonOf({ spec }: Pod, { state }: ContainerStatus): string | undefined {
  const { waiting, terminated } = state ?? {}
  if (terminated !== undefined)
    return terminated.exitCode !== 0 && spec.restartPolicy !== 'Never' ? crashLoopReason : undefined
  return waiting?.reason === 'PodInitializing' ? undefined : waiting?.reason?.replace(/\W/g, '') || undefined
}
