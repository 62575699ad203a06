// Recreates the Service `kubernetes` if it is deleted, for example by `kubectl delete services --all` (upstream's
// kubernetesservice controller). Pods need it to reach the API.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Kind, serviceKind } from '../../kinds/index.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

/** `create` creates any missing objects. It runs immediately, and again whenever the Service is deleted. */
export function* maintainKubernetesService({ cache, ctx }: CacheReader, create: () => Flow<void>): Flow<void> {
  yield* create()
  let isBusy = false
  const recreate = function* (): Flow<void> {
    isBusy = true
    yield* create()
    isBusy = false
  }
  cache.subscribe(serviceKind as unknown as Kind, cacher => {
    if (!isBusy && cacher.get(`${cacher.prefix}default/kubernetes`) === undefined) ctx.run(recreate())
  })
}
