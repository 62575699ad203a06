// Keeps an export's autoscalers from removing the pods that the real load needed, unless the copy has that load too.

import type { HorizontalPodAutoscaler, Pod, ReplicaSet } from '../../kubernetes/kinds/index.js'
import { controllerOf } from '../../kubernetes/object/index.js'
import type { ObjectSet } from './object-set.js'
import { podOwnersOf } from './pod-specs.js'

/** `measured` are the pods whose usage is known. */
export function holdAutoscalers(objects: ObjectSet, measured: ReadonlySet<Pod>): void {
  const podsByWorkload = podsByWorkloadUid(objects)
  for (const autoscaler of objects.list('HorizontalPodAutoscaler')) {
    const { metadata, spec } = autoscaler
    const target = objects.get(spec.scaleTargetRef.kind, metadata.namespace, spec.scaleTargetRef.name)
    const pods = podsByWorkload.get(target?.metadata.uid) ?? []
    if (scalesOnUsage(autoscaler) && pods.length > 0 && pods.every(pod => measured.has(pod))) continue
    const { replicas = 0 } = (target as Partial<ReplicaSet> | undefined)?.spec ?? {}
    spec.minReplicas = Math.max(spec.minReplicas ?? 1, Math.min(replicas, spec.maxReplicas))
  }
}

/** An autoscaler without metrics scales on CPU. */
const scalesOnUsage = ({ spec: { metrics = [] } }: HorizontalPodAutoscaler): boolean =>
  metrics.every(({ resource, containerResource }) => /^(cpu|memory)$/.test((resource ?? containerResource)?.name ?? ''))

/** A Deployment has the pods of all its ReplicaSets. */
function podsByWorkloadUid(objects: ObjectSet): Map<string | undefined, Pod[]> {
  const podsByUid = new Map<string | undefined, Pod[]>()
  for (const [owner, pods] of podOwnersOf(objects))
    for (const uid of [owner.metadata.uid, controllerOf(owner)?.uid])
      if (uid !== undefined) podsByUid.getOrInsert(uid, []).push(...pods)
  return podsByUid
}
