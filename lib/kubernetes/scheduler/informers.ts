// The informers that fill a scheduler's cache.
//
// `synced` is false while data that a known pod needs is still loading, and the scheduler waits until it is true.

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
  #left: readonly EventHandler[] = [] // The handlers whose kind no pod has needed yet.

  constructor(ctx: ClientContext, client: ApiClient, core: Scheduler) {
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    this.#left = eventHandlers.filter(({ neededBy }) => neededBy !== undefined)
    for (const handler of eventHandlers) if (!this.#left.includes(handler)) this.#follow(handler)
  }

  podOf(key: string): Pod | undefined {
    return this.#informers.find(({ resource }) => resource.kind === 'Pod')?.store.get(key) as Pod | undefined
  }

  /** Returns whether these informers have caught up with the revisions that another thread has seen. */
  hasSeen(seen: Readonly<Record<string, number>>): boolean {
    return this.#informers.every(({ resource, resourceVersion }) => Number(resourceVersion) >= (seen[resource.kind] ?? 0))
  }

  get synced(): boolean {
    return this.#informers.every(({ synced }) => synced)
  }

  #follow(handler: EventHandler): void {
    const { resource, metadataOnly } = handler
    const informer = new Informer(this.#ctx, this.#client, { resource, ...(metadataOnly && { metadataOnly }) })
    const { kind } = resource
    const note = ({ metadata }: ApiObject): void => {
      this.seen[kind] = Math.max(this.seen[kind] ?? 0, Number(metadata.resourceVersion ?? 0))
    }
    const set = (object: ApiObject): void => {
      if (kind === 'Pod' && this.#left.length > 0) this.#extend(object as Pod)
      note(object)
      handler.set(this.#core, object, this.#ctx.clusterMs)
    }
    informer.addHandler({
      add: set,
      update: (_old, object) => set(object),
      delete: object => {
        note(object)
        handler.delete(this.#core, object, this.#ctx.clusterMs)
      }
    })
    this.#informers.push(informer)
    informer.start()
  }

  #extend(pod: Pod): void {
    const needed = this.#left.filter(({ neededBy }) => neededBy?.(pod, this.#core.cluster.gates) === true)
    if (needed.length === 0) return
    this.#left = this.#left.filter(handler => !needed.includes(handler))
    for (const handler of needed) this.#follow(handler)
  }
}
