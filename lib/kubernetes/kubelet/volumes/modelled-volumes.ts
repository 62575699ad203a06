// Decides whether the volumes of a pod could be mounted, for a runtime that only models its programs and has no files.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod, Volume } from '../../kinds/index.js'
import { attachmentName, claimNamesOf, requiresAttach } from '../../volumes/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'

const pollMs = 2_000

/** Keeps the volumes that are built from objects which may be missing. The one with the API token always mounts. */
export function withOnlyObjectVolumes(pod: Pod): Pod {
  const isOfObjects = ({ name, configMap, secret, projected }: Volume): boolean =>
    (configMap ?? secret ?? projected) !== undefined && !name.startsWith('kube-api-access-')
  return { ...pod, spec: { ...pod.spec, volumes: pod.spec.volumes?.filter(isOfObjects) ?? [] } }
}

/**
 * Waits until the pod's CSI volumes are attached to this node. Returns false if the pod is deleted, or a request fails.
 */
export function* awaitAttachments({ client, facts }: PodHost, owner: { readonly pod: Pod }): Flow<boolean> {
  for (const name of claimNamesOf(owner.pod)) {
    const claim = yield* client.get(resources.persistentVolumeClaims, { namespace: owner.pod.metadata.namespace, name })
    if (!claim.ok || !claim.value.spec.volumeName) return false
    const volume = yield* client.get(resources.persistentVolumes, { name: claim.value.spec.volumeName })
    if (!volume.ok) return false
    const { csi } = volume.value.spec
    const driver = csi && (yield* client.get(resources.csiDrivers, { name: csi.driver ?? '' }))
    // Without a CSIDriver object, nothing in a simulated cluster would attach the volume.
    for (; driver?.ok === true && requiresAttach(driver.value); yield* sleep('monotonic', pollMs)) {
      if (owner.pod.metadata.deletionTimestamp !== undefined) return false
      const attachment = yield* client.get(resources.volumeAttachments, {
        name: attachmentName(volume.value, facts.name)
      })
      if (attachment.ok && attachment.value.status?.attached === true) break
    }
  }
  return true
}
