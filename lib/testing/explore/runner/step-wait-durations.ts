// Decides how long a run waits. A step passes as soon as the cluster is idle and matches the reference, so only a
// difference costs time.

import { setTimeout as sleep } from 'node:timers/promises'
import { hasScheduledObjects, msUntilLead } from '../analysis/index.js'
import { type IdleWaitOptions, type RunState, waitUntilQuiet } from './idle-detection.js'
import type { OperatorSupervisor } from './operator-supervisor.js'
import { hasActed, type RunSpec } from './run-recorder.js'

interface ActiveRun extends RunState {
  readonly spec: RunSpec
  readonly operator: OperatorSupervisor
}

/** The base time limit for a step. The time that the operator gets to recover is added to it. */
const stepMsMax = 120_000
const extensionsMax = 2
/** The minimum wait for the operator's first request, and for a step that gets transient API errors. */
export const startMsMin = 10_000
const idleQuietMs = 300
/** The time limit for `waitUntilIdle`, on top of the step's duration in the reference. */
const idleWaitMsMax = 5_000
const idleRequestsMax = 40
/** A step that is still being applied after this much idle time is waiting for the operator. */
const stepBlockedMs = 1_000
/** A restart is expected to fix a wrong state quickly or not at all. */
const restartTimeoutMs = 3_000
/** An operator that writes this many times after it seemed done is assumed to write forever. */
export const lateWritesMax = 6

/** Resolves to whether the step ended as expected. */
export async function waitForStepEnd(run: ActiveRun): Promise<boolean> {
  const { record, recorder, operator } = run
  const { route: customSteps, patienceMs, firstWriteMs = 0 } = run.spec
  const isUncompared = customSteps?.own?.includes(record.step.name) === true
  const reference = isUncompared ? undefined : run.spec.reference
  const runSoFar = recorder.memoize(() => record.toRun(record.stepsSoFar))
  const matchesReference = recorder.memoize(() => reference !== undefined && record.matchesReference(record.stepsSoFar))
  const hasFailed = (): boolean =>
    reference === undefined && (record.rejection !== undefined || operator.exits.length > 0)
  // A fault may do its damage a moment after everything looks right.
  const graceMs = (): number => (record.fired?.step === record.step.name ? idleQuietMs : 0)
  const awaitsInvariant = recorder.memoize(() => record.unmet().length > 0)
  const isOver = (quietMs: number): boolean => {
    if (hasFailed()) return true
    if (record.isApplying) return false
    if (!operator.isWatching) return quietMs >= Math.max(patienceMs, startMsMin)
    if (record.isLastUserStep && quietMs < firstWriteMs && !record.stepsSoFar.some(hasActed)) return false
    if (isUncompared && customSteps?.isDone?.(runSoFar(), quietMs) && !awaitsInvariant()) return true
    return quietMs >= patienceMs || (quietMs >= graceMs() && matchesReference())
  }
  await waitAndRecord(run, patienceMs, isOver)
  // An overdue step of the reference gets more time, to finish slow work or to show what keeps changing.
  const isLearning = run.spec.reference === undefined && !isUncompared
  for (
    let count = 0;
    isLearning && count < extensionsMax && !record.openPhase.isAtRest && record.phase.changes.length > 0;
    count++
  ) {
    record.openPhase.overdueAtMs ??= recorder.nowMs
    await waitAndRecord(run, patienceMs, isOver)
  }
  operator.stopExpecting()
  return record.openPhase.isAtRest && (reference === undefined ? !hasFailed() : matchesReference())
}

export async function waitForNextSecond({ clock, signal }: ActiveRun): Promise<void> {
  const remainingMs = clock.isFollowed
    ? 1_000 - (await clock.skip(1_000, { stepMsMax: 1_000 })).skippedMs
    : 1_000 - (Date.now() % 1_000)
  if (remainingMs > 0) await sleep(remainingMs, undefined, { signal })
}

/**
 * Until the schedule has created something, each step begins just before a tick. So no run depends on the time of day.
 */
export async function waitForSchedule({ record, clock, signal }: ActiveRun): Promise<void> {
  const { schedule } = record
  if (schedule?.anchorMs === undefined || hasScheduledObjects(record.toRun())) return
  const startMs = await clock.nowMs()
  const untilMs = startMs + msUntilLead(schedule, startMs)
  for (let leftMs = untilMs - startMs; leftMs > 0; leftMs = untilMs - (await clock.nowMs())) {
    const skippedMs = (await clock.check()) ? (await clock.skip(leftMs, { stepMsMax: leftMs })).skippedMs : 0
    await sleep(skippedMs > 0 ? 0 : Math.min(leftMs, idleQuietMs), undefined, { signal })
  }
}

export async function waitAfterRestart(
  run: ActiveRun,
  wasWrong: boolean,
  matchesReference: () => boolean
): Promise<void> {
  const patienceMs = wasWrong ? Math.min(restartTimeoutMs, run.spec.patienceMs) : run.spec.patienceMs
  await waitAndRecord(run, patienceMs, quietMs =>
    run.operator.isWatching ? quietMs >= patienceMs || matchesReference() : quietMs >= Math.max(patienceMs, startMsMin)
  )
  run.operator.stopExpecting()
}

/**
 * Waits, while a fault is active, until the operator has sent no write or command for longer than its longest idle
 * period in the same step of the reference. The wait is cut short if the operator keeps sending writes, which a stale
 * cache can cause.
 */
export async function waitUntilIdle(run: ActiveRun, quietMsMin = 0): Promise<void> {
  const { record, recorder, operator } = run
  if (!operator.isWatching)
    await waitUntilQuiet(run, { isOver: quietMs => operator.isWatching || quietMs >= startMsMin, limitMs: stepMsMax })
  const { silenceMs = 0, ms = 0, requests = [] } = record.referenceStep ?? {}
  const from = recorder.position
  const requiredIdleMs = (): number =>
    idleQuietMs + (record.isApplying ? stepBlockedMs : operator.leader.pid === undefined ? 0 : silenceMs)
  await waitUntilQuiet(run, {
    limitMs: idleWaitMsMax + ms,
    countsRequests: true,
    isOver: quietMs => quietMs >= Math.max(requiredIdleMs(), Math.min(quietMsMin, run.spec.patienceMs)),
    shouldAbort: () => recorder.since(from).requests.length > 2 * requests.length + idleRequestsMax
  })
}

/**
 * Resolves to the number of late writes. After a late write, it expects the timer's next tick, so it waits only a
 * little longer than the longest gap so far.
 */
export async function waitForLateWrites(run: ActiveRun, lateWaitMs: number): Promise<number> {
  const idleGaps = await waitAndRecord(run, lateWaitMs, (quietMs, ended) => {
    const forMs = ended.length === 0 ? lateWaitMs : 1.2 * Math.max(...ended) + restartTimeoutMs
    return ended.length >= lateWritesMax || quietMs >= forMs
  })
  return idleGaps.length
}

async function waitAndRecord(
  run: ActiveRun,
  patienceMs: number,
  isOver: IdleWaitOptions['isOver']
): Promise<readonly number[]> {
  const { referenceStep, openPhase } = run.record
  const limitMs = stepMsMax + 2 * patienceMs + (referenceStep?.ms ?? 0)
  const { isAtRest, idleGaps } = await waitUntilQuiet(run, { isOver, referenceStep, limitMs })
  openPhase.isAtRest = isAtRest
  openPhase.silenceMs = Math.max(openPhase.silenceMs, ...idleGaps)
  return idleGaps
}
