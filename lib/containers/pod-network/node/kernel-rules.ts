// KernelRules: keeps the kernel's table of faults and policies as the cluster wants it.
//
// Guarantee: when `set` resolves, the kernel has a table with that change. Changes that come while one is loaded are loaded together.

import { noFirewall } from '../../../io/sockets/index.js'
import { type FaultedNetwork, faultRules } from '../index.js'
import { loadRules } from './cluster-network.js'

export class KernelRules {
  #wanted: FaultedNetwork = { machines: {}, links: new Map(), silent: [], firewall: noFirewall, moved: [] }
  #loaded = faultRules(this.#wanted)
  #loading: Promise<unknown> = Promise.resolve()
  #next: Promise<void> | undefined

  /** Rejects with what `nft` said; the table is then as before. */
  set(change: Partial<FaultedNetwork>): Promise<void> {
    this.#wanted = { ...this.#wanted, ...change }
    this.#next ??= this.#loading.then(() => this.#load())
    this.#loading = this.#next.catch(() => undefined)
    return this.#next
  }

  async #load(): Promise<void> {
    this.#next = undefined
    const rules = faultRules(this.#wanted)
    if (rules !== this.#loaded) await loadRules(rules)
    this.#loaded = rules
  }
}
