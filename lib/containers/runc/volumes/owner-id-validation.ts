// Checks the user and group IDs of a volume against the IDs that are mapped in this user namespace.

import type { IdMapping } from '../../../io/namespace/node/index.js'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'

/**
 * If only one ID is mapped, the owners are dropped, because all containers run as root and root owns all files.
 * Otherwise, this throws for an ID outside the mapped range.
 */
export function withMappedOwners(volume: VolumeFiles, { kind, uids, gids }: IdMapping): VolumeFiles {
  const { group, owners = {}, ...rest } = volume
  if (kind === 'single') return rest
  const outOfRangeError = (field: string, id: number, count: number, file: string): Error =>
    new Error(
      `${field} ${id} is outside this cluster's ID range (0 to ${count - 1}): choose a lower one, or a larger range in ${file}`
    )
  if (group !== undefined && group >= gids) throw outOfRangeError('fsGroup', group, gids, '/etc/subgid')
  for (const uid of Object.values(owners)) if (uid >= uids) throw outOfRangeError('runAsUser', uid, uids, '/etc/subuid')
  return volume
}
