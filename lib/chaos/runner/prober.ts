// Calls a Service of a running cluster at a steady rate. Calls do not wait for each other, so the fraction of successful calls equals the
// fraction of time that the Service was available.

import { setTimeout as sleep } from 'node:timers/promises'
import type { BoundProbe } from '../experiment/index.js'
import { type Probe, type ProbeAnswer, ProbeTally, probeEveryMs, underWayMax, withBaseline } from '../probe/index.js'
import type { Target } from './target.js'

export type LiveProbe = BoundProbe & { readonly call: Probe }

export class Prober {
  readonly probe: LiveProbe
  readonly tally: ProbeTally
  readonly #target: Pick<Target, 'call'>
  readonly #nowMs: () => number
  #timer: NodeJS.Timeout | undefined
  #told: Promise<void> = Promise.resolve()
  #underWay = 0
  #request: Probe

  /** `nowMs` returns the time since the run started. */
  constructor(target: Pick<Target, 'call'>, probe: LiveProbe, nowMs: () => number) {
    this.probe = probe
    this.tally = new ProbeTally(probe.everyMs)
    this.#request = probe.call
    this.#target = target
    this.#nowMs = nowMs
  }

  /**
   * Resolves once the Service responds, and rejects with the reason if it does not within `withinMs`. These calls are
   * not counted in the statistics.
   */
  async answers(withinMs: number, signal?: AbortSignal): Promise<void> {
    for (const untilMs = performance.now() + withinMs; signal?.aborted !== true; await sleep(probeEveryMs)) {
      const answer = await this.#call()
      if (answer.isAnswered) {
        this.#request = withBaseline(this.#request, answer)
        return
      }
      if (performance.now() > untilMs) throw new Error(`${this.probe.name} does not respond: ${answer.why}`)
    }
  }

  start(): void {
    this.#timer ??= setInterval(() => this.#count(), this.probe.everyMs)
    this.#count()
  }

  /** Stops probing, and resolves once the calls in flight have been recorded. */
  stop(): Promise<void> {
    clearInterval(this.#timer)
    this.#timer = undefined
    return this.#told
  }

  #call(): Promise<ProbeAnswer> {
    return this.#target.call({ method: 'probe', params: { ...this.#request } }) as Promise<ProbeAnswer>
  }

  #count(): void {
    if (this.#underWay >= underWayMax) return
    this.#underWay++
    const atMs = this.#nowMs()
    const answer = this.#call().catch((error: Error) => ({ isAnswered: false, why: error.message }))
    this.#told = this.#told.then(async () => {
      this.tally.called(atMs, await answer)
      this.#underWay--
    })
  }
}
