// Allocates the addresses of one node's pods from the node's prefix, excluding the network, node and broadcast
// addresses.
//
// Addresses are allocated round-robin. This delays the reuse of a released address, so clients are unlikely to reach a
// new pod through a stale one.

import { addressIn, hostIndexOf, prefixOf } from '../../network/index.js'

const firstIndex = 2 // .0 is the network, .1 the node.
const lastIndex = 254

export class PodAddressAllocator {
  readonly #prefix: string
  readonly #used = new Map<number, string>() // Maps the index of each allocated address to its owner.
  #next = firstIndex

  /** `prefix` has the form `127.9.2` or `fd00:10:244:2::`. */
  constructor(prefix: string) {
    this.#prefix = prefix
  }

  get used(): number {
    return this.#used.size
  }

  /** Returns undefined if all addresses are in use. */
  allocate(owner: string): string | undefined {
    for (let tries = firstIndex; tries <= lastIndex; tries++) {
      const index = this.#next
      this.#next = index === lastIndex ? firstIndex : index + 1
      if (this.#used.has(index)) continue
      this.#used.set(index, owner)
      return addressIn(this.#prefix, index)
    }
    return undefined
  }

  /**
   * Reserves the address that a pod had before a kubelet restart. Returns false if it has another owner or is outside
   * the node's range.
   */
  adopt(address: string, owner: string): boolean {
    const index = this.#index(address)
    if (index === undefined || (this.#used.get(index) ?? owner) !== owner) return false
    this.#used.set(index, owner)
    return true
  }

  release(address: string, owner: string): void {
    const index = this.#index(address)
    if (index !== undefined && this.#used.get(index) === owner) this.#used.delete(index)
  }

  #index(address: string): number | undefined {
    const index = prefixOf(address) === this.#prefix ? hostIndexOf(address) : undefined
    return index !== undefined && index >= firstIndex && index <= lastIndex ? index : undefined
  }
}
