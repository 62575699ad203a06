// Counts the connections and lookups of an isolated program that failed because of its test environment.

export interface FailedCall {
  /** For example `web.default:6379`, `pod web-0.default:6379`, `127.0.0.1:8080` or `lookup of example.com`. */
  readonly target: string
  readonly count: number
  /**
   * `isolated` means that the program's network blocks the target. `simulated` means that no real program runs there.
   */
  readonly reason: 'isolated' | 'simulated'
  /** Set if a mock or a stand-in has responded to one HTTP/1 request only with server errors. */
  readonly status?: number
}

/** Further targets are counted together, so that no reason is lost. */
const targetsMax = 100

export class FailedCallCounts {
  readonly #calls = new Map<string, FailedCall>()

  add({ target: name, reason, count, status }: FailedCall): void {
    const target = this.#calls.size < targetsMax || this.#calls.has(`${reason} ${name}`) ? name : 'other targets'
    const key = `${reason} ${target}`
    this.#calls.set(key, {
      target,
      count: count + (this.#calls.get(key)?.count ?? 0),
      reason,
      ...(status && { status })
    })
  }

  list(): readonly FailedCall[] {
    return [...this.#calls.values()]
  }

  clear(): void {
    this.#calls.clear()
  }
}
