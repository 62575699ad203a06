// Implements each kind of plan. Each function runs the plan's step, injects the fault, records when it fired, and ends it.

import { matchesGlob } from '../../runtime/std/index.js'
import type { KubernetesObject, RuleHandle } from '../../testing/index.js'
import { type Child, type Plan, type PlanKind, resourceOf, stepsUser } from '../analysis/index.js'
import { addRule, addWriteRule, fireAt, oldViewMs, type Rule } from './fault-rules.js'
import { conflict, failRead, loseLate } from './request-faults.js'
import { foreground, type Runner } from './runner.js'
import { deleteIfThere } from './script.js'
import { waitUntilIdle } from './step-waits.js'
import { rest, silent } from './time-faults.js'
import { upgrade } from './upgrade.js'
import { waitUntilQuiet } from './wait.js'

type RunFault = (runner: Runner, plan: Plan) => Promise<unknown>

export const faults: Readonly<Record<PlanKind, RunFault>> = {
  kill,
  refuse: (runner, plan) => failWrite(runner, plan, { fail: 500 }),
  lose: (runner, plan) => failWrite(runner, plan, { loseAnswer: true }),
  'lose-late': loseLate,
  read: failRead,
  conflict,
  late,
  gap,
  break: breakWatches,
  down,
  'old-list': oldList,
  leader,
  drift,
  restart,
  upgrade,
  rest,
  silent
}

/** Leases last 15 s by default, and 137 s on OpenShift. */
const leaseMsMax = 180_000
/** The new leader is paused for this long, well within its lease, so that the old one does not simply lose the race. */
const headStartMs = 2_000
/** The time that a cache gets to process the events that were held back. */
const catchUpMs = 300

async function kill(runner: Runner, plan: Plan): Promise<void> {
  const rule = await addWriteRule(runner, plan, { hold: 'after' })
  runner.when(rule, async () => {
    await runner.operator.kill()
    await rule.heal()
    await fireAt(runner, rule)
    await runner.operator.start()
  })
  await runner.begin()
  await runner.finish()
}

async function failWrite(runner: Runner, plan: Plan, effect: Rule): Promise<void> {
  const rule = await addWriteRule(runner, plan, effect)
  runner.when(rule, () => fireAt(runner, rule))
  await runner.begin()
  await runner.finish()
}

async function late(runner: Runner, plan: Plan): Promise<void> {
  let hold: RuleHandle | undefined
  let began = { revision: 0, atMs: 0 }
  const fallBehind = async (): Promise<void> => {
    began = { revision: runner.recorder.revision, atMs: Date.now() }
    hold = await addRule(runner, { resource: plan.resource as string, watch: 'hold' })
  }
  if (plan.write === undefined) await fallBehind()
  else {
    const write = await addWriteRule(runner, plan, { hold: 'before' })
    runner.when(write, async () => {
      await fallBehind()
      // The held write has already passed the rules that lack `changes`, so the new rule matches the following write.
      if (plan.wakes) await duringNextWrite(runner, () => hold?.heal())
      await write.heal()
    })
  }
  await runner.begin()
  await waitUntilIdle(runner, oldViewMs)
  await hold?.heal()
  if (hold !== undefined && hasChanged(runner, plan.resource, began.revision)) runner.fire(began.revision, began.atMs)
  await runner.finish()
}

/** Whether anyone has changed the resource after revision `since`. Without a resource, whether the step has changed anything. */
const hasChanged = ({ recorder }: Runner, resource: string | undefined, since: number): boolean =>
  recorder.history.some(
    entry =>
      (entry.revision ?? 0) > since && (resource === undefined ? entry.user === stepsUser : resource.split(',').includes(resourceOf(entry)))
  )

/** Applies the step, and with `skips` the next one too, while the operator receives no events. Then `end` ends the fault. */
async function unheard(runner: Runner, plan: Plan, end: () => Promise<void>): Promise<void> {
  const { revision } = runner.recorder
  const atMs = Date.now()
  await runner.begin()
  await waitUntilIdle(runner)
  // The operator cannot miss a step that needs it in order to complete, such as a step that calls its webhook.
  const isMissed = hasChanged(runner, plan.resource, revision) && !(plan.skips && runner.record.isApplying)
  if (isMissed) runner.fire(revision, atMs)
  if (isMissed && plan.skips) {
    runner.skip()
    await runner.begin()
    await waitUntilIdle(runner)
  }
  await end()
  await runner.finish()
}

async function gap(runner: Runner, plan: Plan): Promise<void> {
  const resource = plan.resource ?? foreground
  const rule = await addRule(runner, { resource, watch: 'gap' })
  await unheard(runner, plan, async () => {
    await runner.operator.expectWatches(plan.resource === undefined ? runner.record.watched : plan.resource.split(','))
    // A client that asks for its old version again must get 410 again.
    await addRule(runner, { resource, watch: 'expire', before: runner.recorder.revision })
    await rule.heal()
  })
}

async function down(runner: Runner, plan: Plan): Promise<void> {
  await runner.operator.kill()
  await unheard(runner, plan, () => runner.operator.start())
}

