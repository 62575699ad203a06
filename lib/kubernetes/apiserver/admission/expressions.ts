// Expressions: what the names in the expressions of webhooks and policies stand for, and whether their conditions hold.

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
import { verdictOf } from '../authorization/authorizer.js'
import type { Attributes, Named } from './attributes.js'
import type { PluginContext } from './plugin.js'
import { requestOf } from './webhooks/review.js'

export interface Shown {
  readonly object: ApiObject | undefined
  readonly old: ApiObject | undefined
}

export function subjectOf(context: PluginContext, attributes: Attributes, named: Named, { object, old }: Shown): Subject {
  return { object, oldObject: old, request: requestOf(attributes, named), authorizer: authorizerOf(context, attributes) }
}

function authorizerOf(
  context: PluginContext,
  { admission: { call }, asked: { resource }, subresource, namespace, name }: Attributes
): Authorizer {
  const authorize = ({ account, ...attributes }: AccessQuestion) => {
    const user = account === undefined ? call.user : serviceAccount(account.namespace, account.name)
    const { decision, reason = '' } = verdictOf(context.authorization, user, attributes)
    return { allowed: decision === 'allow', reason }
  }
  return new Authorizer(authorize, { group: resource.group, resource: resource.resource, subresource, namespace, name })
}

export interface Condition {
  readonly expression: string
  readonly compiled: Compiled | string
}

export const conditionsOf = (conditions: readonly MatchCondition[] | undefined, environment: Environment): readonly Condition[] =>
  (conditions ?? []).map(({ expression = '' }) => ({ expression, compiled: environment.compile(expression, ['bool']) }))

/** One that is false decides, whatever is wrong with the others. A text says why it cannot be told. */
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
