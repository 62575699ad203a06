// Batches and rate-limits the output that a shell run sends to the port's owner. Output that is written within a few
// milliseconds is sent together, because one message per line would be too expensive.

const delayMs = 5
const chunkBytes = 64 << 10

export class OutputBatcher {
  readonly #send: (stream: 'stdout' | 'stderr', bytes: Uint8Array) => void
  #stream: 'stdout' | 'stderr' = 'stdout'
  #chunks: Uint8Array[] = []
  #bytes = 0
  #timer: NodeJS.Timeout | undefined

  constructor(send: (stream: 'stdout' | 'stderr', bytes: Uint8Array) => void) {
    this.#send = send
  }

  write(stream: 'stdout' | 'stderr', bytes: Uint8Array): void {
    if (stream !== this.#stream) this.flush()
    this.#stream = stream
    this.#chunks.push(bytes)
    this.#bytes += bytes.length
    if (this.#bytes >= chunkBytes) this.flush()
    else this.#timer ??= setTimeout(() => this.flush(), delayMs)
  }

  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#bytes === 0) return
    const bytes = new Uint8Array(Buffer.concat(this.#chunks))
    this.#chunks = []
    this.#bytes = 0
    this.#send(this.#stream, bytes)
  }
}

const bytesPerSecond = 1 << 20
const burstBytes = 1 << 18

/** A token bucket that limits how fast a process may write. */
export class OutputRateLimiter {
  #budgetBytes = burstBytes
  #lastRefillMs = performance.now()

  /** Returns how long the process must wait after writing this many bytes. */
  delayMs(bytes: number): number {
    const nowMs = performance.now()
    const refillBytes = ((nowMs - this.#lastRefillMs) / 1000) * bytesPerSecond
    this.#budgetBytes = Math.min(burstBytes, this.#budgetBytes + refillBytes) - bytes
    this.#lastRefillMs = nowMs
    return Math.max(0, (-this.#budgetBytes / bytesPerSecond) * 1000)
  }
}

/** Converts line endings to CRLF, as a terminal requires. */
export const toCrlf = (bytes: Uint8Array): Uint8Array =>
  Buffer.from(
    Buffer.from(bytes)
      .toString('latin1')
      .replace(/(?<!\r)\n/g, '\r\n'),
    'latin1'
  )
