// Runs a runtime's watchdog on a virtual clock. On the real clock, it would also kill a thread that merely waits for a
// CPU.

import type { RuntimeOptions } from '../../../../lib/runtime/threads/index.js'
import { HostHarness } from './harness-for-actor-semantics.js'

const hungAfterMs = 1_500
const periodMs = hungAfterMs / 5 // The watchdog's timer is recognized by this period.

export class ManualWatchdog {
  readonly #checks: (() => void)[] = []
  #nowMs = 0

  /** Starts a runtime whose watchdog checks the threads only during `exceedLimit`. */
  async startHarness(options: Partial<RuntimeOptions>): Promise<HostHarness> {
    const realSetInterval = setInterval
    const intercept = (callback: () => void, ms: number, ...args: []): NodeJS.Timeout => {
      if (ms !== periodMs) return realSetInterval(callback, ms, ...args)
      this.#checks.push(callback)
      return realSetInterval(() => undefined, ms)
    }
    globalThis.setInterval = intercept as typeof setInterval
    try {
      return await HostHarness.start({ ...options, hungAfterMs })
    } finally {
      globalThis.setInterval = realSetInterval
    }
  }

  /** Lets twice the limit for a turn pass at once. Any thread that is in a turn and is not paused may count as hung. */
  exceedLimit(): void {
    const [check] = this.#checks
    if (check === undefined || this.#checks.length > 1)
      throw new Error(`expected one timer with a period of ${periodMs} ms`)
    this.#nowMs = Math.max(this.#nowMs, performance.now())
    const untilMs = this.#nowMs + 2 * hungAfterMs
    performance.now = () => this.#nowMs
    try {
      for (; this.#nowMs <= untilMs; this.#nowMs += periodMs) check()
    } finally {
      Reflect.deleteProperty(performance, 'now')
    }
  }
}
