// A client that evicts pods one by one like `kubectl drain`, but accepts it when an eviction is rejected.

import { type ApiClient, resources } from '../../../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import { integerBelow, type Random } from '../../../../runtime/std/index.js'
import type { RunControl } from '../store/client.js'

/** Evicts a random pod at random intervals until the run stops. */
export function* runEvictor(
  client: ApiClient,
  namespace: string,
  meanIntervalMs: number,
  random: Random,
  control: RunControl
): Flow<void> {
  while (!control.stopping) {
    yield* sleep('monotonic', -Math.log(1 - random()) * meanIntervalMs)
    const pods = yield* client.list(resources.pods, { namespace, resourceVersion: '0' })
    if (!pods.ok || pods.value.items.length === 0 || control.stopping) continue
    const pod = pods.value.items[integerBelow(random, pods.value.items.length)]
    if (pod !== undefined) yield* client.evict(pod.metadata)
  }
}
