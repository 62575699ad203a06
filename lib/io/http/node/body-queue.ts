// BodyQueue: which large bodies are received now. A client may send hundreds at once, and each is kept until its request is answered: the others wait
// where they are, by the flow control of HTTP/2 and TCP.
//
// Guarantee: they come in their order, and each comes in the end: if none has left for a while, the next comes nevertheless. (What is answered
// may wait for a request of somebody else, as a webhook's.)

export interface Guest {
  /** There is room now. */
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

  /** False: it has to wait until it is told to go on. */
  enter(guest: Guest, bytes: number): boolean {
    if (this.#waiting.size === 0 && this.#hasRoom(bytes)) {
      this.#take(guest, bytes)
      return true
    }
    this.#waiting.set(guest, bytes)
    this.#timer ??= setTimeout(() => this.#unstick(), this.#stuckMs).unref()
    return false
  }

  /** Once it is answered, or gone. */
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

  /** One that is larger than all the room comes alone. */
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
