// Keeps an export's autoscalers from removing the pods that the real load needs. The copy lacks that load: a pod may
// start with its real usage, but nothing passes it on to the other pods or to a replacement.

import type { ReplicaSet } from '../../kubernetes/kinds/index.js'
import type { ObjectSet } from './object-set.js'

export function holdAutoscalers(objects: ObjectSet): void {
  for (const { metadata, spec } of objects.list('HorizontalPodAutoscaler')) {
    const target = objects.get(spec.scaleTargetRef.kind, metadata.namespace, spec.scaleTargetRef.name)
    const { replicas = 0 } = (target as Partial<ReplicaSet> | undefined)?.spec ?? {}
    spec.minReplicas = Math.max(spec.minReplicas ?? 1, Math.min(replicas, spec.maxReplicas))
  }
}
