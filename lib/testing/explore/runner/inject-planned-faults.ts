// Implements each kind of plan. Each function runs the plan's step, injects the fault, records when it fired, and ends
// it.

import { hasSignals } from '../../../runtime/platform/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import type { KubernetesObject, Program, RuleHandle } from '../../index.js'
import { type DriftTarget, type Plan, type PlanKind, qualifiedResourceOf, stepsUser } from '../analysis/index.js'
import { lockResourceOf } from './cluster-recorder.js'
import { deleteIfExists } from './delete-if-exists.js'
import { addRequestRule, addRule, addWriteRule, recordFiredAtRequest, staleCacheMs } from './fault-rules.js'
import { waitUntilQuiet } from './idle-detection.js'
import { passIdleTime, silenceWatches } from './idle-periods-and-silent-watches.js'
import { runUpgrade } from './operator-upgrade.js'
import { causeConflict, failRequest, loseResponseWithLaggingWatch } from './request-faults.js'
import { foregroundResources, type StepRunner } from './single-run-driver.js'
import { waitUntilIdle } from './step-wait-durations.js'

type RunFault = (runner: StepRunner, plan: Plan) => Promise<unknown>

export const faultRunners: Readonly<Record<PlanKind, RunFault>> = {
  kill: killAfterWrite,
  refuse: async (runner, plan) => failRequest(runner, await addWriteRule(runner, plan, { fail: 500 })),
  lose: async (runner, plan) => failRequest(runner, await addWriteRule(runner, plan, { loseAnswer: true })),
  'lose-late': loseResponseWithLaggingWatch,
  read: async (runner, plan) => failRequest(runner, await addRequestRule(runner, plan, { fail: 500 })),
  conflict: causeConflict,
  late: delayWatch,
  gap: dropWatchEvents,
  break: breakWatches,
  down: applyWhileDown,
  overlap: applyDuringWrite,
  'old-list': serveStaleList,
  leader: failOverLeader,
  drift: driftChild,
  restart,
  upgrade: runUpgrade,
  rest: passIdleTime,
  silent: silenceWatches
}

/** Leases last 15 s by default, and 137 s on OpenShift. */
const leaseMsMax = 180_000
/**
 * The new leader is paused for up to this long, well within its lease, so that the old leader has a chance to write
 * first.
 */
const headStartMs = 2_000
/** The time that a cache gets to process the events that were held back. */
const catchUpMs = 300
const namedTargetsMax = 16

async function killAfterWrite(runner: StepRunner, plan: Plan): Promise<void> {
  const rule = await addWriteRule(runner, plan, { hold: 'after' })
  runner.onRuleFired(rule, async () => {
    await runner.operator.kill()
    await rule.heal()
    await recordFiredAtRequest(runner, rule)
    await runner.operator.start()
  })
  await runner.runStep()
}

async function delayWatch(runner: StepRunner, plan: Plan): Promise<void> {
  let hold: RuleHandle | undefined
  let hasHeldWrite = false
  let started = { revision: 0, atMs: 0 }
  const fallBehind = async (): Promise<void> => {
    started = { revision: runner.recorder.revision, atMs: Date.now() }
    hold = await addRule(runner, { resource: plan.resource as string, watch: 'hold' })
  }
  const wake = async (): Promise<void> => {
    hasHeldWrite = true
    await hold?.heal()
  }
  if (plan.write === undefined) await fallBehind()
  else {
    const write = await addWriteRule(runner, plan, { hold: 'before' })
    runner.onRuleFired(write, async () => {
      await fallBehind()
      // The held write has already passed the rules that lack `changes`, so the new rule matches the following write.
      if (plan.wakes) await duringNextWrite(runner, wake)
      await write.heal()
    })
  }
  await runner.startStep()
  await waitUntilIdle(runner, staleCacheMs)
  await runner.endFault()
  if (hold !== undefined && hasChanged(runner, plan.resource, started.revision)) {
    runner.recordFired(started.revision, started.atMs)
    if ((await hold.missed()) === 0) runner.recordMissed('event')
    else if (plan.wakes && !hasHeldWrite) runner.recordMissed('write')
  }
  await runner.finishStep()
}

/**
 * Whether anyone has changed the resource after revision `since`. Without a resource, whether the step has changed
 * anything.
 */
const hasChanged = ({ recorder }: StepRunner, resource: string | undefined, since: number): boolean =>
  recorder.history.some(
    entry =>
      (entry.revision ?? 0) > since &&
      (resource === undefined ? entry.user === stepsUser : resource.split(',').includes(qualifiedResourceOf(entry)))
  )

/**
 * Applies the step, and with `skips` the next one too, while the operator receives no events. Then `end` ends the
 * fault.
 */
