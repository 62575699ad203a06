// Expands a volume's file system once its PersistentVolume is larger than the capacity in its claim's status
// (upstream's node expander).

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { PersistentVolume, Pod, Volume } from '../../kinds/index.js'
import { compareQuantities, quantity, unitValue } from '../../object/index.js'
import { claimNameOf } from '../../volumes/index.js'
import { type PodHost, subjectOf } from '../pod-host.js'

const resizing = new Set(['FileSystemResizePending', 'Resizing'])

export interface Growing {
  readonly pod: Pod
  readonly volume: Volume
  readonly persistent: PersistentVolume
}

/**
 * Makes one attempt to expand the volume, and updates the claim's status if it succeeds. `expand` returns an error
 * message on failure.
 */
export function* growVolume(
  { client, recorder, facts }: Pick<PodHost, 'client' | 'recorder' | 'facts'>,
  { pod, volume, persistent }: Growing,
  expand: (grown: PersistentVolume, bytes: number) => Flow<string | undefined>
): Flow<void> {
  const { name = '' } = persistent.metadata
  const at = { namespace: pod.metadata.namespace, name: claimNameOf(pod, volume) ?? '' }
  const claim = yield* client.get(resources.persistentVolumeClaims, at)
  const found = yield* client.get(resources.persistentVolumes, { name })
  if (!claim.ok || !found.ok) return
  const { status = {} } = claim.value
  const storage = found.value.spec.capacity?.storage ?? '0'
  if (compareQuantities(quantity(storage), quantity(status.capacity?.storage ?? storage)) <= 0) return
  const fault = yield* expand(found.value, unitValue(quantity(storage)))
  if (fault !== undefined) {
    const message = `NodeExpandVolume.NodeExpandVolume failed for volume "${name}" : Expander.NodeExpand failed to expand the volume : ${fault}`
    return recorder.event(subjectOf({ pod }), 'Warning', 'VolumeResizeFailed', message)
  }
  const conditions = (status.conditions ?? []).filter(({ type }) => !resizing.has(type))
  const grown = { capacity: { ...status.capacity, storage }, conditions, allocatedResourceStatuses: null }
  yield* client.patch(resources.persistentVolumeClaims, at, { status: grown }, { type: 'merge', subresource: 'status' })
  const message = `MountVolume.NodeExpandVolume succeeded for volume "${name}" ${facts.name}`
  for (const about of [subjectOf({ pod }), claim.value]) recorder.event(about, 'Normal', 'FileSystemResizeSuccessful', message)
}