async function breakWatches(runner: Runner, plan: Plan): Promise<void> {
  const how = plan.how ?? 'end'
  if (how !== 'silence') await runner.operator.expectWatches(runner.record.watched)
  const rule = await addRule(runner, { resource: foreground, watch: how })
  const end = async (): Promise<void> => {
    await runner.operator.expectWatches(runner.record.watched)
    await rule.heal()
  }
  if (how === 'silence') return unheard(runner, plan, end)
  // The runner's own waits would attribute an operator exit to the previous step.
  await runner.cluster.settled({ timeoutMs: headStartMs, signal: runner.signal }).catch(() => undefined)
  await rule.heal()
  if ((await rule.hits()) > 0) runner.fire()
  await runner.begin()
  await runner.finish()
}

/** Runs the step without a fault and, if it ends as expected, calls `action` within the same step. */
async function atRest(runner: Runner, action: () => Promise<void>): Promise<void> {
  await runner.begin()
  if (!(await runner.waitForStepEnd())) return void (await runner.close(false))
  await action()
  await runner.finish()
}

function oldList(runner: Runner, plan: Plan): Promise<void> {
  const resource = plan.resource as string
  return atRest(runner, async () => {
    await runner.operator.kill()
    const old = await addRule(runner, { resource, asOf: revisionOf(runner, plan) })
    const hold = await addRule(runner, { resource, watch: 'hold' })
    const { revision } = runner.recorder
    const atMs = Date.now()
    let catchingUp: Promise<unknown> | undefined
    const catchUp = (): Promise<unknown> => {
      catchingUp ??= old.heal().then(() => hold.heal())
      return catchingUp
    }
    if (plan.wakes) await duringNextWrite(runner, catchUp)
    await runner.operator.start()
    await waitUntilIdle(runner, oldViewMs)
    await catchUp()
    if ((await old.hits()) > 0) runner.fire(revision, atMs)
  })
}

/**
 * Holds the operator's next write while its cache catches up, so that one reconcile starts with stale data and ends
 * with current data.
 */
async function duringNextWrite(runner: Runner, catchUp: () => unknown): Promise<void> {
  const write = await addRule(runner, { verb: 'create,update,patch,delete', resource: foreground, hold: 'before', times: 1 })
  runner.when(write, async () => {
    await catchUp()
    await runner.cluster.settled({ quietMs: catchUpMs, timeoutMs: headStartMs, signal: runner.signal }).catch(() => undefined)
    await write.heal()
  })
}

function revisionOf({ revisions, recorder }: Runner, { asOf, resource }: Plan): number {
  const before = revisions.get(asOf?.step ?? '') ?? 0
  if (asOf?.moment === 'before') return before
  const end = [...revisions.values()].find(revision => revision > before) ?? recorder.revision
  const own = recorder.history.filter(entry => entry.user === stepsUser && resourceOf(entry) === resource)
  return own.findLast(({ revision = 0 }) => revision > before && revision <= end)?.revision ?? before
}

async function leader(runner: Runner): Promise<void> {
  const { recorder, operator } = runner
  const old = operator.leader
  const standby = await runner.environment.standby()
  const began = { revision: recorder.revision, atMs: Date.now() }
  const cut = await runner.cluster.chaos.api({ user: old.user, resource: 'leases', fail: 500 })
  await operator.start(standby)
  const taken = () => recorder.history.find(({ user, resource, changed }) => user === standby.user && resource === 'leases' && changed)
  const isOver = () => taken() !== undefined || operator.exits.some(({ user }) => user === standby.user)
  await waitUntilQuiet(runner, { isOver, limitMs: leaseMsMax })
  const revision = taken()?.revision
  // Once the old leader is cut off from its lease, it is expected to exit.
  runner.record.deposed = { user: old.user, revision: revision ?? Number.MAX_SAFE_INTEGER }
  if (revision === undefined) return
  runner.fire(began.revision, began.atMs)
  await waitUntilIdle(runner)
  if (old.pid !== undefined) standby.pause()
  await runner.begin()
  await waitUntilQuiet(runner, { isOver: quietMs => quietMs >= catchUpMs, limitMs: headStartMs })
  standby.resume()
  await runner.finish()
  await operator.kill(old)
  await cut.heal()
}

function drift(runner: Runner, plan: Plan): Promise<void> {
  const { resource, namespace, name, path } = plan.child as Child
  const { recorder, cluster } = runner
  return atRest(runner, async () => {
    const made = new Set(recorder.asked.filter(entry => resourceOf(entry) === resource).map(({ revision }) => revision))
    const child = recorder.changes
      .filter(({ type, revision }) => type === 'created' && made.has(revision))
      .flatMap(({ object }) => recorder.past.now.ofUid(object.metadata.uid ?? '') ?? [])
      .find(({ metadata }) => (metadata.namespace ?? '') === namespace && matchesGlob(name, metadata.name ?? ''))
    if (child === undefined) return
    const { revision } = recorder
    // A webhook may reject the change. The operator has then protected its child, and the fault does not count as fired.
    const isDone = await (path === undefined ? deleteIfThere(cluster.client, child) : cluster.client.patch(edited(child, path))).then(
      () => true,
      error => (error.name === 'ApiError' ? false : Promise.reject(error))
    )
    if (isDone) runner.fire(revision)
  })
}

function edited(object: KubernetesObject, [section = '', field = '']: readonly string[]): KubernetesObject {
  const { apiVersion, kind, metadata } = object
  const value: unknown = object[section][field]
  const { name = '', namespace = '' } = metadata
  return { apiVersion, kind, metadata: { name, namespace }, [section]: { [field]: typeof value === 'number' ? value + 1 : 'edited' } }
}

async function restart(runner: Runner): Promise<void> {
  await runner.begin()
  if (!(await runner.finish())) return
  runner.fire()
  await runner.restart()
}
