// Owners: the users and groups that a volume names, as far as this user namespace has them.

import type { IdMapping } from '../../../io/namespace/node/index.js'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'

/** With one id, all containers run as root and all files are root's. With more, an id beyond them is an error. */
export function withMappedOwners(volume: VolumeFiles, { kind, uids, gids }: IdMapping): VolumeFiles {
  const { group, owners = {}, ...rest } = volume
  if (kind === 'single') return rest
  const beyond = (field: string, id: number, count: number, file: string): Error =>
    new Error(`${field} ${id} is outside this cluster's ID range (0 to ${count - 1}): choose a lower one, or a larger range in ${file}`)
  if (group !== undefined && group >= gids) throw beyond('fsGroup', group, gids, '/etc/subgid')
  for (const uid of Object.values(owners)) if (uid >= uids) throw beyond('runAsUser', uid, uids, '/etc/subuid')
  return volume
}
