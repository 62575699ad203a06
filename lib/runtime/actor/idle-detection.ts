// Reports whether the actors of one thread still have work to do. It is used to wait until a whole cluster is idle.
//
// The activity is computed on demand, so it adds no cost to a turn. Paused actors do nothing, so they are not counted.

import type { Cell } from './actor-cell.js'
import type { ActorDetails, Delay } from './actor-definition.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'
import { isPort } from './envelope.js'
import type { Clocks, Wait } from './pending-deadlines.js'
import { type StepLimits, stepLimitsOf } from './step-limits.js'

/**
 * Either a short wait, which is probably a retry or a poll, or a request to an I/O port, which may reply at any moment.
 */
export interface BriefWait {
  readonly address: string
  /** The timer's name, or empty for other waits. */
  readonly name: string
  /** The total length of the wait, or 0 for a request to a port. */
  readonly delayMs: number
}

export interface Activity {
  /** Whether a message is waiting to be handled, or a save to be synced. */
  readonly isMoving: boolean
  readonly waits: readonly BriefWait[]
  /** The pending delay that will end first, if there is one. */
  readonly delay: { readonly inMs: number; readonly isSkippable: boolean } | undefined
  /** Whether a flow waits in `sleepBeforeRetry`. */
  readonly isBackingOff: boolean
  /** An actor with a request that waits for its rate limit, if there is one. */
  readonly throttled?: string | undefined
}

const briefWaitMsMax = 500
/** An I/O port that has not replied within this time is assumed to be waiting for something outside the cluster. */
const portWaitMsMax = 1_000

export class ActivityInspector {
  readonly #host: Clocks
  readonly #actors: ReadonlyMap<string, ActorEntry>
  readonly #runTurn: (entry: ActorEntry, body: (cell: Cell) => void) => void

  constructor(
    host: Clocks,
    actors: ReadonlyMap<string, ActorEntry>,
    turn: (entry: ActorEntry, body: (cell: Cell) => void) => void
  ) {
    this.#host = host
    this.#actors = actors
    this.#runTurn = turn
  }

  /**
   * Returns the current activity of the thread. `hostWaits` are the waits of the host itself, which are included in the
   * result.
   */
  snapshot(hostWaits: readonly BriefWait[]): Activity {
    const actors = this.#unpausedActors()
    if (
      actors.some(
        ({ mailbox, blockedEffects, settleQueueNode }) =>
          mailbox.size > 0 || blockedEffects !== undefined || settleQueueNode.isQueued
      )
    )
      return busyActivity
    const nowMs = this.#host.nowMs()
    const waits = [...hostWaits]
    let first: Delay | undefined
    for (const { cell } of actors) {
      for (const wait of cell.waits.all()) {
        const delayMs = briefWaitMsOf(wait, nowMs)
        if (delayMs !== undefined) waits.push({ address: cell.address, name: wait.name, delayMs })
      }
      for (const delay of cell.delays()) if (first === undefined || delay.inMs < first.inMs) first = delay
    }
    const isBackingOff = actors.some(({ cell }) => cell.waits.on('cluster').some(({ kind }) => kind === 'backOff'))
    const throttled = actors.find(({ cell }) => cell.waits.on('monotonic').some(({ kind }) => kind === 'rateLimit'))
    return {
      isMoving: false,
      waits,
      delay: first && { inMs: first.inMs, isSkippable: first.skip !== undefined },
      isBackingOff,
      throttled: throttled?.cell.address
    }
  }

  /** Returns what limits the next step of an advance. */
  get stepLimits(): StepLimits {
    return stepLimitsOf(this.#actors)
  }

  /** Skips all skippable delays that would end within `withinMs`. Call this only between turns. */
  skipDelays(withinMs: number): void {
    this.#skip(cell => cell.delays().filter(({ inMs }) => inMs <= withinMs))
  }

  /** Ends every wait in `sleepBeforeRetry`. Call this only between turns. */
  skipBackOffs(): void {
    this.#skip(cell => cell.waits.delays('backOff'))
  }

  #skip(delaysOf: (cell: Cell) => readonly Delay[]): void {
    for (const entry of this.#unpausedActors()) {
      if (entry.isSuspended) continue
      const skips = delaysOf(entry.cell).flatMap(({ skip }) => skip ?? [])
      for (const skip of skips) this.#runTurn(entry, cell => cell.runHostTurn(skip))
    }
  }

  /**
   * Passes the details of each actor that has any to the callback, with a function that converts the actor's monotonic
   * clock time to the host's.
   */
  reportDetails(report: (address: string, details: ActorDetails, toHostMs: (ms: number) => number) => void): void {
    for (const { cell } of this.#actors.values()) {
      const { details } = cell
      if (details !== undefined)
        report(cell.address, details, ms => this.#host.nowMs() + cell.waits.toHostMs(ms - cell.clocks.nowMs()))
    }
  }

  /** The wait on the monotonic clock that ends first, and the actor that it belongs to. */
  firstWait(): { readonly address: string; readonly wait: Wait } | undefined {
    let first: ReturnType<ActivityInspector['firstWait']>
    for (const { cell, isSuspended } of this.#actors.values()) {
      const wait = isSuspended ? undefined : cell.waits.first('monotonic')
      if (wait !== undefined && (first === undefined || wait.atMs < first.wait.atMs))
        first = { address: cell.address, wait }
    }
    return first
  }

  #unpausedActors(): ActorEntry[] {
    return [...this.#actors.values()].filter(({ paused }) => !paused)
  }
}

export const busyActivity: Activity = { isMoving: true, waits: [], delay: undefined, isBackingOff: false }

/**
 * Returns the length of a wait if it counts as brief, and otherwise undefined. Timers on the cluster clock never count,
 * however soon they are due, because they drive scheduled work such as probes.
 */
function briefWaitMsOf({ kind, clock, delayMs, atMs, to }: Wait, nowMs: number): number | undefined {
  if (kind === 'ask' || kind === 'open') return isPort(to) && nowMs - (atMs - delayMs) < portWaitMsMax ? 0 : undefined
  return delayMs <= briefWaitMsMax && (kind === 'sleep' || (kind === 'timer' && clock === 'monotonic'))
    ? delayMs
    : undefined
}
