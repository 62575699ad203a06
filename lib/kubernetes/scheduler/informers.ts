// Picture: what informers tell a scheduler of the cluster.
//
// Guarantee: while it is not `synced`, something that a known pod needs is not known yet: who decides waits for it.

import { type ApiClient, type ClientContext, Informer } from '../client/index.js'
import type { Pod } from '../kinds/index.js'
import type { ApiObject } from '../object/index.js'
import { type EventHandler, eventHandlers } from './event-handlers.js'
import type { Scheduler } from './scheduler.js'

export class SchedulerInformers {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #core: Scheduler
  readonly #informers: Informer<ApiObject>[] = []
  /** The revision of the latest change that was seen, by kind. */
  readonly seen: Record<string, number> = {}
  #left: readonly EventHandler[] = [] // Nobody has needed them yet.

  constructor(ctx: ClientContext, client: ApiClient, core: Scheduler) {
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    this.#left = eventHandlers.filter(({ neededBy }) => neededBy !== undefined)
    for (const source of eventHandlers) if (!this.#left.includes(source)) this.#follow(source)
  }

  podOf(key: string): Pod | undefined {
    return this.#informers.find(({ resource }) => resource.kind === 'Pod')?.store.get(key) as Pod | undefined
  }

  /** Whether it knows what another picture had seen. */
  hasSeen(seen: Readonly<Record<string, number>>): boolean {
    return this.#informers.every(({ resource, resourceVersion }) => Number(resourceVersion) >= (seen[resource.kind] ?? 0))
  }

  get synced(): boolean {
    return this.#informers.every(({ synced }) => synced)
  }

  #follow(source: EventHandler): void {
    const { resource, metadataOnly } = source
    const informer = new Informer(this.#ctx, this.#client, { resource, ...(metadataOnly && { metadataOnly }) })
    const { kind } = resource
    const note = ({ metadata }: ApiObject): void => {
      this.seen[kind] = Math.max(this.seen[kind] ?? 0, Number(metadata.resourceVersion ?? 0))
    }
    const set = (object: ApiObject): void => {
      if (kind === 'Pod' && this.#left.length > 0) this.#extend(object as Pod)
      note(object)
      source.set(this.#core, object, this.#ctx.clusterMs)
    }
    informer.addHandler({
      add: set,
      update: (_old, object) => set(object),
      delete: object => {
        note(object)
        source.delete(this.#core, object, this.#ctx.clusterMs)
      }
    })
    this.#informers.push(informer)
    informer.start()
  }

  #extend(pod: Pod): void {
    const needed = this.#left.filter(({ neededBy }) => neededBy?.(pod) === true)
    if (needed.length === 0) return
    this.#left = this.#left.filter(source => !needed.includes(source))
    for (const source of needed) this.#follow(source)
  }
}