async function applyWhileUnobserved(runner: StepRunner, plan: Plan, end: () => Promise<void>): Promise<void> {
  const { revision } = runner.recorder
  const atMs = Date.now()
  await runner.startStep()
  await waitUntilIdle(runner)
  // The operator cannot miss a step that needs it in order to complete, such as a step that calls its webhook.
  const isMissed = hasChanged(runner, plan.resource, revision) && !(plan.skips && runner.record.isApplying)
  if (isMissed) runner.recordFired(revision, atMs)
  if (isMissed && plan.skips) {
    runner.skipStep()
    await runner.startStep()
    await waitUntilIdle(runner)
  }
  await end()
  await runner.finishStep()
}

async function dropWatchEvents(runner: StepRunner, plan: Plan): Promise<void> {
  const resource = plan.resource ?? foregroundResources
  const rule = await addRule(runner, { resource, watch: 'gap' })
  await applyWhileUnobserved(runner, plan, async () => {
    await runner.operator.expectWatches(plan.resource === undefined ? runner.record.watched : plan.resource.split(','))
    // A client that asks for its old version again must get 410 again.
    await addRule(runner, { resource, watch: 'expire', before: runner.recorder.revision })
    await rule.heal()
  })
}

async function applyWhileDown(runner: StepRunner, plan: Plan): Promise<void> {
  await runner.operator.kill()
  await applyWhileUnobserved(runner, plan, () => runner.operator.start())
}

async function applyDuringWrite(runner: StepRunner, plan: Plan): Promise<void> {
  const [rule, { record }] = [await addWriteRule(runner, plan, { hold: 'after' }), runner]
  let isHeld = false
  runner.onRuleFired(rule, () => (isHeld = true))
  await runner.startStep()
  await waitUntilIdle(runner)
  if (isHeld && !record.isApplying) {
    await recordFiredAtRequest(runner, rule)
    runner.skipStep()
    await runner.startStep()
    await waitUntilQuiet(runner, { isOver: () => !record.isApplying, limitMs: headStartMs })
  }
  await rule.heal()
  await runner.finishStep()
}

async function breakWatches(runner: StepRunner, plan: Plan): Promise<void> {
  const mode = plan.how ?? 'end'
  if (mode !== 'silence') await runner.operator.expectWatches(runner.record.watched)
  const rule = await addRule(runner, { resource: foregroundResources, watch: mode })
  const end = async (): Promise<void> => {
    await runner.operator.expectWatches(runner.record.watched)
    await rule.heal()
  }
  if (mode === 'silence') return applyWhileUnobserved(runner, plan, end)
  // The runner's own waits would attribute an operator exit to the previous step.
  await runner.cluster.settled({ timeoutMs: headStartMs, signal: runner.signal }).catch(() => undefined)
  await rule.heal()
  if ((await rule.hits()) > 0) runner.recordFired()
  await runner.runStep()
}

/** Runs the step without a fault and, if it ends as expected, calls `action` within the same step. */
async function afterStepSettles(runner: StepRunner, action: () => Promise<void>): Promise<void> {
  if (!(await runner.settleStep())) return void (await runner.closeStep(false))
  await action()
  await runner.finishStep()
}

function serveStaleList(runner: StepRunner, plan: Plan): Promise<void> {
  const resource = plan.resource as string
  return afterStepSettles(runner, async () => {
    await runner.operator.kill()
    const staleRule = await addRule(runner, { resource, asOf: revisionOf(runner, plan) })
    const hold = await addRule(runner, { resource, watch: 'hold' })
    const { revision } = runner.recorder
    const atMs = Date.now()
    let hasHeldWrite = false
    if (plan.wakes)
      await duringNextWrite(runner, async () => {
        hasHeldWrite = true
        await staleRule.heal()
        await hold.heal()
      })
    await runner.operator.start()
    await waitUntilIdle(runner, staleCacheMs)
    await runner.endFault()
    if ((await staleRule.hits()) > 0) runner.recordFired(revision, atMs)
    if (plan.wakes && !hasHeldWrite) runner.recordMissed('write')
  })
}

/**
 * Holds the operator's next write while its cache catches up, so that one reconcile starts with stale data and ends
 * with current data.
 */
async function duringNextWrite(runner: StepRunner, catchUp: () => Promise<void>): Promise<void> {
  const rules: RuleHandle[] = []
  for (const target of targetsBesideLocks(runner))
    rules.push(await addRule(runner, { verb: 'create,update,patch,delete', ...target, hold: 'before', times: 1 }))
  const hits = async (): Promise<number> => Math.max(...(await Promise.all(rules.map(rule => rule.hits()))))
  runner.onRuleFired({ hits }, async () => {
    await catchUp()
    await runner.cluster
      .settled({ quietMs: catchUpMs, timeoutMs: headStartMs, signal: runner.signal })
      .catch(() => undefined)
    await runner.endFault()
  })
}

/**
 * A rule cannot exclude one object. So of a leader lock's kind, it names each other object that the operator has used.
 */
