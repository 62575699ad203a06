// Implements the plans that need the operator to follow the cluster's clock.

import { alarmsOf, type Reference } from '../analysis/index.js'
import { foreground, type Runner } from './runner.js'
import { waitUntilIdle } from './step-waits.js'
import { waitUntilQuiet } from './wait.js'

const restDefaultMs = 86_400_000
const stepsPerRest = 100
/** If the clock cannot advance for this much real time, we conclude that the operator never settles. */
const stuckMs = 20_000
/**
 * How long to wait for the operator to replace a silent watch. An API server ends every watch within an hour, so a
 * client that waits much longer has no timeout.
 */
const silenceMs = 70 * 60_000

export async function rest(runner: Runner): Promise<void> {
  const { record, recorder, clock, spec, signal } = runner
  const { restMs = restDefaultMs } = runner.environment.options
  await runner.begin()
  if (!(await runner.waitForStepEnd())) return void (await runner.close(false))
  runner.fire()
  const hasAlarm = recorder.cached(() =>
    alarmsOf(spec.reference as Reference, record.toRun(record.stepsSoFar)).some(({ isNote }) => !isNote)
  )
  const endMs = recorder.nowMs + restMs
  for (let steps = 0, movedMs = performance.now(); recorder.nowMs < endMs && record.open.isAtRest && !hasAlarm(); ) {
    signal.throwIfAborted()
    const reply = await clock.skip(endMs - recorder.nowMs, { steps, stepMsMax: restMs / stepsPerRest })
    steps = reply.steps
    if (reply.skippedMs > 0) movedMs = performance.now()
    record.open.isAtRest = performance.now() - movedMs < stuckMs
    await recorder.pull()
    if (await runner.react()) break
  }
  await waitUntilIdle(runner)
  await runner.close(true)
}

export async function silent(runner: Runner): Promise<void> {
  const { record, recorder, cluster, operator } = runner
  const rule = await cluster.chaos.api({ group: operator.leader.group, resource: foreground, watch: 'drop' })
  await waitUntilIdle(runner)
  await rule.heal()
  if ((await rule.hits()) > 0) runner.fire()
  await runner.begin()
  const isRight = recorder.cached(() => record.isRight(record.stepsSoFar))
  const isOver = (quietMs: number): boolean => !record.isApplying && (quietMs >= silenceMs || isRight())
  await waitUntilQuiet(runner, { isOver, usual: record.usual, limitMs: 2 * silenceMs })
  await runner.finish()
}
