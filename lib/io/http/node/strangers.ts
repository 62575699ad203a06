// Strangers: the connections from other machines on which nobody has proved who he is, by a certificate or a token.
//
// Guarantee: their number, their age and what they make the server hold are bounded. When there is no room, the address that has the most loses its
// oldest. So a client that proves itself soon gets in, however many connections others keep open.

export interface StrangerLimits {
  readonly connectionsMax: number
  readonly connectionsOfOneMax: number
  /** Per address, not counting authenticated connections. Each arrival costs a handshake. */
  readonly arrivalsPerSecondMax: number
  readonly ageMsMax: number
  /** What has come on one connection since it began, and on all together. */
  readonly bytesOfOneMax: number
  readonly bytesMax: number
  /** Per address, including authenticated connections. */
  readonly knownOfOneMax: number
}

export const strangerLimits: StrangerLimits = {
  connectionsMax: 1024,
  connectionsOfOneMax: 128,
  arrivalsPerSecondMax: 256,
  ageMsMax: 30_000,
  bytesOfOneMax: 5 << 20, // A token comes with a whole request, and the largest has 4 MiB.
  bytesMax: 64 << 20,
  knownOfOneMax: 4096
}

/** What is used of a socket. */
export interface Connection {
  readonly bytesRead: number
  destroy(): unknown
}

interface Stranger {
  readonly address: string
  readonly sinceMs: number
  chargedBytes: number
  /** As last counted: that, and what was read. */
  bytes: number
}

const secondMs = 1000

export class Strangers {
  readonly #limits: StrangerLimits
  readonly #all = new Map<Connection, Stranger>() // The oldest first.
  readonly #open = new Map<string, number>() // Connections of any kind, by address.
  readonly #counts = new Map<string, number>()
  readonly #arrivals = new Map<string, number>()
  #arrivalsSinceMs = 0
  #bytes = 0

  constructor(limits = strangerLimits) {
    this.#limits = limits
  }

  /** To be followed by `closed`. */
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

  /** From now on it is a client like any other. */
  proved(connection: Connection): void {
    const address = this.#forget(connection)
    if (address !== undefined) add(this.#arrivals, address, -1)
  }

  /** A request makes the server hold more than has come for it: header fields are compressed, and it is answered. */
  charge(connection: Connection, bytes: number): void {
    const stranger = this.#all.get(connection)
    if (stranger === undefined) return
    stranger.chargedBytes += bytes
    this.#count(connection, stranger)
    this.#makeRoom()
  }

  /** To be called several times a second. */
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

/** An address with nothing left has no entry. */
function add(sums: Map<string, number>, address: string, more: number): number {
  const sum = (sums.get(address) ?? 0) + more
  if (sum > 0) sums.set(address, sum)
  else sums.delete(address)
  return sum
}

const greatest = (sums: ReadonlyMap<string, number>): string => [...sums].reduce((most, one) => (one[1] > most[1] ? one : most))[0]
