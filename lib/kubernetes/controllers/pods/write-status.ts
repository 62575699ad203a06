// Writes the status of a ReplicaSet or DaemonSet. As upstream, a failed write is tried once more, on the live object.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, isNotFound, type Resource } from '../../client/index.js'
import type { ApiObject } from '../../object/index.js'

/** Returns false if the sync must be retried. */
export function* writeStatus<T extends ApiObject>(
  client: ApiClient,
  resource: Resource<T>,
  owner: T,
  status: object
): Flow<boolean> {
  const write = (object: T) => client.updateStatus(resource, { ...object, status }, { responseFields: [] })
  if ((yield* write(owner)).ok) return true
  const live = yield* client.get(resource, owner.metadata)
  if (!live.ok) return isNotFound(live)
  return live.value.metadata.uid !== owner.metadata.uid || (yield* write(live.value)).ok
}
