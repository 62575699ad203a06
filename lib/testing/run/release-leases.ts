// Frees a program's Leases, so that its successor does not have to wait 15 s for them to expire.

import type { Client } from '../client.js'
import { ignoreStatus } from './apply-installation.js'

/**
 * Deletes each held, expiring Lease that this user wrote last. A Lease with an owner reference is skipped, because it
 * is an object that the program manages. The holder identity cannot identify the user, because programs choose it
 * freely. `writers` is keyed by `namespace/name`.
 */
export async function freeLeases(
  client: Client,
  user: string,
  writers: Readonly<Record<string, string>>
): Promise<number> {
  if (!Object.values(writers).includes(user)) return 0
  const held = (await client.list('coordination.k8s.io/v1', 'Lease')).filter(
    ({ metadata, spec }) =>
      writers[`${metadata.namespace}/${metadata.name}`] === user &&
      spec?.holderIdentity &&
      spec.leaseDurationSeconds &&
      !metadata.ownerReferences?.length
  )
  for (const lease of held) await client.delete(lease).catch(ignoreStatus(404))
  return held.length
}
