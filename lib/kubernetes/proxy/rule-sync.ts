// Decides when a kube-proxy's new rules take effect. As in upstream (pkg/proxy/runner/bounded_frequency_runner.go), a
// change starts a sync at once, unless one is running or ended less than `minSyncPeriodMs` ago.
//
// Only a change that takes an endpoint out of a rule waits for its sync. Pods start within milliseconds here, so a new
// Service would otherwise refuse calls for nearly a second after its pods are ready, which is rare on Kubernetes.

import type { Destination } from '../../io/sockets/index.js'
import type { Context, Delay } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { ProxyRule, ServiceRules } from './service-routing-rules.js'

/**
 * The shortest time between the end of a sync and the start of the next, on the cluster clock. It is upstream's default
 * for iptables.
 */
export const minSyncPeriodMs = 1_000
/** How long a sync takes, on the cluster clock. Upstream's took 90 ms on average in the benchmark `outages`. */
export const syncDurationMs = 100

export class RuleSync {
  readonly #ctx: Pick<Context<unknown, 'sync'>, 'timer'>
  readonly #durationMs: number
  readonly #onApplied: (keys: readonly string[]) => void
  readonly #applied = new Map<string, ServiceRules>()
  /** The changes that the running sync writes, and those that wait for the next one. */
  #syncing = new Map<string, ServiceRules>()
  #waiting = new Map<string, ServiceRules>()
  #phase: 'idle' | 'syncing' | 'resting' = 'idle'
  #isRequested = false

  constructor(
    ctx: Pick<Context<unknown, 'sync'>, 'timer'>,
    durationMs: number,
    onApplied: (keys: readonly string[]) => void
  ) {
    this.#ctx = ctx
    this.#durationMs = durationMs
    this.#onApplied = onApplied
  }

  /**
   * A live view of the rules in effect, by the `namespace/name` of their Service. Services without rules are omitted.
   */
  get applied(): ReadonlyMap<string, ServiceRules> {
    return this.#applied
  }

  update(changes: ReadonlyMap<string, ServiceRules>): void {
    const immediate = new Map<string, ServiceRules>()
    for (const [key, change] of changes) {
      if (removesEndpoint(this.#applied.get(key)?.rules ?? [], change.rules)) this.#waiting.set(key, change)
      else {
        immediate.set(key, change)
        this.#syncing.delete(key)
        this.#waiting.delete(key)
      }
    }
    this.#apply(immediate)
    this.#isRequested = true
    if (this.#phase === 'idle') this.advance()
  }

  /** Starts the next phase. The timer `sync` must call this. */
  advance(): void {
    if (this.#phase === 'syncing') {
      this.#apply(this.#syncing)
      this.#phase = 'resting'
      this.#ctx.timer('sync', 'cluster', minSyncPeriodMs)
    } else if (this.#isRequested) {
      this.#isRequested = false
      this.#syncing = this.#waiting
      this.#waiting = new Map()
      this.#phase = 'syncing'
      this.#ctx.timer('sync', 'cluster', this.#durationMs)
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
  #apply(changes: Map<string, ServiceRules>): void {
    if (changes.size === 0) return
    for (const [key, change] of changes) {
      if (change.rules.length > 0) this.#applied.set(key, change)
      else this.#applied.delete(key)
    }
    this.#onApplied([...changes.keys()])
    changes.clear()
  }
}

const removesEndpoint = (before: readonly ProxyRule[], after: readonly ProxyRule[]): boolean =>
  after.some(({ name, endpoints, endpointsInside }) => {
    const old = before.find(rule => rule.name === name)
    return (
      old !== undefined && !(includesAll(endpoints, old.endpoints) && includesAll(endpointsInside, old.endpointsInside))
    )
  })

function includesAll(endpoints: readonly Destination[], wanted: readonly Destination[]): boolean {
  const names = new Set(endpoints.map(({ address, port }) => joinHostPort(address, port)))
  return wanted.every(({ address, port }) => names.has(joinHostPort(address, port)))
}
