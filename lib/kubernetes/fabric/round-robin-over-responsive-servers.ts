// Round-robin order and passive health checks, for choosing among nodes or among API servers.

const skipMs = 2_000

/**
 * Remembers for a short time which peers failed to reply, so that new connections can be routed through other peers.
 */
export class UnresponsivePeers {
  readonly #skipUntilMs = new Map<string, number>()

  add(peer: string, nowMs: number): void {
    this.#skipUntilMs.set(peer, nowMs + skipMs)
  }

  has(peer: string, nowMs: number): boolean {
    return (this.#skipUntilMs.get(peer) ?? 0) > nowMs
  }
}

/** Returns a copy of the list that starts at `offset`, modulo its length, and wraps around. */
export function rotate<V>(values: readonly V[], offset: number): V[] {
  const first = values.length === 0 ? 0 : offset % values.length
  return [...values.slice(first), ...values.slice(0, first)]
}
