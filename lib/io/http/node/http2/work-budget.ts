// WorkBudget: how much a client may cause that is cheap to send and dear to do (RFC 9113, 10.5). The unit is a request that is given up, by the client
// (CVE-2023-44487) or for its fault (CVE-2025-8671). Whoever closes a thousand watches at a time is no attacker.

import { resetLimits } from '../../../network/index.js'
import { ConnectionFault, codes } from './frames.js'

export class WorkBudget {
  #left = resetLimits.streamResetBurst
  #countedMs = 0

  /** Throws a ConnectionFault if it was too much. */
  take(units: number, nowMs: number): void {
    const { streamResetBurst, streamResetRate } = resetLimits
    if (this.#countedMs > 0) this.#left = Math.min(streamResetBurst, this.#left + ((nowMs - this.#countedMs) / 1000) * streamResetRate)
    this.#countedMs = nowMs
    this.#left -= units
    if (this.#left < 0) throw new ConnectionFault(codes.calm, 'too much work for nothing')
  }
}
