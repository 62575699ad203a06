// Computes what a starting cluster is still waiting for. Only the kubelet that changed is examined, so an update costs the same with three
// nodes as with thousands.

import { isOfOtherMember } from '../../kubernetes/names/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import type { ChildSpec, ClusterPlan } from '../../topology/index.js'
import type { FactsOf } from './obstacles.js'

interface Need {
  readonly name: string
  readonly isMet: boolean
}

const namedMax = 10 // With more nodes, progress is reported as a count, in this many steps.

export class Readiness {
  readonly #factsOf: FactsOf
  readonly #stores: () => readonly string[]
  readonly #control: readonly ChildSpec[]
  readonly #kubelets: readonly string[]
  readonly #late: Set<string>
  readonly #told = new Set<string>()
  readonly #loadedBytes = new Map<string, number>()

  /** `stores` returns the current store members. The topology only has the initial ones. */
  constructor({ machines }: Pick<ClusterPlan, 'machines'>, factsOf: FactsOf, stores: () => readonly string[]) {
    const children = machines.flatMap(machine => machine.children)
    this.#factsOf = factsOf
    this.#stores = stores
    this.#control = children.filter(({ actor }) => actor !== 'kubelet')
    this.#kubelets = children.filter(({ actor }) => actor === 'kubelet').map(({ address }) => address)
    this.#late = new Set(this.#kubelets.filter(address => !this.#isReady(address)))
  }

  /** Returns the milestones that were reached since the last call, in the order in which they usually occur. */
  news(): readonly string[] {
    const there = [...this.#needs().flatMap(({ name, isMet }) => (isMet ? [name] : [])), ...this.#nodes()]
    const news = there.filter(name => !this.#told.has(name))
    for (const name of news) this.#told.add(name)
    return news
  }

  /**
   * Handles a change in an actor's facts. Returns true if the change is progress, which means that more of the store
   * was loaded or a node became ready.
   */
  changed(address: string): boolean {
    if (!address.endsWith('/kubelet')) return this.#hasLoadedMore(address)
    if (this.#isReady(address)) return this.#late.delete(address)
    if (this.#kubelets.includes(address)) this.#late.add(address)
    return false
  }

  get isWhole(): boolean {
    // Check every kubelet again, because one that crashed after becoming ready has not published a change.
    return this.#late.size === 0 && this.#needs().every(({ isMet }) => isMet) && this.#kubelets.every(address => this.#isReady(address))
  }

  get missing(): string {
    const late = this.#kubelets.filter(address => !this.#isReady(address))
    const needs = this.#needs().flatMap(({ name, isMet }) => (isMet ? [] : [`not yet: ${name}`]))
    const more = late.length > namedMax ? [`and ${late.length - namedMax} more nodes`] : []
    return [...needs, ...late.slice(0, namedMax).map(address => `not yet: ${address} is ready`), ...more].join(', ')
  }

  /** A full store may take minutes to load. An actor that keeps starting over makes no progress. */
  #hasLoadedMore(address: string): boolean {
    const bytes = Number(this.#factsOf(address)?.loadedBytes ?? 0)
    if (bytes <= (this.#loadedBytes.get(address) ?? 0)) return false
    this.#loadedBytes.set(address, bytes)
    return true
  }

  #nodes(): readonly string[] {
    const { length } = this.#kubelets
    if (length <= namedMax) return this.#kubelets.flatMap(address => (this.#late.has(address) ? [] : [`${address} is ready`]))
    const tenths = Math.floor(((length - this.#late.size) * namedMax) / length)
    return tenths === 0 ? [] : [`${Math.ceil((tenths * length) / namedMax)} of ${length} nodes are ready`]
  }

  /** Returns all readiness requirements except those of the nodes. */
  #needs(): readonly Need[] {
    const [children, factsOf] = [this.#control, this.#factsOf]
    const has = (actor: string): boolean => children.some(child => child.actor === actor)
    const isReady = (address: string): Need => ({ name: `${address} is ready`, isMet: this.#isReady(address) })
    const each = (actor: string): Need[] => children.filter(child => child.actor === actor).map(({ address }) => isReady(address))
    const leads = (actor: string): Need[] => {
      const own = children.filter(child => child.actor === actor).map(({ address }) => address)
      if (own.some(address => isOfOtherMember(factsOf(address)?.holder, address)))
        return [{ name: `the ${actor} of another member leads`, isMet: true }]
      return has(actor) ? [{ name: `the ${actor} leads`, isMet: own.some(address => factsOf(address)?.leader === true) }] : []
    }
    return [
      ...(has('store')
        ? [{ name: 'the store has a leader', isMet: this.#stores().some(store => factsOf(store)?.role === 'leader') }]
        : each('etcd-storage')),
      ...(has('etcd') ? this.#stores().map(store => isReady(`${machineOf(store)}/etcd`)) : []),
      ...each('apiserver'),
      ...leads('controller-manager'),
      ...leads('scheduler')
    ]
  }

  #isReady(address: string): boolean {
    return this.#factsOf(address)?.ready === true
  }
}
