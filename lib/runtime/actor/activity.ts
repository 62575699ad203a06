// Reports whether the actors of one thread still have work to do. It is used to wait until a whole cluster is idle.
//
// The activity is computed on demand, so it adds no cost to a turn. Paused actors do nothing, so they are not counted.

import type { Cell } from './cell.js'
import type { Delay, Details } from './contract.js'
import { isPort } from './envelope.js'
import type { Member } from './member.js'
import type { Clocks, Wait } from './waits.js'

/** A short wait, which is probably a retry or a poll, or a request to a port, which may respond at any moment. */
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
}

const briefMsMax = 500
/** A port that has not replied within this time is assumed to be waiting for something outside the cluster. */
const portMsMax = 1_000

export class Activities {
  readonly #host: Clocks
  readonly #members: ReadonlyMap<string, Member>
  readonly #turn: (member: Member, body: (cell: Cell) => void) => void

  constructor(host: Clocks, members: ReadonlyMap<string, Member>, turn: (member: Member, body: (cell: Cell) => void) => void) {
    this.#host = host
    this.#members = members
    this.#turn = turn
  }

  /** Returns the current activity of the thread. `others` are the waits of the host itself, which are included in the result. */
  look(others: readonly BriefWait[]): Activity {
    const members = this.#awake()
    if (members.some(({ mailbox, blocked, unsettled }) => mailbox.size > 0 || blocked !== undefined || unsettled.isTaken)) return moving
    const nowMs = this.#host.nowMs()
    const waits = [...others]
    let first: Delay | undefined
    for (const { cell } of members) {
      for (const wait of cell.waits.all()) {
        const delayMs = briefMsOf(wait, nowMs)
        if (delayMs !== undefined) waits.push({ address: cell.address, name: wait.name, delayMs })
      }
      for (const delay of cell.delays()) if (first === undefined || delay.inMs < first.inMs) first = delay
    }
    return { isMoving: false, waits, delay: first && { inMs: first.inMs, isSkippable: first.skip !== undefined } }
  }

  /** Skips all skippable delays that would end within `withinMs`. Call this only between turns. */
  skip(withinMs: number): void {
    for (const member of this.#awake()) {
      if (member.held) continue
      const skips = member.cell.delays().flatMap(({ inMs, skip }) => (skip !== undefined && inMs <= withinMs ? [skip] : []))
      for (const skip of skips) this.#turn(member, cell => cell.perform(skip))
    }
  }

  /**
   * Passes the details of each actor that has any to the callback, with a function that converts the actor's real clock
   * time to the host's.
   */
  details(tell: (address: string, details: Details, onHostMs: (ms: number) => number) => void): void {
    for (const { cell } of this.#members.values()) {
      const { details } = cell
      if (details !== undefined) tell(cell.address, details, ms => this.#host.nowMs() + cell.waits.onHostMs(ms - cell.clocks.nowMs()))
    }
  }

  /** The wait on the real clock that ends first, and the actor that it belongs to. */
  firstWait(): { readonly address: string; readonly wait: Wait } | undefined {
    let first: ReturnType<Activities['firstWait']>
    for (const { cell, held } of this.#members.values()) {
      const wait = held ? undefined : cell.waits.first('real')
      if (wait !== undefined && (first === undefined || wait.atMs < first.wait.atMs)) first = { address: cell.address, wait }
    }
    return first
  }

  #awake(): Member[] {
    return [...this.#members.values()].filter(({ paused }) => !paused)
  }
}

export const moving: Activity = { isMoving: true, waits: [], delay: undefined }

/**
 * Returns the length of a wait if it counts as brief, and otherwise undefined. Timers on the cluster clock never count,
 * however soon they are due, because they drive scheduled work such as probes.
 */
function briefMsOf({ kind, clock, delayMs, atMs, to }: Wait, nowMs: number): number | undefined {
  if (kind === 'ask' || kind === 'open') return isPort(to) && nowMs - (atMs - delayMs) < portMsMax ? 0 : undefined
  return delayMs <= briefMsMax && (kind === 'sleep' || (kind === 'timer' && clock === 'real')) ? delayMs : undefined
}
