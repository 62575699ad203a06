// Binds the variables of the CEL expressions in webhooks and policies, and evaluates their match conditions.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type AccessCheckRequest,
  type AdmissionEnvironment,
  AdmissionEvaluator,
  type AdmissionVariables,
  Authorizer,
  BudgetExceeded,
  type CompiledExpression,
  matchConditionsCostMax
} from '../../cel/index.js'
import type { MatchCondition } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { serviceAccount } from '../authentication/user.js'
import { type AuthorizationVerdict, verdictOf } from '../authorization/authorizer.js'
import type { AdmissionAttributes, ResourceIdentity } from './attributes.js'
import type { PluginContext } from './plugin.js'
import { buildAdmissionRequest } from './webhooks/admission-review.js'

export interface VersionedObjects {
  readonly object: ApiObject | undefined
  readonly old: ApiObject | undefined
}

export const subjectOf = (
  attributes: AdmissionAttributes,
  identity: ResourceIdentity,
  { object, old }: VersionedObjects
): AdmissionVariables => ({
  object,
  oldObject: old,
  request: buildAdmissionRequest(attributes, identity)
})

/**
 * Runs `evaluate`, which must have no side effects, with an `authorizer` variable. An expression cannot wait for an
 * authorization webhook, so such a check is denied provisionally and the result is discarded. The expression runs again
 * once the webhook has responded. Its cost limit bounds the number of checks.
 */
export function* evaluateWithAuthorizer<T>(
  context: PluginContext,
  attributes: AdmissionAttributes,
  subject: AdmissionVariables,
  evaluate: (subject: AdmissionVariables) => T
): Flow<T> {
  const { admission, requested, subresource, namespace, name } = attributes
  const verdicts = new Map<string, AuthorizationVerdict>()
  const pending: [key: string, asking: Flow<AuthorizationVerdict>][] = []
  const authorize = (check: AccessCheckRequest) => {
    const { account, ...access } = check
    const key = JSON.stringify(check)
    const user = account === undefined ? admission.call.user : serviceAccount(account.namespace, account.name)
    const verdict = verdicts.get(key) ?? verdictOf(context.authorization, user, access)
    if ('decision' in verdict) return { allowed: verdict.decision === 'allow', reason: verdict.reason ?? '' }
    pending.push([key, verdict])
    return { allowed: false, reason: '' }
  }
  const authorizer = new Authorizer(authorize, {
    group: requested.resource.group,
    resource: requested.resource.resource,
    subresource,
    namespace,
    name
  })
  for (;;) {
    const result = evaluate({ ...subject, gates: context.gates, authorizer })
    // Resolve only the first check, because later ones may result from its provisional denial.
    const [first] = pending.splice(0)
    if (first === undefined) return result
    verdicts.set(first[0], yield* first[1])
  }
}

export interface CompiledCondition {
  readonly expression: string
  readonly compiled: CompiledExpression | string
}

export const compileConditions = (
  conditions: readonly MatchCondition[] | undefined,
  environment: AdmissionEnvironment
): readonly CompiledCondition[] =>
  (conditions ?? []).map(({ expression = '' }) => ({ expression, compiled: environment.compile(expression, ['bool']) }))

/**
 * Returns false if any condition is false, even if others fail to evaluate. Otherwise returns true, or the evaluation
 * errors as a message.
 */
export function evaluateConditions(
  conditions: readonly CompiledCondition[],
  environment: AdmissionEnvironment,
  subject: AdmissionVariables
): boolean | string {
  if (conditions.length === 0) return true
  const evaluation = new AdmissionEvaluator(environment, subject, matchConditionsCostMax)
  const problems: string[] = []
  try {
    for (const { expression, compiled } of conditions) {
      const result = evaluation.evaluate(expression, compiled)
      if ('error' in result) problems.push(result.error)
      else if (result.value === false) return false
    }
  } catch (error) {
    if (error instanceof BudgetExceeded) return error.message
    throw error
  }
  return problems.length === 0 ? true : problems.length === 1 ? (problems[0] as string) : `[${problems.join(', ')}]`
}
