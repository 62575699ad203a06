// Adds the API fault rules that implement an exploration's faults. Each rule affects only the operator.

import type { ChaosMethods, RuleHandle } from '../../index.js'
import type { Plan, RequestSelector } from '../analysis/index.js'
import type { StepRunner } from './single-run-driver.js'

type ApiRuleOptions = Parameters<ChaosMethods['api']>[0]

/**
 * How long the operator's cache is kept stale. An operator that requeues after a second or two reconciles within this
 * time.
 */
export const staleCacheMs = 2_300

export async function addRule(runner: StepRunner, options: ApiRuleOptions): Promise<RuleHandle> {
  const rule = await runner.cluster.chaos.api({ group: runner.environment.operator.group, ...options })
  runner.rules.push(rule)
  return rule
}

/** Adds a rule that matches the request specified in the plan. */
export function addRequestRule(runner: StepRunner, { write }: Plan, effect: ApiRuleOptions): Promise<RuleHandle> {
  const { verb, resource, namespace, name, nth } = write as RequestSelector
  return addRule(runner, { verb, resource, ...(namespace && { namespace }), ...(name && { name }), nth, ...effect })
}

export async function addWriteRule(runner: StepRunner, plan: Plan, effect: ApiRuleOptions): Promise<RuleHandle> {
  const rule = await addRequestRule(runner, plan, { changes: true, ...effect })
  await runner.delayWriteResponses()
  return rule
}

/** Records that the fault started at the request that this rule matched. */
export async function recordFiredAtRequest(runner: StepRunner, rule: RuleHandle): Promise<void> {
  await runner.recorder.pull()
  const { operatorRequests, history } = runner.recorder
  const matched = operatorRequests.find(({ fault }) => fault === rule.id)
  if (matched === undefined) return runner.recordFired()
  const before = history.findLast(({ sequence, revision }) => sequence < matched.sequence && revision !== undefined)
  runner.recordFired(
    matched.revision === undefined ? before?.revision : matched.revision - 1,
    matched.atMs - matched.tookMs
  )
}
