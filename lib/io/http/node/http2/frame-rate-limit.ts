// Rate-limits frames that are cheap for a client to send but expensive to handle (RFC 9113, 10.5). One unit is a
// request that is reset, either by the client (CVE-2023-44487) or because of a client error (CVE-2025-8671). The budget
// still lets a legitimate client close a thousand watches at once.

import { resetLimits } from '../../../network/index.js'
import { errorCodes, Http2ConnectionError } from './frames.js'

export class WorkBudget {
  #remaining = resetLimits.streamResetBurst
  #lastRefillMs = 0

  /** Throws a `Http2ConnectionError` if the budget is exhausted. */
  consume(units: number, nowMs: number): void {
    const { streamResetBurst, streamResetRate } = resetLimits
    if (this.#lastRefillMs > 0)
      this.#remaining = Math.min(
        streamResetBurst,
        this.#remaining + ((nowMs - this.#lastRefillMs) / 1000) * streamResetRate
      )
    this.#lastRefillMs = nowMs
    this.#remaining -= units
    if (this.#remaining < 0) throw new Http2ConnectionError(errorCodes.enhanceYourCalm, 'too much work for nothing')
  }
}
