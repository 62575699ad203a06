// Cluster evictor: a client that empties nodes, as `kubectl drain` does: it evicts one pod after the other, and takes no for an answer.

import { type ApiClient, resources } from '../../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { integerBelow, type Random } from '../../../runtime/std/index.js'
import type { Running } from '../store/client.js'

/** `everyMs`: on average. */
export function* clusterEvictor(client: ApiClient, namespace: string, everyMs: number, random: Random, running: Running): Flow<void> {
  while (!running.stopping) {
    yield* sleep('real', -Math.log(1 - random()) * everyMs)
    const pods = yield* client.list(resources.pods, { namespace, resourceVersion: '0' })
    if (!pods.ok || pods.value.items.length === 0 || running.stopping) continue
    const pod = pods.value.items[integerBelow(random, pods.value.items.length)]
    if (pod !== undefined) yield* client.evict(pod.metadata)
  }
}
