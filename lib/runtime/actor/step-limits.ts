// Reads from the waits of one thread's actors what an advance needs to know before its next step.

import type { Cell } from './actor-cell.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'
import { isPort } from './envelope.js'
import { neverMs, type Wait } from './pending-deadlines.js'

/** Times are on the host's clocks. They are infinite if there is no such wait. */
export interface StepLimits {
  /** When the first wait on the monotonic clock ends. */
  readonly monotonicDueMs: number
  /** For each of `timerLengthsMs`, when the first wait on the cluster clock ends that is at least as long. */
  readonly clusterDueMs: readonly number[]
  /** When the oldest wait for a reply or for a rate limit began. */
  readonly requestSinceMs: number
  /** When the newest short wait began. */
  readonly briefSinceMs: number
  /** Whether a wait on the monotonic clock is so long that it must be the back-off of a retry. */
  readonly hasLongRetry: boolean
  /** Whether an actor waits for real I/O. Its timeouts, and those of its callers, must not be shortened. */
  readonly awaitsIo: boolean
  /** This number changes whenever an actor starts or exits. */
  readonly incarnations: number
  /** This number changes whenever an actor does I/O through a port. */
  readonly portTurns: number
}

/** Zero, and then the powers of two from 2 s to 12 days. */
export const timerLengthsMs: readonly number[] = Array.from({ length: 21 }, (_, at) => (at === 0 ? 0 : 1000 * 2 ** at))
/** This includes most retries and polls, but not the renewals of leader elections. */
const briefWaitMsMax = 1_000
/** Periodic work on the monotonic clock has a period of at most a minute, and a work queue backs off for 1,000 s. */
export const longRetryMs = { min: 61_000, max: 1_001_000 }

/** Paused actors do nothing, and a step does not move the monotonic clock of those that keep real time. */
export function stepLimitsOf(actors: ReadonlyMap<string, ActorEntry>): StepLimits {
  const clusterDueMs = timerLengthsMs.map(() => neverMs)
  let monotonicDueMs = neverMs
  let requestSinceMs = neverMs
  let briefSinceMs = -neverMs
  let hasLongRetry = false
  let awaitsIo = false
  let incarnations = 0
  let portTurns = 0
  for (const { cell, turns, isSuspended } of actors.values()) {
    if (!isSuspended) for (const wait of cell.waits.on('cluster')) noteClusterWait(clusterDueMs, wait)
    if (cell.keepsRealTime) continue
    if (isPort(cell.address)) portTurns += turns
    else incarnations += cell.incarnation
    if (isSuspended) continue
    monotonicDueMs = Math.min(monotonicDueMs, cell.waits.dueMs('monotonic'))
    for (const wait of cell.waits.on('monotonic')) {
      const { delayMs, to, id } = wait
      const sinceMs = wait.atMs - cell.waits.toHostMs(delayMs)
      if (isRequest(wait)) {
        requestSinceMs = Math.min(requestSinceMs, sinceMs)
        awaitsIo ||= isPort(to) && doesRealWork(actors.get(to), id)
      } else if (isPause(cell, wait)) {
        if (delayMs <= briefWaitMsMax) briefSinceMs = Math.max(briefSinceMs, sinceMs)
        hasLongRetry ||= delayMs >= longRetryMs.min && delayMs <= longRetryMs.max
      }
    }
  }
  return { monotonicDueMs, clusterDueMs, requestSinceMs, briefSinceMs, hasLongRetry, awaitsIo, incarnations, portTurns }
}

/** Converts the times on a thread's monotonic clock to a clock that is `byMs` ahead of it. */
export const shiftStepLimits = (limits: StepLimits, byMs: number): StepLimits => ({
  ...limits,
  monotonicDueMs: limits.monotonicDueMs + byMs,
  requestSinceMs: limits.requestSinceMs + byMs,
  briefSinceMs: limits.briefSinceMs + byMs
})

function noteClusterWait(dueMs: number[], { atMs, delayMs }: Wait): void {
  for (let at = 0; at < dueMs.length && delayMs >= (timerLengthsMs[at] as number); at++)
    dueMs[at] = Math.min(dueMs[at] as number, atMs)
}

/** Periodic timers and the lifetime of a stream do not count. */
function isPause({ actor }: Cell, { kind, name, run }: Wait): boolean {
  if (kind === 'timer') return actor.backgroundTimers?.includes(name) !== true
  return kind === 'sleep' && run?.request?.kind !== 'open'
}

/** A stream may be silent for ever, so reading one counts only if a caller waits for the result. */
const isRequest = ({ kind, run }: Wait): boolean =>
  kind === 'ask' || kind === 'open' || kind === 'rateLimit' || (kind === 'next' && run?.request?.kind === 'ask')

/** A port that sleeps for a request only imitates slow I/O, as that of a slow disk does. */
function doesRealWork(port: ActorEntry | undefined, requestId: number): boolean {
  if (port === undefined || port.paused || port.cell.actor.isHeldByFault?.(requestId)) return false
  return !port.cell.waits.on('monotonic').some(({ kind, run }) => kind === 'sleep' && run?.request?.id === requestId)
}
