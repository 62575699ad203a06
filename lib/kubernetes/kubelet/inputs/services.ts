// Services: those of the cluster, for the variables that containers are started with. As upstream's kubelet, one watch is begun when they are first
// needed: a container starts without asking anybody.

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

  /** Undefined: they are not known yet. */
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
