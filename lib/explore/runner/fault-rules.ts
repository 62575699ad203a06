// Adds the API fault rules that implement an exploration's faults. Each rule affects only the operator.

import type { ChaosMethods, RuleHandle } from '../../testing/index.js'
import type { Plan, WriteName } from '../analysis/index.js'
import type { Runner } from './runner.js'

export type Rule = Parameters<ChaosMethods['api']>[0]

/** How long the operator's cache is kept stale. An operator that requeues after a second or two reconciles within this time. */
export const oldViewMs = 2_300

export const addRule = (runner: Runner, rule: Rule): Promise<RuleHandle> =>
  runner.cluster.chaos.api({ group: runner.environment.operator.group, ...rule })

/** Adds a rule that matches the request specified in the plan. */
export function addRequestRule(runner: Runner, { write }: Plan, effect: Rule): Promise<RuleHandle> {
  const { verb, resource, namespace, name, nth } = write as WriteName
  return addRule(runner, { verb, resource, ...(namespace && { namespace }), ...(name && { name }), nth, ...effect })
}

export async function addWriteRule(runner: Runner, plan: Plan, effect: Rule): Promise<RuleHandle> {
  const rule = await addRequestRule(runner, plan, { changes: true, ...effect })
  await runner.putWatchesAhead()
  return rule
}

/** Records that the fault started at the request that this rule matched. */
export async function fireAt(runner: Runner, rule: RuleHandle): Promise<void> {
  await runner.recorder.pull()
  const { asked, history } = runner.recorder
  const hit = asked.find(({ fault }) => fault === rule.id)
  if (hit === undefined) return runner.fire()
  const before = history.findLast(({ sequence, revision }) => sequence < hit.sequence && revision !== undefined)
  runner.fire(hit.revision === undefined ? before?.revision : hit.revision - 1, hit.atMs - hit.tookMs)
}
