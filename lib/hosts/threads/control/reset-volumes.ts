// Applies the reclaim policy to the volumes that a reset removes. A reset deletes a claim and its PersistentVolume at
// once, so no controller sees the volume released.

import type { KubeletProtocol } from '../../../../actors/catalog.js'
import type { PersistentVolume } from '../../../kubernetes/kinds/index.js'
import { type LocalVolume, localVolumeOf } from '../../../kubernetes/volumes/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi } from '../root-api-client.js'

const deleteTimeoutMs = 30_000

/** Returns those of the named PersistentVolumes whose policy is Delete. If the API fails, all files are kept. */
export async function findDeletableVolumes(cluster: ClusterActors, names: readonly string[]): Promise<LocalVolume[]> {
  const listed = await callApi<{ items?: PersistentVolume[] }>(cluster, 'GET', '/api/v1/persistentvolumes').catch(
    () => undefined
  )
  return (listed?.body.items ?? [])
    .filter(
      ({ metadata, spec }) => names.includes(metadata.name ?? '') && spec.persistentVolumeReclaimPolicy === 'Delete'
    )
    .flatMap(volume => localVolumeOf(volume) ?? [])
}

/** It does not wait, because a kubelet may be paused. A node that is down keeps its files. */
export function deleteVolumes({ runtime }: ClusterActors, volumes: readonly LocalVolume[]): void {
  for (const { node, name } of volumes) {
    const kubelet = `${node}/kubelet` as Ref<KubeletProtocol>
    void runtime.call(kubelet, deleteTimeoutMs, 'deleteVolume', { name })
  }
}
