// Binds the variables of the CEL expressions in webhooks and policies, and evaluates their match conditions.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type AccessQuestion,
  Authorizer,
  BudgetExceeded,
  type Compiled,
  type Environment,
  Evaluation,
  matchCostMax,
  type Subject
} from '../../cel/index.js'
import type { MatchCondition } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { serviceAccount } from '../authentication/user.js'
import { type Verdict, verdictOf } from '../authorization/authorizer.js'
import type { Attributes, Named } from './attributes.js'
import type { PluginContext } from './plugin.js'
import { requestOf } from './webhooks/review.js'

export interface Shown {
  readonly object: ApiObject | undefined
  readonly old: ApiObject | undefined
}

export const subjectOf = (attributes: Attributes, named: Named, { object, old }: Shown): Subject => ({
  object,
  oldObject: old,
  request: requestOf(attributes, named)
})

/**
 * Runs `evaluate`, which must have no side effects, with an `authorizer` variable. An expression cannot wait for an
 * authorization webhook, so such a check is denied provisionally and the result is discarded. The expression runs again
 * once the webhook has responded. Its cost limit bounds the number of checks.
 */
export function* evaluated<T>(
  context: PluginContext,
  attributes: Attributes,
  subject: Subject,
  evaluate: (subject: Subject) => T
): Flow<T> {
  const { admission, asked, subresource, namespace, name } = attributes
  const answers = new Map<string, Verdict>()
  const open: [key: string, asking: Flow<Verdict>][] = []
  const authorize = (question: AccessQuestion) => {
    const { account, ...wanted } = question
    const key = JSON.stringify(question)
    const user = account === undefined ? admission.call.user : serviceAccount(account.namespace, account.name)
    const verdict = answers.get(key) ?? verdictOf(context.authorization, user, wanted)
    if ('decision' in verdict) return { allowed: verdict.decision === 'allow', reason: verdict.reason ?? '' }
    open.push([key, verdict])
    return { allowed: false, reason: '' }
  }
  const authorizer = new Authorizer(authorize, {
    group: asked.resource.group,
    resource: asked.resource.resource,
    subresource,
    namespace,
    name
  })
  for (;;) {
    const result = evaluate({ ...subject, gates: context.gates, authorizer })
    const [first] = open.splice(0) // Resolve only the first check, because later ones may result from its provisional denial.
    if (first === undefined) return result
    answers.set(first[0], yield* first[1])
  }
}

export interface Condition {
  readonly expression: string
  readonly compiled: Compiled | string
}

export const conditionsOf = (conditions: readonly MatchCondition[] | undefined, environment: Environment): readonly Condition[] =>
  (conditions ?? []).map(({ expression = '' }) => ({ expression, compiled: environment.compile(expression, ['bool']) }))

/**
 * Returns false if any condition is false, even if others fail to evaluate. Otherwise returns true, or the evaluation
 * errors as a message.
 */
export function holds(conditions: readonly Condition[], environment: Environment, subject: Subject): boolean | string {
  if (conditions.length === 0) return true
  const evaluation = new Evaluation(environment, subject, matchCostMax)
  const faults: string[] = []
  try {
    for (const { expression, compiled } of conditions) {
      const result = evaluation.evaluate(expression, compiled)
      if ('fault' in result) faults.push(result.fault)
      else if (result.value === false) return false
    }
  } catch (error) {
    if (error instanceof BudgetExceeded) return error.message
    throw error
  }
  return faults.length === 0 ? true : faults.length === 1 ? (faults[0] as string) : `[${faults.join(', ')}]`
}
