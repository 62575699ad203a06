// Expressions: what the names in the expressions of webhooks and policies stand for, and whether their conditions hold.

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
 * Runs `evaluate`, which must have no effects, with an `authorizer` in its subject. An expression cannot wait for a webhook: it is told no, and its
 * result is dropped. Once the webhook has answered, it runs again. Its cost limit bounds the number of its questions.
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
    const [first] = open.splice(0) // The later ones may follow from a wrong answer to it.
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
