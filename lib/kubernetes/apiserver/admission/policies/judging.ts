// Evaluates the expressions of a ValidatingAdmissionPolicy for one request (apiserver, policy/validating/validator.go).

import { admissionCostMax, BudgetExceeded, Evaluation, type Subject } from '../../../cel/index.js'
import { holds } from '../expressions.js'
import type { Policy, Rule } from './policy.js'

export interface Objection {
  readonly message: string
  /** This is absent if the expression could not be evaluated and the failure policy applied. */
  readonly reason?: string
  /** The index of the validation that failed. */
  readonly index?: number
}

const messageCharactersMax = 5 * 1024
const annotationCharactersMax = 10 * 1024

/** `annotate` receives the policy's audit annotations. */
export function objectionsOf(policy: Policy, subject: Subject, annotate: (key: string, value: string) => void): readonly Objection[] {
  const failsOpen = policy.spec.failurePolicy === 'Ignore'
  const unclear = (message: string): readonly Objection[] => (failsOpen ? [] : [{ message }])
  const matched = holds(policy.conditions, policy.environment, subject)
  if (matched === false) return []
  if (matched !== true) return unclear(matched)
  try {
    const evaluation = new Evaluation(policy.environment, subject, admissionCostMax)
    const broken = policy.rules.flatMap((rule, index): readonly (Objection | (Rule & { readonly index: number }))[] => {
      const result = evaluation.evaluate(rule.expression, rule.compiled)
      if ('fault' in result) return unclear(result.fault).map(one => ({ ...one, index }))
      return result.value === true ? [] : [{ ...rule, index }]
    })
    // Message expressions run after all validations, with the remaining cost budget.
    const spoken = broken.map(one =>
      'compiled' in one ? { message: messageOf(evaluation, one), reason: one.reason, index: one.index } : one
    )
    const ofAnnotations = new Evaluation(policy.environment, subject, admissionCostMax)
    const faults = policy.annotations.flatMap(({ key, expression, compiled }) => {
      const result = ofAnnotations.evaluate(expression, compiled)
      if ('fault' in result) return unclear(result.fault)
      if (typeof result.value === 'string') annotate(key, result.value.slice(0, annotationCharactersMax))
      return []
    })
    return [...spoken, ...faults]
  } catch (error) {
    if (error instanceof BudgetExceeded) return unclear(error.message)
    throw error
  }
}

function messageOf(evaluation: Evaluation, { expression, spoken, message }: Rule): string {
  const result = spoken === undefined ? undefined : evaluation.evaluate('', spoken)
  const said = result !== undefined && 'value' in result && typeof result.value === 'string' ? result.value.trim() : ''
  const isUsable = said !== '' && said.length <= messageCharactersMax && !said.includes('\n')
  return isUsable ? said : message || `failed expression: ${expression.trim()}`
}
