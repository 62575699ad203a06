// Implements the plans that fail one request. A rule that holds a write or a watch is healed by the callback that runs
// when the fault fires, so the fault does not outlast its step.

import type { OpenRequest } from '../../../kubernetes/apiserver/index.js'
import { ApiError, type Client, fetchOpenRequests, type RuleHandle } from '../../index.js'
import type { Plan } from '../analysis/index.js'
import { addRule, addWriteRule, recordFiredAtRequest, staleCacheMs } from './fault-rules.js'
import type { StepRunner } from './single-run-driver.js'
import { waitUntilIdle } from './step-wait-durations.js'

export async function loseResponseWithLaggingWatch(runner: StepRunner, plan: Plan): Promise<void> {
  // Both rules count the same writes. The first holds the write until the watch lags, and passes it on to the second.
  const write = await addWriteRule(runner, plan, { hold: 'before' })
  const lost = await addWriteRule(runner, plan, { loseAnswer: true })
  runner.onRuleFired(write, async () => {
    const lag = await addRule(runner, { resource: plan.resource as string, watch: 'hold' })
    await write.heal()
    await waitUntilIdle(runner, staleCacheMs)
    await Promise.all([lag.heal(), lost.heal()])
    if ((await lost.hits()) > 0) await recordFiredAtRequest(runner, lost)
    if ((await lag.missed()) === 0) runner.recordMissed('event')
  })
  await runner.runStep()
}

export async function failRequest(runner: StepRunner, rule: RuleHandle): Promise<void> {
  runner.onRuleFired(rule, () => recordFiredAtRequest(runner, rule))
  await runner.runStep()
}

export async function causeConflict(runner: StepRunner, plan: Plan): Promise<void> {
  const { cluster, recorder, environment } = runner
  const rule = await addWriteRule(runner, plan, { hold: 'before' })
  runner.onRuleFired(rule, async () => {
    await rule.held()
    const held = (await fetchOpenRequests(cluster, { group: environment.operator.group })).find(
      ({ state }) => state === 'held'
    )
    // A webhook may forbid the change. The write then succeeds, and the fault has not fired.
    if (held !== undefined)
      await touch(cluster.client, held).catch(error => (error instanceof ApiError ? undefined : Promise.reject(error)))
    await rule.heal()
    await waitUntilIdle(runner)
    if (recorder.operatorRequests.some(({ fault, code }) => fault === rule.id && code === 409))
      await recordFiredAtRequest(runner, rule)
  })
  await runner.runStep()
}

/**
 * Gives the object a new resource version by adding a field manager, as another client's server-side apply does. A
 * label or an annotation would not do, even if it were removed again: operators copy those to their children, and the
 * copies would differ from the reference.
 */
async function touch(client: Client, { apiGroup, resource, namespace, name }: OpenRequest): Promise<void> {
  const path = `${await findApiRoot(client, apiGroup, resource)}${namespace && resource !== 'namespaces' ? `/namespaces/${namespace}` : ''}/${resource}/${name}`
  const { apiVersion, metadata } = await client.request('GET', path)
  const fieldsV1 = { 'f:metadata': { 'f:annotations': { 'f:kabuki.dev/conflict': {} } } }
  const manager = { manager: 'someone-else', operation: 'Apply', apiVersion, fieldsType: 'FieldsV1', fieldsV1 }
  const managedFields = [...(metadata.managedFields ?? []), manager]
  await client.request('PATCH', path, { metadata: { managedFields } }, 'application/merge-patch+json')
}

/** A group's preferred version need not have all of its resources. */
async function findApiRoot(client: Client, group: string, resource: string): Promise<string> {
  for (const { groupVersion } of group === '' ? [] : (await client.request('GET', `/apis/${group}`)).versions) {
    const { resources } = await client.request('GET', `/apis/${groupVersion}`)
    if (resources.some(({ name }: { name: string }) => name === resource)) return `/apis/${groupVersion}`
  }
  return '/api/v1'
}