function targetsBesideLocks({ recorder }: StepRunner): { readonly resource: string; readonly name?: string }[] {
  const locks = [...recorder.leaderLocks.values()]
  const resources = [...new Set(locks.map(lockResourceOf))]
  const others = resources.flatMap(resource => {
    const names = new Set(
      recorder.operatorRequests.filter(entry => qualifiedResourceOf(entry) === resource).map(({ name }) => name)
    )
    return [...names]
      .filter(name => name !== '' && !locks.some(({ metadata }) => metadata.name === name))
      .map(name => ({ resource, name }))
  })
  return [
    { resource: [foregroundResources, ...resources.map(resource => `-${resource}`)].join() },
    ...others.slice(-namedTargetsMax)
  ]
}

function revisionOf({ revisions, recorder }: StepRunner, { asOf, resource }: Plan): number {
  const before = revisions.get(asOf?.step ?? '') ?? 0
  if (asOf?.moment === 'before') return before
  const end = revisions.values().find(revision => revision > before) ?? recorder.revision
  const stepWrites = recorder.history.filter(
    entry => entry.user === stepsUser && qualifiedResourceOf(entry) === resource
  )
  return stepWrites.findLast(({ revision = 0 }) => revision > before && revision <= end)?.revision ?? before
}

async function failOverLeader(runner: StepRunner): Promise<void> {
  const { recorder, operator } = runner
  const oldLeader = operator.leader
  const standby = await runner.environment.standby()
  const started = { revision: recorder.revision, atMs: Date.now() }
  const cut = await runner.cluster.chaos.api({ user: oldLeader.user, resource: 'leases', fail: 500 })
  await operator.start(standby)
  const takeover = () =>
    recorder.history.find(({ user, resource, changed }) => user === standby.user && resource === 'leases' && changed)
  const isOver = () => takeover() !== undefined || operator.exits.some(({ user }) => user === standby.user)
  await waitUntilQuiet(runner, { isOver, limitMs: leaseMsMax })
  const revision = takeover()?.revision
  // Once the old leader is cut off from its lease, it is expected to exit.
  runner.record.deposed = { user: oldLeader.user, revision: revision ?? Number.MAX_SAFE_INTEGER }
  if (revision === undefined) return
  runner.recordFired(started.revision, started.atMs)
  await waitUntilIdle(runner)
  const resumeStandby = oldLeader.pid === undefined ? undefined : await stall(runner, standby)
  await runner.startStep()
  await waitUntilQuiet(runner, { isOver: quietMs => quietMs >= catchUpMs, limitMs: headStartMs })
  await resumeStandby?.()
  await runner.finishStep()
  await operator.kill(oldLeader)
  await cut.heal()
}

/** Pauses a program, or holds its requests where processes cannot be paused. Returns the function that undoes this. */
async function stall({ cluster }: StepRunner, program: Program): Promise<() => unknown> {
  if (hasSignals) {
    program.pause()
    return () => program.resume()
  }
  const rule = await cluster.chaos.api({ user: program.user, hold: 'before' })
  return () => rule.heal()
}

function driftChild(runner: StepRunner, plan: Plan): Promise<void> {
  const { resource, namespace, name, path } = plan.child as DriftTarget
  const { recorder, cluster } = runner
  return afterStepSettles(runner, async () => {
    const operatorRevisions = new Set(
      recorder.operatorRequests.filter(entry => qualifiedResourceOf(entry) === resource).map(({ revision }) => revision)
    )
    const child = recorder.changes
      .filter(({ type, revision }) => type === 'created' && operatorRevisions.has(revision))
      .flatMap(({ object }) => recorder.checker.snapshot.ofUid(object.metadata.uid ?? '') ?? [])
      .find(({ metadata }) => (metadata.namespace ?? '') === namespace && matchesGlob(name, metadata.name ?? ''))
    if (child === undefined) return
    const { revision } = recorder
    // A webhook may reject the change. The operator has then protected its child, and the fault does not count as
    // fired.
    const isDone = await (path === undefined
      ? deleteIfExists(cluster.client, child)
      : cluster.client.patch(driftPatch(child, path))
    ).then(
      () => true,
      error => (error.name === 'ApiError' ? false : Promise.reject(error))
    )
    if (isDone) runner.recordFired(revision)
  })
}

function driftPatch(object: KubernetesObject, [section = '', field = '']: readonly string[]): KubernetesObject {
  const { apiVersion, kind, metadata } = object
  const value: unknown = object[section][field]
  const { name = '', namespace = '' } = metadata
  return {
    apiVersion,
    kind,
    metadata: { name, namespace },
    [section]: { [field]: typeof value === 'number' ? value + 1 : 'edited' }
  }
}

async function restart(runner: StepRunner): Promise<void> {
  if (!(await runner.runStep())) return
  runner.recordFired()
  await runner.restart()
}
