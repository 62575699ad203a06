// Decides when a kube-proxy's new rules take effect. As in upstream (pkg/proxy/runner/bounded_frequency_runner.go), a
// change starts a sync at once, unless one is running or ended less than `minSyncPeriodMs` ago.

import type { Context, Delay } from '../../runtime/actor/index.js'
import type { ServiceRules } from './service-routing-rules.js'

/** Rules are computed only when they take effect, because a later change often replaces them before that. */
export type RuleChanges = ReadonlyMap<string, () => ServiceRules>

/** Both times are on the cluster clock. */
export interface ProxyTiming {
  /** The shortest time between the end of a sync and the start of the next. */
  readonly minSyncPeriodMs: number
  readonly syncDurationMs: number
}

/** The period is upstream's default for iptables. Its syncs took 90 ms on average in the benchmark `outages`. */
export const defaultProxyTiming: ProxyTiming = { minSyncPeriodMs: 1_000, syncDurationMs: 100 }

export class RuleSync {
  readonly #ctx: Pick<Context<unknown, 'sync'>, 'timer'>
  readonly #timing: ProxyTiming
  readonly #onApplied: (keys: readonly string[]) => void
  readonly #applied = new Map<string, ServiceRules>()
  /** The changes that the running sync writes, and those that wait for the next one. */
  #syncing = new Map<string, () => ServiceRules>()
  #waiting = new Map<string, () => ServiceRules>()
  #phase: 'idle' | 'syncing' | 'resting' = 'idle'

  constructor(
    ctx: Pick<Context<unknown, 'sync'>, 'timer'>,
    timing: ProxyTiming,
    onApplied: (keys: readonly string[]) => void
  ) {
    this.#ctx = ctx
    this.#timing = timing
    this.#onApplied = onApplied
  }

  /**
   * A live view of the rules in effect, by the `namespace/name` of their Service. Services without rules are omitted.
   */
  get applied(): ReadonlyMap<string, ServiceRules> {
    return this.#applied
  }

  update(changes: RuleChanges): void {
    for (const [key, change] of changes) this.#waiting.set(key, change)
    if (this.#phase === 'idle') this.advance()
  }

  /** Starts the next phase. The timer `sync` must call this. */
  advance(): void {
    if (this.#phase === 'syncing') {
      this.#apply(this.#syncing)
      this.#phase = 'resting'
      this.#ctx.timer('sync', 'cluster', this.#timing.minSyncPeriodMs)
    } else if (this.#waiting.size > 0) {
      this.#syncing = this.#waiting
      this.#waiting = new Map()
      this.#phase = 'syncing'
      this.#ctx.timer('sync', 'cluster', this.#timing.syncDurationMs)
    } else this.#phase = 'idle'
  }

  /**
   * A delay of zero makes `settled()` skip it even with `skipWaits: false`, so a settled cluster always has current
   * rules.
   */
  delays(): Delay[] {
    const skip = (): void => {
      this.#apply(this.#syncing)
      this.#apply(this.#waiting)
    }
    return this.#syncing.size + this.#waiting.size === 0 ? [] : [{ inMs: 0, skip }]
  }

  /** Applies the changes, and empties their map. */
  #apply(changes: Map<string, () => ServiceRules>): void {
    if (changes.size === 0) return
    for (const [key, compute] of changes) {
      const change = compute()
      if (change.rules.length > 0) this.#applied.set(key, change)
      else this.#applied.delete(key)
    }
    this.#onApplied([...changes.keys()])
    changes.clear()
  }
}
