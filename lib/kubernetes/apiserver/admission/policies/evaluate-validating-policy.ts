// Evaluates the expressions of a ValidatingAdmissionPolicy for one request (apiserver, policy/validating/validator.go).

import { AdmissionEvaluator, type AdmissionVariables, admissionCostMax, BudgetExceeded } from '../../../cel/index.js'
import { evaluateConditions } from '../cel-match-conditions.js'
import type { CompiledValidatingPolicy, CompiledValidation } from './compiled-policy.js'

export interface PolicyViolation {
  readonly message: string
  /** This is absent if the expression could not be evaluated and the failure policy applied. */
  readonly reason?: string
  /** The index of the validation that failed. */
  readonly index?: number
}

const messageCharactersMax = 5 * 1024
const annotationCharactersMax = 10 * 1024

/** `annotate` receives the policy's audit annotations. */
export function evaluatePolicy(
  policy: CompiledValidatingPolicy,
  subject: AdmissionVariables,
  annotate: (key: string, value: string) => void
): readonly PolicyViolation[] {
  const failsOpen = policy.spec.failurePolicy === 'Ignore'
  const onEvaluationError = (message: string): readonly PolicyViolation[] => (failsOpen ? [] : [{ message }])
  const matched = evaluateConditions(policy.conditions, policy.environment, subject)
  if (matched === false) return []
  if (matched !== true) return onEvaluationError(matched)
  try {
    const evaluation = new AdmissionEvaluator(policy.environment, subject, admissionCostMax)
    const failed = policy.rules.flatMap(
      (rule, index): readonly (PolicyViolation | (CompiledValidation & { readonly index: number }))[] => {
        const result = evaluation.evaluate(rule.expression, rule.compiled)
        if ('error' in result) return onEvaluationError(result.error).map(failure => ({ ...failure, index }))
        return result.value === true ? [] : [{ ...rule, index }]
      }
    )
    // Message expressions run after all validations, with the remaining cost budget.
    const violations = failed.map(failure =>
      'compiled' in failure
        ? { message: messageOf(evaluation, failure), reason: failure.reason, index: failure.index }
        : failure
    )
    const annotationEvaluation = new AdmissionEvaluator(policy.environment, subject, admissionCostMax)
    const annotationErrors = policy.annotations.flatMap(({ key, expression, compiled }) => {
      const result = annotationEvaluation.evaluate(expression, compiled)
      if ('error' in result) return onEvaluationError(result.error)
      if (typeof result.value === 'string') annotate(key, result.value.slice(0, annotationCharactersMax))
      return []
    })
    return [...violations, ...annotationErrors]
  } catch (error) {
    if (error instanceof BudgetExceeded) return onEvaluationError(error.message)
    throw error
  }
}

function messageOf(
  evaluation: AdmissionEvaluator,
  { expression, messageExpression, message }: CompiledValidation
): string {
  const result = messageExpression === undefined ? undefined : evaluation.evaluate('', messageExpression)
  const text = result !== undefined && 'value' in result && typeof result.value === 'string' ? result.value.trim() : ''
  const isUsable = text !== '' && text.length <= messageCharactersMax && !text.includes('\n')
  return isUsable ? text : message || `failed expression: ${expression.trim()}`
}
