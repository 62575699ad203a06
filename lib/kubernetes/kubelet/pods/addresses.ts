// Allocates the addresses of one node's pods from the node's prefix, excluding the network, node and broadcast
// addresses.
//
// A released address is reused only after all others have been, so that clients do not reach a new pod through a stale
// address.

import { addressIn, placeOf, prefixOf } from '../../network/index.js'

const first = 2 // .0 is the network, .1 the node.
const last = 254

export class PodAddresses {
  readonly #prefix: string
  readonly #used = new Map<number, string>() // Maps the index of each allocated address to its owner.
  #next = first

  /** `prefix` has the form `127.9.2` or `fd00:10:244:2::`. */
  constructor(prefix: string) {
    this.#prefix = prefix
  }

  get used(): number {
    return this.#used.size
  }

  /** Returns undefined if all addresses are in use. */
  allocate(owner: string): string | undefined {
    for (let tries = first; tries <= last; tries++) {
      const at = this.#next
      this.#next = at === last ? first : at + 1
      if (this.#used.has(at)) continue
      this.#used.set(at, owner)
      return addressIn(this.#prefix, at)
    }
    return undefined
  }

  /**
   * Reserves the address that a pod had before a kubelet restart. Returns false if it has another owner or is outside
   * the node's range.
   */
  adopt(address: string, owner: string): boolean {
    const at = this.#index(address)
    if (at === undefined || (this.#used.get(at) ?? owner) !== owner) return false
    this.#used.set(at, owner)
    return true
  }

  release(address: string, owner: string): void {
    const at = this.#index(address)
    if (at !== undefined && this.#used.get(at) === owner) this.#used.delete(at)
  }

  #index(address: string): number | undefined {
    const at = prefixOf(address) === this.#prefix ? placeOf(address) : undefined
    return at !== undefined && at >= first && at <= last ? at : undefined
  }
}
