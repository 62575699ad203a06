// Attaches the volumes of an export's pods to their nodes, as they were.

import type { Pod, VolumeAttachment } from '../../../kubernetes/kinds/index.js'
import { attachmentName, claimNamesOf, requiresAttach } from '../../../kubernetes/volumes/index.js'
import type { ObjectSet } from '../object-set.js'
import { isFinished } from '../pod-specs.js'

export function addAttachments(objects: ObjectSet): void {
  for (const pod of objects.list('Pod')) {
    const { nodeName } = pod.spec
    if (nodeName === undefined || isFinished(pod) || !hasStarted(pod.status)) continue
    for (const claimName of claimNamesOf(pod)) {
      const claim = objects.get('PersistentVolumeClaim', pod.metadata.namespace, claimName)
      const volume = objects.get('PersistentVolume', undefined, claim?.spec.volumeName)
      const attacher = volume?.spec.csi?.driver
      if (volume === undefined || attacher === undefined) continue
      if (!requiresAttach(objects.get('CSIDriver', undefined, attacher))) continue
      objects.add<VolumeAttachment>({
        apiVersion: 'storage.k8s.io/v1',
        kind: 'VolumeAttachment',
        metadata: { name: attachmentName(volume, nodeName), creationTimestamp: pod.metadata.creationTimestamp ?? '' },
        spec: { attacher, nodeName, source: { persistentVolumeName: volume.metadata.name ?? '' } },
        status: { attached: true }
      })
    }
  }
}

/** A pod that has started no container may have waited for its volume. */
const hasStarted = (status: Pod['status']): boolean =>
  [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
    ({ state, restartCount }) => state?.waiting === undefined || restartCount > 0
  )
