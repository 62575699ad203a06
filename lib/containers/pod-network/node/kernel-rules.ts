// KernelRules: keeps the kernel's table of faults and policies as the cluster wants it.
//
// Guarantee: when `set` resolves, the kernel has a table with that change. Changes that come while one is loaded are loaded together.

import { noFirewall } from '../../../io/sockets/index.js'
import { type FaultedNetwork, faultRules, transactionsOf } from '../index.js'
import { loadRules } from './cluster-network.js'

export class KernelRules {
  #wanted: FaultedNetwork = { machines: {}, links: new Map(), silent: [], firewall: noFirewall, moved: [] }
  #loaded = ''
  #names: readonly [next: string, loaded: string] = ['kabuki-faults-a', 'kabuki-faults-b']
  #loading: Promise<unknown> = Promise.resolve()
  #next: Promise<void> | undefined

  /** Rejects with the error output of `nft`, and then leaves the table unchanged. */
  set(change: Partial<FaultedNetwork>): Promise<void> {
    this.#wanted = { ...this.#wanted, ...change }
    this.#next ??= this.#loading.then(() => this.#load())
    this.#loading = this.#next.catch(() => undefined)
    return this.#next
  }

  async #load(): Promise<void> {
    this.#next = undefined
    const table = faultRules(this.#wanted)
    const text = [...table.parts, ...table.hooks].join('\n')
    if (text === this.#loaded) return
    const [name, before] = this.#names
    for (const transaction of transactionsOf(table, name, before)) await loadRules(transaction)
    this.#names = [before, name]
    this.#loaded = text
  }
}
