// Holds the replicated state of leases, which is their IDs, TTLs and attached keys. It does not track time. The
// leader's `LeaseClock` decides when a lease has expired, and a `leaseRevoke` command then removes it on every member.

export interface Lease {
  readonly id: number
  readonly ttlSeconds: number
  /** The remaining TTL at the last checkpoint, or 0 for the full TTL. A new leader starts from this value. */
  remainingTtlSeconds: number
  readonly keys: Set<string>
}

/** etcd has the same limit, which is about 285 years. */
export const leaseTtlSecondsMax = 9_000_000_000

export class Leases {
  readonly #leases = new Map<number, Lease>()

  get size(): number {
    return this.#leases.size
  }

  get(id: number): Lease | undefined {
    return this.#leases.get(id)
  }

  has(id: number): boolean {
    return this.#leases.has(id)
  }

  /** Returns the leases, sorted by ID. */
  list(): Lease[] {
    return [...this.#leases.values()].sort((a, b) => a.id - b.id)
  }

  grant(id: number, ttlSeconds: number, remainingTtlSeconds = 0): void {
    this.#leases.set(id, { id, ttlSeconds, remainingTtlSeconds, keys: new Set() })
  }

  checkpoint(id: number, remainingTtlSeconds: number): void {
    const lease = this.#leases.get(id)
    if (lease !== undefined) lease.remainingTtlSeconds = remainingTtlSeconds
  }

  revoke(id: number): void {
    this.#leases.delete(id)
  }

  /** Moves a key from one lease to another. An ID of 0 means no lease. */
  moveKey(key: string, from: number, to: number): void {
    if (from === to) return
    if (from !== 0) this.#leases.get(from)?.keys.delete(key)
    if (to !== 0) this.#leases.get(to)?.keys.add(key)
  }
}
