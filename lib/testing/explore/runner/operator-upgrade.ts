// Implements `upgrade` plans. The old version runs the steps up to and including the plan's step, and then the new
// version takes over.
//
// The old version has no reference, so each of its steps ends when it is idle. If it cannot run the steps, the plan has
// no verdict.

import { type Plan, redactedLogOf } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import { waitUntilQuiet } from './idle-detection.js'
import { hasActed } from './run-recorder.js'
import type { StepRunner } from './single-run-driver.js'
import { startMsMin } from './step-wait-durations.js'

/** The idle time after which a step counts as finished. It is the same as in the first runs of the new version. */
const quietMs = 3_000
const stepMsMax = 120_000

export async function runUpgrade(runner: StepRunner, plan: Plan): Promise<void> {
  const { environment, operator, record, recorder } = runner
  const oldVersion = await environment.oldVersion()
  operator.leader = oldVersion
  const fail = (problem: string): never => {
    const denied = recorder.operatorRequests.find(entry => entry.denied !== undefined)?.denied
    const hint = denied === undefined ? '' : `; --rbac does not allow it to ${denied.verb} ${denied.resource}`
    throw new ExploreError(
      'old-version',
      `the old version ${problem}${hint}`,
      'Check the command in --upgrade-from.',
      redactedLogOf(runner.run)
    )
  }
  while (record.steps.at(-1)?.name !== plan.step) {
    await runner.startStep()
    const isSettled = await waitForOldVersion(runner)
    const { name } = record.step
    if (operator.exits.length > 0) fail(`exits in step ${name}`)
    if (recorder.operatorRequests.length === 0) fail('sends no API requests')
    if (record.rejection !== undefined) fail(`cannot run step ${name}: ${record.rejection}`)
    if (!isSettled) fail(`never settles in step ${name}`)
    record.recordViolations([], 'old version')
    record.endStep(false)
  }
  if (!record.steps.some(hasActed)) fail(`changes nothing up to step ${plan.step}`)
  await operator.kill()
  await oldVersion.freeLeases()
  oldVersion.clear() // Clear the old version's log, so that a panic in it is not attributed to the new version.
  operator.leader = environment.operator
  runner.recordFired()
  await runner.restart()
  record.recordViolations(record.unmet())
}

async function waitForOldVersion(runner: StepRunner): Promise<boolean> {
  const { record, recorder, operator, spec } = runner
  const { referenceStep } = record
  const neededMs = (): number =>
    recorder.operatorRequests.length === 0
      ? startMsMin
      : Math.min(spec.patienceMs, quietMs + (referenceStep?.silenceMs ?? 0))
  const isOver = (idleMs: number): boolean => operator.exits.length > 0 || (!record.isApplying && idleMs >= neededMs())
  const { isAtRest: isSettled } = await waitUntilQuiet(runner, { isOver, limitMs: stepMsMax + neededMs() })
  operator.stopExpecting() // The old version does not have to watch the same resources as the new one.
  return isSettled
}
