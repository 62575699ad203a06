// Implements the monotonic clock and the wall clock of a machine that has a clock fault, for that machine's actors in
// one thread.
//
// Timers are still scheduled on the host's clocks. Machines that share a thread can therefore have different times, and
// there is no overhead for a machine that never had a fault.
//
// The monotonic clock never goes backwards. The wall clock can, as when a system clock is set, and pending timers then
// keep their durations.

import { getOwn } from '../std/index.js'
import type { Cell } from './actor-cell.js'
import type { ActorEntry, WakeupQueue } from './dispatcher-state-per-actor.js'
import { machineOf } from './envelope.js'
import type { Clocks } from './pending-deadlines.js'

export interface ClockCondition {
  /** How far the machine's wall clock is ahead. A negative value sets it behind. */
  readonly skewMs?: number
  /** The speed of both clocks and all timers. 1 is normal. */
  readonly rate?: number
  /**
   * The size of each clock jump, by fault ID. Adding one advances both clocks and fires due timers. Removing it sets
   * the wall clock back.
   */
  readonly jumps?: Readonly<Record<string, number>>
}

export interface ClockSetting extends ClockCondition {
  /**
   * The cluster time at which this rate took effect, so that all threads of a machine show the same wall clock time.
   */
  readonly sinceMs: number
  /**
   * The drift that the wall clock accumulated at earlier rates, up to `sinceMs`. It is kept until the last drift fault
   * ends.
   */
  readonly gainedMs?: number
}

/** The clock settings, by machine name. */
export type ClockSettings = Readonly<Record<string, ClockSetting>>

/** Computes the settings that a host sends to its threads when the clock faults change at `clusterMs`. */
export function clockSettingsOf(
  clocks: Readonly<Record<string, ClockCondition>>,
  before: ClockSettings,
  clusterMs: number
): ClockSettings {
  const settingOf = (clock: ClockCondition, old: ClockSetting | undefined): ClockSetting => {
    if (old?.rate === undefined || clock.rate === undefined) return { ...clock, sinceMs: clusterMs }
    const { rate, sinceMs, gainedMs = 0 } = old
    if (rate === clock.rate) return { ...clock, sinceMs, gainedMs }
    return { ...clock, sinceMs: clusterMs, gainedMs: gainedMs + (clusterMs - sinceMs) * (rate - 1) }
  }
  return Object.fromEntries(
    Object.entries(clocks).map(([machine, clock]) => [machine, settingOf(clock, getOwn(before, machine))])
  )
}

const healthySetting: ClockSetting = { sinceMs: 0 }
const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

class MachineClock implements Clocks {
  rate = 1
  readonly #host: Clocks
  #setting = healthySetting
  #aheadMs = 0 // The wall clock's offset, excluding drift since it was last set.
  #changedAtMs = 0 // The host's monotonic time when the setting last changed.
  #readingAtChangeMs = 0 // The machine's monotonic time when the setting last changed.
  #hostSkippedMs = 0 // The time that the host had skipped then.
  #skippedAtChangeMs = 0 // The time that the machine had skipped then.

  constructor(host: Clocks) {
    this.#host = host
  }

  nowMs(): number {
    return this.#readingAtChangeMs + (this.#host.nowMs() - this.#changedAtMs) * this.rate
  }

  skippedMs(): number {
    return this.#skippedAtChangeMs + ((this.#host.skippedMs?.() ?? 0) - this.#hostSkippedMs) * this.rate
  }

  clusterMs(): number {
    const clusterMs = this.#host.clusterMs()
    return clusterMs + this.#aheadMs + (clusterMs - this.#setting.sinceMs) * (this.rate - 1)
  }

  /** Applies a setting and returns how far the clocks jumped forward. */
  set(setting: ClockSetting): number {
    const { skewMs = 0, rate = 1, jumps = {}, gainedMs = 0 } = setting
    const appliedJumps = this.#setting.jumps ?? {}
    const jumpMs = sum(Object.entries(jumps).map(([id, byMs]) => (Object.hasOwn(appliedJumps, id) ? 0 : byMs)))
    const hostMs = this.#host.nowMs()
    this.#readingAtChangeMs += (hostMs - this.#changedAtMs) * this.rate + jumpMs
    this.#changedAtMs = hostMs
    this.#skippedAtChangeMs = this.skippedMs()
    this.#hostSkippedMs = this.#host.skippedMs?.() ?? 0
    this.#aheadMs = skewMs + gainedMs + sum(Object.values(jumps))
    this.#setting = setting
    this.rate = rate
    return jumpMs
  }
}

/** Returns what a cell reads of its machine's clocks. */
function clocksSeenBy({ keepsRealTime }: Cell, clocks: Clocks): Clocks {
  if (!keepsRealTime) return clocks
  return { nowMs: () => clocks.nowMs() - (clocks.skippedMs?.() ?? 0), clusterMs: () => clocks.clusterMs() }
}

/** The clocks of the machines whose actors one dispatcher runs. */
export class MachineClocks {
  readonly #host: Clocks
  readonly #actors: ReadonlyMap<string, ActorEntry>
  readonly #wakeups: WakeupQueue
  /**
   * A machine stays in this map after its fault is healed, because its monotonic clock must keep the time that it has
   * gained.
   */
  readonly #clocks = new Map<string, MachineClock>()

  constructor(host: Clocks, actors: ReadonlyMap<string, ActorEntry>, wakeups: WakeupQueue) {
    this.#host = host
    this.#actors = actors
    this.#wakeups = wakeups
  }

  /** Returns the clocks that the actors of a machine read. */
  of(machine: string): Clocks {
    return this.#clocks.get(machine) ?? this.#host
  }

  /** Gives a cell the clocks of its machine. Call this before the cell's first turn. */
  attach(cell: Cell): void {
    cell.clocks = clocksSeenBy(cell, this.#host)
    if (this.#clocks.size === 0) return
    const clock = this.#clocks.get(machineOf(cell.address))
    if (clock !== undefined) cell.setClocks(clocksSeenBy(cell, clock), clock.rate, 0)
  }

  /**
   * Postpones the timers of the actors that keep real time, after the host's monotonic clock has skipped `byMs`. Call
   * this between turns.
   */
  handleSkip(byMs: number): void {
    for (const entry of this.#actors.values()) {
      if (!entry.cell.keepsRealTime) continue
      entry.cell.waits.shift('monotonic', byMs)
      this.#wakeups.update(entry)
    }
  }

  /**
   * Adjusts timers after the host's cluster clock was set back by `byMs`. Call this between turns, before any actor
   * reads the new time.
   */
  setBack(byMs: number): void {
    for (const entry of this.#actors.values()) {
      entry.cell.waits.shift('cluster', -byMs)
      this.#wakeups.update(entry)
    }
  }

  /** Applies new settings. Call this between turns. The host must then check again when the next timers are due. */
  set(settings: ClockSettings): void {
    for (const machine of Object.keys(settings))
      if (!this.#clocks.has(machine)) this.#clocks.set(machine, new MachineClock(this.#host))
    const jumpsMs = new Map(
      [...this.#clocks].map(([machine, clock]) => [clock, clock.set(getOwn(settings, machine) ?? healthySetting)])
    )
    for (const entry of this.#actors.values()) {
      const { cell } = entry
      const clock = this.#clocks.get(machineOf(cell.address))
      if (clock === undefined) continue
      cell.setClocks(clocksSeenBy(cell, clock), clock.rate, jumpsMs.get(clock) ?? 0)
      this.#wakeups.update(entry)
    }
  }
}
