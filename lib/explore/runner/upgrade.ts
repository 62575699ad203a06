// Implements `upgrade` plans. The old version runs the steps up to the plan's, and then the new one takes over.
//
// The old version has no reference, so each of its steps ends when it is idle. If it cannot run the steps, the plan has no verdict.

import type { Plan } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import { hasActed } from './run-record.js'
import type { Runner } from './runner.js'
import { startMsMin } from './step-waits.js'
import { waitUntilQuiet } from './wait.js'

/** The idle time after which a step counts as finished. It is the same as in the first runs of the new version. */
const quietMs = 3_000
const stepMsMax = 120_000

export async function upgrade(runner: Runner, plan: Plan): Promise<void> {
  const { environment, operator, record, recorder } = runner
  const old = await environment.oldVersion()
  operator.leader = old
  const fail = (problem: string): never => {
    const denied = recorder.asked.find(entry => entry.denied !== undefined)?.denied
    const hint = denied === undefined ? '' : `; --rbac does not allow it to ${denied.verb} ${denied.resource}`
    throw new ExploreError('old-version', `the old version ${problem}${hint}`, 'Check the command in --upgrade-from.', old.log)
  }
  while (record.steps.at(-1)?.name !== plan.step) {
    await runner.begin()
    const isAtRest = await waitForOldVersion(runner)
    const { name } = record.step
    if (operator.exits.length > 0) fail(`exits in step ${name}`)
    if (recorder.asked.length === 0) fail('sends no API requests')
    if (record.refusal !== undefined) fail(`cannot run step ${name}: ${record.refusal}`)
    if (!isAtRest) fail(`never settles in step ${name}`)
    record.noteBroken([], 'old version')
    record.endStep(false)
  }
  if (!record.steps.some(hasActed)) fail(`changes nothing up to step ${plan.step}`)
  await operator.kill()
  await old.freeLeases()
  old.clear() // Clear the old version's log, so that a panic in it is not attributed to the new version.
  operator.leader = environment.operator
  runner.fire()
  await runner.restart()
  record.noteBroken(record.unmet())
}

async function waitForOldVersion(runner: Runner): Promise<boolean> {
  const { record, recorder, operator, spec } = runner
  const { usual } = record
  const neededMs = (): number => (recorder.asked.length === 0 ? startMsMin : Math.min(spec.patienceMs, quietMs + (usual?.silenceMs ?? 0)))
  const isOver = (idleMs: number): boolean => operator.exits.length > 0 || (!record.isApplying && idleMs >= neededMs())
  const { isAtRest } = await waitUntilQuiet(runner, { isOver, limitMs: stepMsMax + neededMs() })
  operator.stopExpecting() // The old version does not have to watch the same resources as the new one.
  return isAtRest
}
