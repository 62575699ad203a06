// Expands a volume's file system once its PersistentVolume is larger than the capacity in its claim's status
// (upstream's node expander).

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { PersistentVolume, Pod, Volume } from '../../kinds/index.js'
import { compareQuantities, quantity, unitValue } from '../../object/index.js'
import { claimNameOf } from '../../volumes/index.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'

const resizeConditions = new Set(['FileSystemResizePending', 'Resizing'])

export interface ExpandableVolume {
  readonly pod: Pod
  readonly volume: Volume
  readonly persistent: PersistentVolume
}

/**
 * Makes one attempt to expand the volume, and updates the claim's status if it succeeds. `expand` returns an error
 * message on failure.
 */
export function* expandVolume(
  { client, recorder, facts }: Pick<PodHost, 'client' | 'recorder' | 'facts'>,
  { pod, volume, persistent }: ExpandableVolume,
  expand: (expanded: PersistentVolume, bytes: number) => Flow<string | undefined>
): Flow<void> {
  const { name = '' } = persistent.metadata
  const claimKey = { namespace: pod.metadata.namespace, name: claimNameOf(pod, volume) ?? '' }
  const claim = yield* client.get(resources.persistentVolumeClaims, claimKey)
  const found = yield* client.get(resources.persistentVolumes, { name })
  if (!claim.ok || !found.ok) return
  const { status = {} } = claim.value
  const storage = found.value.spec.capacity?.storage ?? '0'
  if (compareQuantities(quantity(storage), quantity(status.capacity?.storage ?? storage)) <= 0) return
  const error = yield* expand(found.value, unitValue(quantity(storage)))
  if (error !== undefined) {
    const message = `NodeExpandVolume.NodeExpandVolume failed for volume "${name}" : Expander.NodeExpand failed to expand the volume : ${error}`
    return recorder.event(eventReferenceOf({ pod }), 'Warning', 'VolumeResizeFailed', message)
  }
  const conditions = (status.conditions ?? []).filter(({ type }) => !resizeConditions.has(type))
  const expanded = { capacity: { ...status.capacity, storage }, conditions, allocatedResourceStatuses: null }
  yield* client.patch(
    resources.persistentVolumeClaims,
    claimKey,
    { status: expanded },
    { type: 'merge', subresource: 'status' }
  )
  const message = `MountVolume.NodeExpandVolume succeeded for volume "${name}" ${facts.name}`
  for (const subject of [eventReferenceOf({ pod }), claim.value])
    recorder.event(subject, 'Normal', 'FileSystemResizeSuccessful', message)
}
