// Kubernetes Service: the Service `kubernetes` comes back when somebody deletes it, as `kubectl delete services --all` does (upstream's kubernetesservice
// controller). Without it no pod reaches the API.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Kind, serviceKind } from '../../kinds/index.js'
import type { CacheReader } from '../storage/storage.js'

/** `make` makes what is missing: now, and whenever the Service is gone. */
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
