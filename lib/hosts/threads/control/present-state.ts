// Gives an explanation what only the running cluster knows. A lookup returns nothing at first, and `fetchMissing` then
// reads everything that was asked for.

import { aspectValuesOf } from '../../../kubernetes/aspects/index.js'
import type { ComponentState, ObjectState, PresentLookup } from '../../../observability/history/why/index.js'
import type { CacheInspection } from '../../../runtime/actor/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { readExistingObject } from './existing-objects.js'

type Holds = ReturnType<PresentLookup['holdsOn']>

export class PresentState implements PresentLookup {
  readonly #cluster: ClusterActors
  readonly #components: readonly ComponentState[]
  readonly #isTrimmed: boolean
  readonly #values = new Map<string, unknown>()
  #missing: (() => Promise<unknown>)[] = []

  /** `isTrimmed` says whether the record has dropped entries. If not, it has every hold. */
  constructor(cluster: ClusterActors, components: readonly ComponentState[], isTrimmed: boolean) {
    this.#cluster = cluster
    this.#components = components
    this.#isTrimmed = isTrimmed
  }

  readonly cachesOf = (address: string): readonly CacheInspection[] | undefined =>
    this.#lookUp(`caches ${address}`, async () => (await this.#cluster.runtime.inspect(address))?.caches)

  stateOf(object: string): ObjectState | undefined {
    return this.#lookUp(`state ${object}`, async () => {
      const existing = await readExistingObject(this.#cluster, object)
      return existing && aspectValuesOf(object.slice(0, object.indexOf('/')), existing)
    })
  }

  holdsOn(object: string, node: string | undefined): Holds {
    if (!this.#isTrimmed) return []
    const holders = this.#components.filter(
      ({ address, actor, state }) =>
        state === 'running' && (actor === 'scheduler' || actor === 'controller' || address === `${node}/kubelet`)
    )
    return holders.flatMap(({ address }) => {
      const inspect = async () => (await this.#cluster.runtime.inspect(address, object))?.hold
      const entry = this.#lookUp(`hold ${address} ${object}`, inspect)
      return entry === undefined ? [] : [{ address, entry }]
    })
  }

  /** Resolves to whether anything was found. */
  async fetchMissing(): Promise<boolean> {
    const missing = this.#missing
    this.#missing = []
    const values = await Promise.all(missing.map(fetch => fetch()))
    return values.some(value => value !== undefined)
  }

  #lookUp<T>(key: string, read: () => Promise<T | undefined>): T | undefined {
    if (this.#values.has(key)) return this.#values.get(key) as T | undefined
    this.#values.set(key, undefined)
    this.#missing.push(async () => {
      const value = await read()
      this.#values.set(key, value)
      return value
    })
    return undefined
  }
}
