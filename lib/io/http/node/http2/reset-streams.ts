// Records which streams of a connection were reset, and by which side. Frames that were in flight at the time of a
// reset are not errors (RFC 9113, 5.1).

type Side = 'client' | 'server'

const rememberedMax = 1024

export class ResetStreams {
  readonly #sides = new Map<number, Side>() // Ordered from oldest to newest.
  #forgottenUpTo = 0

  record(id: number, side: Side): void {
    this.#sides.set(id, side)
    if (this.#sides.size <= rememberedMax) return
    const oldest = this.#sides.keys().next().value as number
    this.#sides.delete(oldest)
    this.#forgottenUpTo = Math.max(this.#forgottenUpTo, oldest)
  }

  /**
   * Which side reset a closed stream, if any. If that is unknown, assume the server, so that no client loses its
   * connection.
   */
  resetBy(id: number): Side | undefined {
    return this.#sides.get(id) ?? (id <= this.#forgottenUpTo ? 'server' : undefined)
  }
}
