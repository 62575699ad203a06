// Tracks connections from other machines that have not yet authenticated with a certificate or a token.
//
// Their number, age and memory use are bounded. When a shared limit is reached, the address that uses the most loses
// its oldest connection. So a client that authenticates promptly is served, however many connections other clients hold
// open.

export interface UnauthenticatedLimits {
  readonly connectionsMax: number
  readonly connectionsPerAddressMax: number
  /**
   * The limit on new connections per address, each of which costs a handshake. Connections that authenticate do not
   * count.
   */
  readonly arrivalsPerSecondMax: number
  readonly ageMsMax: number
  /** The limits on the total bytes received, per connection and across all connections. */
  readonly bytesPerConnectionMax: number
  readonly bytesMax: number
  /** The limit on open connections per address, including authenticated ones. */
  readonly totalPerAddressMax: number
}

export const unauthenticatedLimits: UnauthenticatedLimits = {
  connectionsMax: 1024,
  connectionsPerAddressMax: 128,
  arrivalsPerSecondMax: 256,
  ageMsMax: 30_000,
  // A token is only checked once its whole request has arrived, and a request can have 4 MiB.
  bytesPerConnectionMax: 5 << 20,
  bytesMax: 64 << 20,
  totalPerAddressMax: 4096
}

/** The subset of a socket that this module uses. */
export interface TrackedSocket {
  readonly bytesRead: number
  destroy(): unknown
}

interface ConnectionUsage {
  readonly address: string
  readonly sinceMs: number
  chargedBytes: number
  /** The sum of `chargedBytes` and the bytes read, as of the last update. */
  bytes: number
}

const secondMs = 1000

export class UnauthenticatedConnections {
  readonly #limits: UnauthenticatedLimits
  readonly #connections = new Map<TrackedSocket, ConnectionUsage>() // Ordered from oldest to newest.
  readonly #open = new Map<string, number>() // The number of open connections per address, authenticated or not.
  readonly #counts = new Map<string, number>()
  readonly #arrivals = new Map<string, number>()
  #arrivalsSinceMs = 0
  #bytes = 0

  constructor(limits = unauthenticatedLimits) {
    this.#limits = limits
  }

  /** Registers a new connection. The caller must call `unregister` when the connection closes. */
  register(connection: TrackedSocket, address: string, nowMs: number): void {
    const { arrivalsPerSecondMax, totalPerAddressMax, connectionsPerAddressMax, connectionsMax } = this.#limits
    if (nowMs - this.#arrivalsSinceMs >= secondMs) {
      this.#arrivals.clear()
      this.#arrivalsSinceMs = nowMs
    }
    if (add(this.#open, address, 1) > totalPerAddressMax || add(this.#arrivals, address, 1) > arrivalsPerSecondMax) {
      connection.destroy()
      return
    }
    this.#connections.set(connection, { address, sinceMs: nowMs, chargedBytes: 0, bytes: 0 })
    if (add(this.#counts, address, 1) > connectionsPerAddressMax) this.#endOldestOf(address)
    else if (this.#connections.size > connectionsMax) this.#endOldestOf(addressWithLargestSum(this.#counts))
  }

  unregister(connection: TrackedSocket, address: string): void {
    add(this.#open, address, -1)
    this.#untrack(connection)
  }

  has(connection: TrackedSocket): boolean {
    return this.#connections.has(connection)
  }

  /** Exempts the connection from the limits for unauthenticated clients. */
  markAuthenticated(connection: TrackedSocket): void {
    const address = this.#untrack(connection)
    if (address !== undefined) add(this.#arrivals, address, -1)
  }

  /**
   * Charges extra bytes for a request. A request uses more memory than its size on the wire, because its headers are
   * compressed and it needs a response.
   */
  charge(connection: TrackedSocket, bytes: number): void {
    const usage = this.#connections.get(connection)
    if (usage === undefined) return
    usage.chargedBytes += bytes
    this.#updateUsage(connection, usage)
    this.#enforceByteLimit()
  }

  /** Closes connections that exceed the age or byte limits. Call this several times a second. */
  sweep(nowMs: number): void {
    for (const [connection, usage] of this.#connections)
      if (nowMs - usage.sinceMs > this.#limits.ageMsMax) this.#end(connection)
      else this.#updateUsage(connection, usage)
    this.#enforceByteLimit()
  }

  #updateUsage(connection: TrackedSocket, usage: ConnectionUsage): void {
    const bytes = usage.chargedBytes + connection.bytesRead
    this.#bytes += bytes - usage.bytes
    usage.bytes = bytes
    if (bytes > this.#limits.bytesPerConnectionMax) this.#end(connection)
  }

  #enforceByteLimit(): void {
    while (this.#bytes > this.#limits.bytesMax) {
      const bytesByAddress = new Map<string, number>()
      for (const { address, bytes } of this.#connections.values()) add(bytesByAddress, address, bytes)
      this.#endOldestOf(addressWithLargestSum(bytesByAddress))
    }
  }

  #endOldestOf(address: string): void {
    for (const [connection, usage] of this.#connections) if (usage.address === address) return this.#end(connection)
  }

  #end(connection: TrackedSocket): void {
    this.#untrack(connection)
    connection.destroy()
  }

  #untrack(connection: TrackedSocket): string | undefined {
    const usage = this.#connections.get(connection)
    if (usage === undefined) return undefined
    this.#connections.delete(connection)
    this.#bytes -= usage.bytes
    add(this.#counts, usage.address, -1)
    return usage.address
  }
}

/** Adds to an address's sum and returns the result. An entry that reaches zero is deleted. */
function add(sums: Map<string, number>, address: string, delta: number): number {
  const sum = (sums.get(address) ?? 0) + delta
  if (sum > 0) sums.set(address, sum)
  else sums.delete(address)
  return sum
}

const addressWithLargestSum = (sums: ReadonlyMap<string, number>): string =>
  sums.entries().reduce((largest, entry) => (entry[1] > largest[1] ? entry : largest))[0]
