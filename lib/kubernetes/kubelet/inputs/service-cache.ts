// Caches the cluster's Services for the environment variables of containers. Like upstream's kubelet it uses a single
// watch, so starting a container needs no extra request. The watch starts on first use.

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

  /** Returns undefined if the informer does not sync in time. */
  *list(): Flow<Iterable<Service> | undefined> {
    if (this.#informer === undefined) {
      this.#informer = new Informer<Service>(this.#ctx, this.#client, { resource: resources.services })
      this.#informer.start()
    }
    for (let waitedMs = 0; !this.#informer.synced; waitedMs += pollMs) {
      if (waitedMs >= syncTimeoutMs) return undefined
      yield* sleep('monotonic', pollMs)
    }
    return this.#informer.store.values()
  }
}
