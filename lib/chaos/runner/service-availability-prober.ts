// Calls a Service of a running cluster at a steady rate. Calls do not wait for each other, so the fraction of successful calls equals the
// fraction of time that the Service was available.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ProbeWithBounds } from '../experiment/index.js'
import { inFlightCallsMax, OutageTracker, type Probe, type ProbeCallResult, probeIntervalMs, withBaseline } from '../probe/index.js'
import type { TargetCluster } from './target-cluster.js'

export type LiveProbe = ProbeWithBounds & { readonly call: Probe }

export class LiveProber {
  readonly probe: LiveProbe
  readonly stats: OutageTracker
  readonly #target: Pick<TargetCluster, 'call'>
  readonly #nowMs: () => number
  #timer: NodeJS.Timeout | undefined
  #allRecorded: Promise<void> = Promise.resolve()
  #inFlight = 0
  #request: Probe

  /** `nowMs` returns the time since the run started. */
  constructor(target: Pick<TargetCluster, 'call'>, probe: LiveProbe, nowMs: () => number) {
    this.probe = probe
    this.stats = new OutageTracker(probe.everyMs)
    this.#request = probe.call
    this.#target = target
    this.#nowMs = nowMs
  }

  /**
   * Resolves once the Service responds, and rejects with the reason if it does not within `withinMs`. These calls are
   * not counted in the statistics.
   */
  async waitForResponse(withinMs: number, signal?: AbortSignal): Promise<void> {
    for (const untilMs = performance.now() + withinMs; signal?.aborted !== true; await sleep(probeIntervalMs)) {
      const response = await this.#call()
      if (response.isAnswered) {
        this.#request = withBaseline(this.#request, response)
        return
      }
      if (performance.now() > untilMs) throw new Error(`${this.probe.name} does not respond: ${response.why}`)
    }
  }

  start(): void {
    this.#timer ??= setInterval(() => this.#callAndRecord(), this.probe.everyMs)
    this.#callAndRecord()
  }

  /** Stops probing, and resolves once the calls in flight have been recorded. */
  stop(): Promise<void> {
    clearInterval(this.#timer)
    this.#timer = undefined
    return this.#allRecorded
  }

  #call(): Promise<ProbeCallResult> {
    return this.#target.call({ method: 'probe', params: { ...this.#request } }) as Promise<ProbeCallResult>
  }

  #callAndRecord(): void {
    if (this.#inFlight >= inFlightCallsMax) return
    this.#inFlight++
    const atMs = this.#nowMs()
    const response = this.#call().catch((error: Error) => ({ isAnswered: false, why: error.message }))
    this.#allRecorded = this.#allRecorded.then(async () => {
      this.stats.recordCall(atMs, await response)
      this.#inFlight--
    })
  }
}
