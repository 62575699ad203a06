// Breaker: injects the faults of a plan on a running cluster, each at its time or as soon after it as the cluster answers; then heals all.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ControlCall, LiveFault } from '../chaos/index.js'
import { insist, type Target } from './target.js'

const healAll: ControlCall = { method: 'chaos', params: { action: 'heal', targets: [] } }

export class Breaker {
  /** Those whose time has come. */
  readonly drawn: LiveFault[] = []
  /** Of those, the ones that were refused: mostly of a controller that did not run then. */
  readonly refused: LiveFault[] = []
  readonly #target: Target
  readonly #active = new Set<LiveFault>()

  constructor(target: Target) {
    this.#target = target
  }

  /** Resolves after `forMs`, or soon after it is told to stop. Then, and if it rejects, what it broke is whole again. */
  async run(plan: readonly LiveFault[], forMs: number, stopped: AbortSignal): Promise<void> {
    const beganMs = performance.now()
    const reach = (atMs: number): Promise<void> =>
      sleep(Math.max(0, beganMs + atMs - performance.now()), undefined, { signal: stopped }).catch(() => undefined)
    const steps = plan.flatMap(fault => [
      { atMs: fault.atMs, take: () => this.#begin(fault) },
      { atMs: Math.min(forMs, fault.atMs + fault.lastsMs), take: () => this.#end(fault) }
    ])
    try {
      for (const { atMs, take } of steps.sort((a, b) => a.atMs - b.atMs)) {
        await reach(atMs)
        if (stopped.aborted) return
        await take()
      }
      await reach(forMs)
    } finally {
      await Promise.all([...this.#active].map(fault => this.#end(fault)))
      await insist(this.#target, healAll)
    }
  }

  async #begin(fault: LiveFault): Promise<void> {
    this.drawn.push(fault)
    this.#active.add(fault)
    await this.#target.call(fault.begin).catch(() => this.refused.push(fault))
  }

  /** Also one that was refused: an answer may have been lost, and to end it does no harm. */
  async #end(fault: LiveFault): Promise<void> {
    if (!this.#active.delete(fault) || fault.end === undefined) return
    if (this.refused.includes(fault)) await this.#target.call(fault.end).catch(() => undefined)
    else await insist(this.#target, fault.end)
  }
}
