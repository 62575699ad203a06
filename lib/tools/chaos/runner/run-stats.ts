// Counts the operations of a chaos run and the events that it provoked, such as elections, restarts and conflicts.

import type { ClusterStatus } from '../../../kubernetes/health/index.js'
import { isIndeterminate } from '../../checkers/index.js'
import type { ChaosRound } from './checked-fault-round.js'

export class ChaosRunStats {
  readonly #totals = { operations: 0, acknowledged: 0, inDoubt: 0, recoveredMs: 0 }
  readonly #exercised = new Map<string, number>()
  #leaders: Readonly<Record<string, string>> | undefined
  #term = 0
  #restarts = 0

  observeStatus({ leaders, actors }: ClusterStatus): void {
    const term = actors.reduce((max, actor) => Math.max(max, Number(actor.term ?? 0)), 0)
    const restarts = actors.reduce((sum, actor) => sum + actor.restarts, 0)
    if (this.#leaders !== undefined) {
      this.#increment('election', term > this.#term ? 1 : 0)
      for (const component of ['controller-manager', 'scheduler']) {
        const both = [this.#leaders[component], leaders[component]]
        this.#increment(`${component} failover`, !both.includes(undefined) && both[0] !== both[1] ? 1 : 0)
      }
      this.#increment('restart', Math.max(0, restarts - this.#restarts))
    }
    // Remember the previous leader of a component that currently has none.
    this.#leaders = { ...this.#leaders, ...leaders }
    this.#term = Math.max(this.#term, term)
    this.#restarts = restarts
  }

  addRound({ recorder, watchers, recoveredMs }: ChaosRound): void {
    const { operations } = recorder
    const writes = operations.filter(({ verb }) => verb !== 'get' && verb !== 'list')
    const indeterminate = writes.filter(isIndeterminate).length
    this.#totals.operations += operations.length
    this.#totals.acknowledged += writes.filter(
      ({ outcome }) => outcome !== undefined && outcome.kind !== 'failed'
    ).length
    this.#totals.inDoubt += indeterminate
    this.#totals.recoveredMs = Math.max(this.#totals.recoveredMs, Math.round(recoveredMs))
    this.#increment('indefinite write', indeterminate)
    this.#increment(
      'conflict',
      operations.filter(({ outcome }) => outcome?.kind === 'failed' && outcome.reason === 'Conflict').length
    )
    this.#increment('page of a list', operations.filter(({ firstPage }) => firstPage !== undefined).length)
    for (const { resumed, relisted, bookmarks } of watchers) {
      this.#increment('watch resumed', resumed)
      this.#increment('watch relisted', relisted)
      this.#increment('bookmark', bookmarks)
    }
  }

  counts() {
    return { ...this.#totals, exercised: Object.fromEntries(this.#exercised) }
  }

  #increment(name: string, amount: number): void {
    this.#exercised.set(name, (this.#exercised.get(name) ?? 0) + amount)
  }
}
