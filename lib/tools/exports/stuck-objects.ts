// Annotates the nodes and claims that kept pods Pending, because their simulated counterparts would recover at once.

import { stuckClaimAnnotation, stuckPressureAnnotation } from '../../kubernetes/names/index.js'
import { isConditionTrue, parseTime } from '../../kubernetes/object/index.js'
import { volumeAnnotations } from '../../kubernetes/volumes/index.js'
import type { ObjectSet } from './object-set.js'
import { annotate } from './pod-specs.js'

const pressures = ['MemoryPressure', 'DiskPressure', 'PIDPressure']
/** A claim that is younger than this was probably being provisioned. */
const provisioningMsMax = 120_000

export function keepStuckObjects(objects: ObjectSet, takenAtMs: number): void {
  for (const node of objects.list('Node')) {
    const reported = pressures.filter(type => isConditionTrue(node.status?.conditions, type))
    if (reported.length > 0) annotate(node, stuckPressureAnnotation, reported.join())
  }
  for (const claim of objects.list('PersistentVolumeClaim')) {
    const { annotations = {}, creationTimestamp = '' } = claim.metadata
    const isRequested = volumeAnnotations.provisioner in annotations || volumeAnnotations.oldProvisioner in annotations
    const ageMs = takenAtMs - (parseTime(creationTimestamp) ?? takenAtMs)
    if (!claim.spec.volumeName && isRequested && ageMs > provisioningMsMax)
      annotate(claim, stuckClaimAnnotation, 'true')
  }
}
