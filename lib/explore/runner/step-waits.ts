// Decides how long a run waits. A step passes as soon as the cluster is idle and matches the reference, so only a difference costs time.

import { setTimeout as sleep } from 'node:timers/promises'
import { hasActed, type RunSpec } from './run-record.js'
import type { Supervision } from './supervision.js'
import { type RunState, type Wait, waitUntilQuiet } from './wait.js'

interface ActiveRun extends RunState {
  readonly spec: RunSpec
  readonly operator: Supervision
}

/** The base time limit for a step. The time that the operator gets to recover is added to it. */
const stepMsMax = 120_000
/** The minimum wait for the operator's first request, and for a step that gets transient API errors. */
export const startMsMin = 10_000
const idleQuietMs = 300
/** The time limit for `waitUntilIdle`, on top of the step's duration in the reference. */
const idleWaitMsMax = 5_000
const idleRequestsMax = 40
/** A step that is still being applied after this much idle time is waiting for the operator. */
const stepBlockedMs = 1_000
/** A restart is expected to fix a wrong state quickly or not at all. */
const restartPatienceMs = 3_000
/** An operator that writes this many times after it seemed done is assumed to write forever. */
export const lateWritesMax = 6

/** Resolves to whether the step ended as expected. `isLast` marks the user's last step. */
export async function waitForStepEnd(run: ActiveRun, isLast: boolean): Promise<boolean> {
  const { record, recorder, operator } = run
  const { route, patienceMs, firstWriteMs = 0 } = run.spec
  const isOwn = route?.own?.includes(record.step.name) === true
  const reference = isOwn ? undefined : run.spec.reference
  const soFar = recorder.cached(() => record.toRun(record.stepsSoFar))
  const isRight = recorder.cached(() => reference !== undefined && record.isRight(record.stepsSoFar))
  const hasFailed = (): boolean => reference === undefined && (record.refusal !== undefined || operator.exits.length > 0)
  // A fault may do its damage a moment after everything looks right.
  const graceMs = (): number => (record.fired?.step === record.step.name ? idleQuietMs : 0)
  await waitAndRecord(run, patienceMs, quietMs => {
    if (hasFailed()) return true
    if (record.isApplying) return false
    if (!operator.isListening) return quietMs >= Math.max(patienceMs, startMsMin)
    if (isLast && quietMs < firstWriteMs && !record.stepsSoFar.some(hasActed)) return false
    if (isOwn && route?.isDone?.(soFar(), quietMs)) return true
    return quietMs >= patienceMs || (quietMs >= graceMs() && isRight())
  })
  operator.stopExpecting()
  return record.open.isAtRest && (reference === undefined ? !hasFailed() : isRight())
}

export async function waitForNextSecond({ clock, signal }: ActiveRun): Promise<void> {
  const leftMs = clock.isFollowed ? 1_000 - (await clock.skip(1_000, { stepMsMax: 1_000 })).skippedMs : 1_000 - (Date.now() % 1_000)
  if (leftMs > 0) await sleep(leftMs, undefined, { signal })
}

export async function waitAfterRestart(run: ActiveRun, wasWrong: boolean, isRight: () => boolean): Promise<void> {
  const patienceMs = wasWrong ? Math.min(restartPatienceMs, run.spec.patienceMs) : run.spec.patienceMs
  await waitAndRecord(run, patienceMs, quietMs =>
    run.operator.isListening ? quietMs >= patienceMs || isRight() : quietMs >= Math.max(patienceMs, startMsMin)
  )
  run.operator.stopExpecting()
}

/**
 * Waits, while a fault is active, until the operator has sent no write or command for as long as its timers take in the reference.
 * The wait is cut short if the operator keeps sending them, which a stale cache can cause.
 */
export async function waitUntilIdle(run: ActiveRun, quietMsMin = 0): Promise<void> {
  const { record, recorder, operator } = run
  if (!operator.isListening)
    await waitUntilQuiet(run, { isOver: quietMs => operator.isListening || quietMs >= startMsMin, limitMs: stepMsMax })
  const { silenceMs = 0, ms = 0, requests = [] } = record.usual ?? {}
  const from = recorder.position
  const needsMs = (): number => idleQuietMs + (record.isApplying ? stepBlockedMs : operator.leader.pid === undefined ? 0 : silenceMs)
  await waitUntilQuiet(run, {
    limitMs: idleWaitMsMax + ms,
    countsRequests: true,
    isOver: quietMs => quietMs >= Math.max(needsMs(), Math.min(quietMsMin, run.spec.patienceMs)),
    isCutShort: () => recorder.since(from).requests.length > 2 * requests.length + idleRequestsMax
  })
}

/**
 * Resolves to the number of late writes. After a late write, it expects the timer's next tick, so it waits only a
 * little longer than the longest gap so far.
 */
export async function waitForLateWrites(run: ActiveRun, lateWaitMs: number): Promise<number> {
  const silences = await waitAndRecord(run, lateWaitMs, (quietMs, ended) => {
    const forMs = ended.length === 0 ? lateWaitMs : 1.2 * Math.max(...ended) + restartPatienceMs
    return ended.length >= lateWritesMax || quietMs >= forMs
  })
  return silences.length
}

async function waitAndRecord(run: ActiveRun, patienceMs: number, isOver: Wait['isOver']): Promise<readonly number[]> {
  const { usual, open } = run.record
  const { isAtRest, silences } = await waitUntilQuiet(run, { isOver, usual, limitMs: stepMsMax + 2 * patienceMs + (usual?.ms ?? 0) })
  open.isAtRest = isAtRest
  open.silenceMs = Math.max(open.silenceMs, ...silences)
  return silences
}
