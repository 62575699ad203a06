// Caches the cluster's Services for the environment variables of containers. Like upstream's kubelet it uses a single
// watch, so starting a container needs no extra request. The watch starts on first use.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, resources } from '../../client/index.js'
import type { Service } from '../../kinds/index.js'

const lookMs = 5
const waitMs = 5_000

export class Services {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  #informer: Informer<Service> | undefined

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  /** Returns undefined if the informer does not sync in time. */
  *known(): Flow<Iterable<Service> | undefined> {
    if (this.#informer === undefined) {
      this.#informer = new Informer<Service>(this.#ctx, this.#client, { resource: resources.services })
      this.#informer.start()
    }
    for (let waitedMs = 0; !this.#informer.synced; waitedMs += lookMs) {
      if (waitedMs >= waitMs) return undefined
      yield* sleep('real', lookMs)
    }
    return this.#informer.store.values()
  }
}
