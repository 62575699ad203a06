// Tracks connections from other machines that have not yet authenticated with a certificate or a token.
//
// Their number, age and memory use are bounded. When a shared limit is reached, the address that uses the most loses
// its oldest connection. So a client that authenticates promptly is served, however many connections other clients hold
// open.

export interface StrangerLimits {
  readonly connectionsMax: number
  readonly connectionsOfOneMax: number
  /** The limit on new connections per address, each of which costs a handshake. Connections that authenticate do not count. */
  readonly arrivalsPerSecondMax: number
  readonly ageMsMax: number
  /** The limits on the total bytes received, per connection and across all connections. */
  readonly bytesOfOneMax: number
  readonly bytesMax: number
  /** The limit on open connections per address, including authenticated ones. */
  readonly knownOfOneMax: number
}

export const strangerLimits: StrangerLimits = {
  connectionsMax: 1024,
  connectionsOfOneMax: 128,
  arrivalsPerSecondMax: 256,
  ageMsMax: 30_000,
  bytesOfOneMax: 5 << 20, // A token is only checked once its whole request has arrived, and a request can have 4 MiB.
  bytesMax: 64 << 20,
  knownOfOneMax: 4096
}

/** The subset of a socket that this module uses. */
export interface Connection {
  readonly bytesRead: number
  destroy(): unknown
}

interface Stranger {
  readonly address: string
  readonly sinceMs: number
  chargedBytes: number
  /** The sum of `chargedBytes` and the bytes read, as of the last update. */
  bytes: number
}

const secondMs = 1000

export class Strangers {
  readonly #limits: StrangerLimits
  readonly #all = new Map<Connection, Stranger>() // Ordered from oldest to newest.
  readonly #open = new Map<string, number>() // The number of open connections per address, authenticated or not.
  readonly #counts = new Map<string, number>()
  readonly #arrivals = new Map<string, number>()
  #arrivalsSinceMs = 0
  #bytes = 0

  constructor(limits = strangerLimits) {
    this.#limits = limits
  }

  /** Registers a new connection. The caller must call `closed` when the connection closes. */
  arrived(connection: Connection, address: string, nowMs: number): void {
    const { arrivalsPerSecondMax, knownOfOneMax, connectionsOfOneMax, connectionsMax } = this.#limits
    if (nowMs - this.#arrivalsSinceMs >= secondMs) {
      this.#arrivals.clear()
      this.#arrivalsSinceMs = nowMs
    }
    if (add(this.#open, address, 1) > knownOfOneMax || add(this.#arrivals, address, 1) > arrivalsPerSecondMax) {
      connection.destroy()
      return
    }
    this.#all.set(connection, { address, sinceMs: nowMs, chargedBytes: 0, bytes: 0 })
    if (add(this.#counts, address, 1) > connectionsOfOneMax) this.#endOldestOf(address)
    else if (this.#all.size > connectionsMax) this.#endOldestOf(greatest(this.#counts))
  }

  closed(connection: Connection, address: string): void {
    add(this.#open, address, -1)
    this.#forget(connection)
  }

  has(connection: Connection): boolean {
    return this.#all.has(connection)
  }

  /** Exempts the connection from the limits for unauthenticated clients. */
  proved(connection: Connection): void {
    const address = this.#forget(connection)
    if (address !== undefined) add(this.#arrivals, address, -1)
  }

  /**
   * Charges extra bytes for a request. A request uses more memory than its size on the wire, because its headers are
   * compressed and it needs a response.
   */
  charge(connection: Connection, bytes: number): void {
    const stranger = this.#all.get(connection)
    if (stranger === undefined) return
    stranger.chargedBytes += bytes
    this.#count(connection, stranger)
    this.#makeRoom()
  }

  /** Closes connections that exceed the age or byte limits. Call this several times a second. */
  sweep(nowMs: number): void {
    for (const [connection, stranger] of this.#all)
      if (nowMs - stranger.sinceMs > this.#limits.ageMsMax) this.#end(connection)
      else this.#count(connection, stranger)
    this.#makeRoom()
  }

  #count(connection: Connection, stranger: Stranger): void {
    const bytes = stranger.chargedBytes + connection.bytesRead
    this.#bytes += bytes - stranger.bytes
    stranger.bytes = bytes
    if (bytes > this.#limits.bytesOfOneMax) this.#end(connection)
  }

  #makeRoom(): void {
    while (this.#bytes > this.#limits.bytesMax) {
      const held = new Map<string, number>()
      for (const { address, bytes } of this.#all.values()) add(held, address, bytes)
      this.#endOldestOf(greatest(held))
    }
  }

  #endOldestOf(address: string): void {
    for (const [connection, stranger] of this.#all) if (stranger.address === address) return this.#end(connection)
  }

  #end(connection: Connection): void {
    this.#forget(connection)
    connection.destroy()
  }

  #forget(connection: Connection): string | undefined {
    const stranger = this.#all.get(connection)
    if (stranger === undefined) return undefined
    this.#all.delete(connection)
    this.#bytes -= stranger.bytes
    add(this.#counts, stranger.address, -1)
    return stranger.address
  }
}

/** Adds to an address's sum and returns the result. An entry that reaches zero is deleted. */
function add(sums: Map<string, number>, address: string, more: number): number {
  const sum = (sums.get(address) ?? 0) + more
  if (sum > 0) sums.set(address, sum)
  else sums.delete(address)
  return sum
}

const greatest = (sums: ReadonlyMap<string, number>): string => [...sums].reduce((most, one) => (one[1] > most[1] ? one : most))[0]
