// Recreates the Service `kubernetes` if it is deleted, for example by `kubectl delete services --all` (upstream's
// kubernetesservice controller). Pods need it to reach the API.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Kind, serviceKind } from '../../kinds/index.js'
import type { CacheReader } from '../storage/storage.js'

/** `make` creates any missing objects. It runs immediately, and again whenever the Service is deleted. */
export function* keepOwnService({ cache, ctx }: CacheReader, make: () => Flow<void>): Flow<void> {
  yield* make()
  let isBusy = false
  const remake = function* (): Flow<void> {
    isBusy = true
    yield* make()
    isBusy = false
  }
  cache.follow(serviceKind as unknown as Kind, cacher => {
    if (!isBusy && cacher.get(`${cacher.prefix}default/kubernetes`) === undefined) ctx.run(remake())
  })
}
