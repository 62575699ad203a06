// Reads from the waits of one thread's actors how far an advance may move the monotonic clock in its next step.

import type { ActorEntry } from './dispatcher-state-per-actor.js'
import { isPort, ownerOf } from './envelope.js'
import { neverMs, type Wait } from './pending-deadlines.js'

export interface StepLimits {
  /** When the first short wait ends, such as that of a retry, on the host's monotonic clock. */
  readonly briefDueMs: number
  /** When the first of the actors' `exactTimers` is due. */
  readonly exactDueMs: number
  /** Whether an actor waits for a reply under a timeout, or a fault has changed the length of its timers. */
  readonly isDisturbed: boolean
  /** The actor that has waited longest for real I/O. Its timeouts, and those of its callers, must not be shortened. */
  readonly awaitingIo: string | undefined
  /** When that wait began, or Infinity. */
  readonly ioSinceMs: number
  /** The total number of turns of the open ports. */
  readonly portTurns: number
}

/** In steps up to this size, an advance keeps the order and the periods of the components' timers. */
export const fineStepMs = 1_000
/** This includes most retries, but not the periodic renewals of leader elections. */
const briefWaitMsMax = 1_000

/** Paused actors do nothing, and those that keep real time do not notice a step, so neither counts. */
export function stepLimitsOf(actors: ReadonlyMap<string, ActorEntry>): StepLimits {
  let briefDueMs = neverMs
  let exactDueMs = neverMs
  let isDisturbed = false
  let awaitingIo: string | undefined
  let ioSinceMs = neverMs
  let portTurns = 0
  for (const { cell, turns, isSuspended } of actors.values()) {
    if (cell.keepsRealTime) continue
    if (isPort(cell.address)) portTurns += turns
    if (isSuspended) continue
    isDisturbed ||= !cell.clocksAgree
    for (const wait of cell.waits.on('monotonic')) {
      if (isBrief(wait) && !cell.actor.backgroundTimers?.includes(wait.name))
        briefDueMs = Math.min(briefDueMs, wait.atMs)
      if (cell.actor.exactTimers?.includes(wait.name)) exactDueMs = Math.min(exactDueMs, wait.atMs)
      if (!isRequest(wait)) continue
      isDisturbed = true
      const sinceMs = wait.atMs - cell.waits.toHostMs(wait.delayMs)
      if (sinceMs >= ioSinceMs || !isPort(wait.to) || !doesRealWork(actors.get(wait.to), wait.id)) continue
      awaitingIo = ownerOf(cell.address)
      ioSinceMs = sinceMs
    }
  }
  return { briefDueMs, exactDueMs, isDisturbed, awaitingIo, ioSinceMs, portTurns }
}

const isBrief = ({ kind, delayMs }: Wait): boolean =>
  (kind === 'sleep' || kind === 'timer') && delayMs <= briefWaitMsMax

/** A stream may be silent for ever, so reading one counts only if a caller waits for the result. */
const isRequest = ({ kind, run }: Wait): boolean =>
  kind === 'ask' || kind === 'open' || (kind === 'next' && run?.request?.kind === 'ask')

/** A port that sleeps for a request only imitates slow I/O, as that of a slow disk does. */
function doesRealWork(port: ActorEntry | undefined, requestId: number): boolean {
  if (port === undefined || port.paused || port.cell.actor.isHeldByFault?.(requestId)) return false
  return !port.cell.waits.on('monotonic').some(({ kind, run }) => kind === 'sleep' && run?.request?.id === requestId)
}
