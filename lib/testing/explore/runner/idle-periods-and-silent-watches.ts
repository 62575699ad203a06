// Implements the plans that need the operator to follow the cluster's clock.

import { findAnomalies, type Reference, restTicks } from '../analysis/index.js'
import { waitUntilQuiet } from './idle-detection.js'
import { foregroundResources, type StepRunner } from './single-run-driver.js'
import { waitUntilIdle } from './step-wait-durations.js'

const restDefaultMs = 86_400_000
const stepsPerRest = 100
/** If the clock cannot advance for this much real time, we conclude that the operator never settles. */
const stuckMs = 20_000
/**
 * How long to wait for the operator to replace a silent watch. An API server ends every watch within an hour, so a
 * client that waits much longer has no timeout.
 */
const silenceMs = 70 * 60_000

export async function passIdleTime(runner: StepRunner): Promise<void> {
  const { record, recorder, clock, spec, signal } = runner
  const { schedule } = runner.record
  const { restMs = schedule === undefined ? restDefaultMs : restTicks * schedule.periodMs } = runner.environment.options
  if (!(await runner.settleStep())) return void (await runner.closeStep(false))
  runner.recordFired()
  const hasAnomaly = recorder.memoize(() =>
    findAnomalies(spec.reference as Reference, record.toRun(record.stepsSoFar)).some(({ isNote }) => !isNote)
  )
  const endMs = recorder.nowMs + restMs
  for (
    let steps = 0, movedMs = performance.now();
    recorder.nowMs < endMs && record.openPhase.isAtRest && !hasAnomaly();
  ) {
    signal.throwIfAborted()
    const reply = await clock.skip(endMs - recorder.nowMs, { steps, stepMsMax: restMs / stepsPerRest })
    steps = reply.steps
    if (reply.skippedMs > 0) movedMs = performance.now()
    record.openPhase.isAtRest = performance.now() - movedMs < stuckMs
    await recorder.pull()
    if (await runner.runPendingAction()) break
  }
  await waitUntilIdle(runner)
  await runner.closeStep(true)
}

export async function silenceWatches(runner: StepRunner): Promise<void> {
  const { record, recorder, cluster, operator } = runner
  const rule = await cluster.chaos.api({ group: operator.leader.group, resource: foregroundResources, watch: 'drop' })
  await waitUntilIdle(runner)
  await rule.heal()
  if ((await rule.hits()) > 0) runner.recordFired()
  await runner.startStep()
  const matchesReference = recorder.memoize(() => record.matchesReference(record.stepsSoFar))
  const isOver = (quietMs: number): boolean => !record.isApplying && (quietMs >= silenceMs || matchesReference())
  await waitUntilQuiet(runner, { isOver, referenceStep: record.referenceStep, limitMs: 2 * silenceMs })
  await runner.finishStep()
}
