// Limits how many large request bodies are received at once. A client may send hundreds, and each stays in memory until
// its response is sent. The remaining bodies are held back by HTTP/2 and TCP flow control.
//
// Bodies are admitted in order, and each is admitted eventually. If none has finished for a while, the next is admitted
// anyway, because an admitted request may depend on a waiting one, for example through a webhook.

export interface Guest {
  /** Called when the waiting body is admitted. */
  goOn(): void
}

const stuckMsDefault = 1_000

export class BodyQueue {
  #leftBytes: number
  readonly #stuckMs: number
  readonly #inside = new Map<Guest, number>()
  readonly #waiting = new Map<Guest, number>()
  #timer: NodeJS.Timeout | undefined

  constructor(bytesMax: number, stuckMs = stuckMsDefault) {
    this.#leftBytes = bytesMax
    this.#stuckMs = stuckMs
  }

  /** Returns false if the body must wait until `goOn` is called. */
  enter(guest: Guest, bytes: number): boolean {
    if (this.#waiting.size === 0 && this.#hasRoom(bytes)) {
      this.#take(guest, bytes)
      return true
    }
    this.#waiting.set(guest, bytes)
    this.#timer ??= setTimeout(() => this.#unstick(), this.#stuckMs).unref()
    return false
  }

  /** Frees the body's capacity. Call this once the response is sent or the client has disconnected. */
  leave(guest: Guest): void {
    this.#waiting.delete(guest)
    const bytes = this.#inside.get(guest)
    if (bytes === undefined) return
    this.#inside.delete(guest)
    this.#leftBytes += bytes
    this.#timer?.refresh()
    for (const [next, size] of this.#waiting) {
      if (!this.#hasRoom(size)) return
      this.#admit(next, size)
    }
  }

  /** A body that exceeds the total capacity is admitted on its own. */
  #hasRoom(bytes: number): boolean {
    return bytes <= this.#leftBytes || this.#inside.size === 0
  }

  #take(guest: Guest, bytes: number): void {
    this.#inside.set(guest, bytes)
    this.#leftBytes -= bytes
  }

  #admit(guest: Guest, bytes: number): void {
    this.#waiting.delete(guest)
    this.#take(guest, bytes)
    guest.goOn()
  }

  #unstick(): void {
    this.#timer = undefined
    for (const [next, size] of this.#waiting) {
      this.#admit(next, size)
      break
    }
    if (this.#waiting.size > 0) this.#timer = setTimeout(() => this.#unstick(), this.#stuckMs).unref()
  }
}
