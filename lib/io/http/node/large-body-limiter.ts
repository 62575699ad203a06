// Limits how many large request bodies are received at once. A client may send hundreds, and each stays in memory until
// its response is sent. The remaining bodies are held back by HTTP/2 and TCP flow control.
//
// Bodies are admitted in order, and each is admitted eventually. If none has finished for a while, the next is admitted
// anyway, because an admitted request may depend on a waiting one, for example through a webhook.

export interface QueuedBody {
  /** Called when the waiting body is admitted. */
  resumeBody(): void
}

const stuckMsDefault = 1_000

export class BodyQueue {
  #freeBytes: number
  readonly #stuckMs: number
  readonly #admitted = new Map<QueuedBody, number>()
  readonly #waiting = new Map<QueuedBody, number>()
  #timer: NodeJS.Timeout | undefined

  constructor(bytesMax: number, stuckMs = stuckMsDefault) {
    this.#freeBytes = bytesMax
    this.#stuckMs = stuckMs
  }

  /** Returns false if the body must wait until `resumeBody` is called. */
  enter(body: QueuedBody, bytes: number): boolean {
    if (this.#waiting.size === 0 && this.#hasCapacity(bytes)) {
      this.#reserve(body, bytes)
      return true
    }
    this.#waiting.set(body, bytes)
    this.#timer ??= setTimeout(() => this.#forceAdmitNext(), this.#stuckMs).unref()
    return false
  }

  /** Frees the body's capacity. Call this once the response is sent or the client has disconnected. */
  leave(body: QueuedBody): void {
    this.#waiting.delete(body)
    const bytes = this.#admitted.get(body)
    if (bytes === undefined) return
    this.#admitted.delete(body)
    this.#freeBytes += bytes
    this.#timer?.refresh()
    for (const [next, size] of this.#waiting) {
      if (!this.#hasCapacity(size)) return
      this.#admit(next, size)
    }
  }

  /** A body that exceeds the total capacity is admitted on its own. */
  #hasCapacity(bytes: number): boolean {
    return bytes <= this.#freeBytes || this.#admitted.size === 0
  }

  #reserve(body: QueuedBody, bytes: number): void {
    this.#admitted.set(body, bytes)
    this.#freeBytes -= bytes
  }

  #admit(body: QueuedBody, bytes: number): void {
    this.#waiting.delete(body)
    this.#reserve(body, bytes)
    body.resumeBody()
  }

  #forceAdmitNext(): void {
    this.#timer = undefined
    for (const [next, size] of this.#waiting) {
      this.#admit(next, size)
      break
    }
    if (this.#waiting.size > 0) this.#timer = setTimeout(() => this.#forceAdmitNext(), this.#stuckMs).unref()
  }
}
