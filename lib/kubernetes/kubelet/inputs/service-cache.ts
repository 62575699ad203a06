// Caches the cluster's Services for the environment variables of containers. Like upstream's kubelet it uses a single
// watch, so starting a container needs no extra request. The watch starts when a pod first needs it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, resources } from '../../client/index.js'
import type { Service } from '../../kinds/index.js'

const pollMs = 5
const syncTimeoutMs = 5_000

export class ServiceCache {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  #informer: Informer<Service> | undefined

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  start(): Informer<Service> {
    this.#informer ??= new Informer<Service>(this.#ctx, this.#client, { resource: resources.services })
    this.#informer.start()
    return this.#informer
  }

  /** Returns undefined if the informer does not sync in time. */
  *list(): Flow<Iterable<Service> | undefined> {
    const informer = this.start()
    for (let waitedMs = 0; !informer.synced; waitedMs += pollMs) {
      if (waitedMs >= syncTimeoutMs) return undefined
      yield* sleep('monotonic', pollMs)
    }
    return informer.store.values()
  }
}
