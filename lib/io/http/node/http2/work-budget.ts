// Rate-limits frames that are cheap for a client to send but expensive to handle (RFC 9113, 10.5). One unit is a
// request that is reset, either by the client (CVE-2023-44487) or because of a client error (CVE-2025-8671). The budget
// still lets a legitimate client close a thousand watches at once.

import { resetLimits } from '../../../network/index.js'
import { ConnectionFault, codes } from './frames.js'

export class WorkBudget {
  #left = resetLimits.streamResetBurst
  #countedMs = 0

  /** Throws a `ConnectionFault` if the budget is exhausted. */
  take(units: number, nowMs: number): void {
    const { streamResetBurst, streamResetRate } = resetLimits
    if (this.#countedMs > 0) this.#left = Math.min(streamResetBurst, this.#left + ((nowMs - this.#countedMs) / 1000) * streamResetRate)
    this.#countedMs = nowMs
    this.#left -= units
    if (this.#left < 0) throw new ConnectionFault(codes.calm, 'too much work for nothing')
  }
}
