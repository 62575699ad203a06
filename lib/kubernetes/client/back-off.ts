// Computes exponential backoff delays with jitter. The caller provides the source of randomness.

import type { Random } from '../../runtime/std/index.js'

export interface BackOffLimits {
  readonly baseMs: number
  readonly maxMs: number
}

/**
 * As in client-go, each delay is extended by up to 100%, so that clients that failed together do not retry together.
 */
export class BackOff {
  readonly #limits: BackOffLimits
  readonly #random: Random
  #failures = 0

  constructor(limits: BackOffLimits, random: Random) {
    this.#limits = limits
    this.#random = random
  }

  nextMs(): number {
    const { baseMs, maxMs } = this.#limits
    const delayMs = Math.min(maxMs, baseMs * 2 ** Math.min(this.#failures++, 30))
    return delayMs * (1 + this.#random())
  }

  reset(): void {
    this.#failures = 0
  }
}
