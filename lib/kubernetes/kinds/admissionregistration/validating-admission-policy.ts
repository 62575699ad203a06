// Defines the ValidatingAdmissionPolicy kind, which validates requests with CEL expressions.

import type { Environment } from '../../cel/index.js'
import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, byteLength, type Condition, column, type FieldError, qualifiedNameFaults } from '../../object/index.js'
import { checkConditions } from '../conditions.js'
import { defineKind, keepAllBeside, nothingButStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkExpression } from './match-rules.js'
import { checkPolicy, type PolicySpec, policyDefinition } from './policy.js'

export interface ValidatingAdmissionPolicy extends ApiObject {
  spec: ValidatingAdmissionPolicySpec
  status?: {
    conditions?: Condition[]
    observedGeneration?: number
    typeChecking?: { expressionWarnings?: { fieldRef?: string; warning?: string }[] }
  }
}

interface ValidatingAdmissionPolicySpec extends PolicySpec {
  auditAnnotations?: { key?: string; valueExpression?: string }[]
  validations?: { expression?: string; message?: string; messageExpression?: string; reason?: string }[]
}

export const validatingAdmissionPolicyKind: Kind<ValidatingAdmissionPolicy> = defineKind<ValidatingAdmissionPolicy>({
  ...names.validatingAdmissionPolicies,
  anyFinalizer: true,
  ...policyDefinition(column('Validations', 'How many rules there are.', 'integer'), ({ spec }) => spec.validations?.length ?? 0),
  subresources: [statusSubresource('ValidatingAdmissionPolicy')],
  statusResets: nothingButStatus,
  prepareForStatusUpdate: keepAllBeside,
  validate: validatePolicy,
  validateStatusUpdate: ({ status }, _old, gates) => {
    const faults = new Faults('status', gates)
    faults.each('typeChecking.expressionWarnings', status?.typeChecking?.expressionWarnings, (_faults, { fieldRef = '', warning }) => {
      faults.needs('warning', warning)
      faults.needs('fieldRef', fieldRef.trim())
    })
    checkConditions(faults, status?.conditions)
    return faults.errors
  }
})

const annotationsMax = 20

function validatePolicy({ metadata, spec }: ValidatingAdmissionPolicy, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  const { environment, ofMessages } = checkPolicy(faults, spec)
  const { validations = [], auditAnnotations = [] } = spec
  if (validations.length === 0 && auditAnnotations.length === 0) {
    const detail = 'validations or auditAnnotations must contain at least one item'
    faults.required('validations', detail)
    faults.required('auditAnnotations', detail)
  }
  faults.each('validations', validations, (_faults, rule) => checkValidation(faults, rule, environment, ofMessages))
  if (auditAnnotations.length > annotationsMax) {
    faults.invalid('auditAnnotations', auditAnnotations, `must not have more than ${annotationsMax} auditAnnotations`)
  }
  const seen = new Set<string>()
  faults.each('auditAnnotations', auditAnnotations, (_faults, { key = '', valueExpression = '' }) => {
    checkAnnotation(faults, metadata.name, key, valueExpression.trim(), environment)
    if (seen.has(key)) faults.duplicate('key', key)
    seen.add(key)
  })
  return faults.errors
}

const reasons = ['Forbidden', 'Invalid', 'RequestEntityTooLarge']

function checkValidation(
  faults: Faults,
  rule: NonNullable<ValidatingAdmissionPolicySpec['validations']>[number],
  environment: Environment,
  ofMessages: Environment
): void {
  const { expression = '', message = '', messageExpression = '', reason } = rule
  if (expression.trim() === '') faults.required('expression', 'expression is not specified')
  else checkExpression(faults, 'expression', expression, environment, ['bool'])
  const isBlank = (text: string): boolean => text !== '' && text.trim() === ''
  if (isBlank(messageExpression)) faults.invalid('messageExpression', messageExpression, 'must be non-empty if specified')
  else if (messageExpression !== '') checkExpression(faults, 'messageExpression', messageExpression, ofMessages, ['string'])
  if (isBlank(message)) faults.invalid('message', message, 'must be non-empty if specified')
  else if (/[\n\r]/.test(message.trim())) faults.invalid('message', message, 'must not contain line breaks')
  faults.oneOfGiven('reason', reason, reasons)
}

const expressionBytesMax = 5 * 1024

function checkAnnotation(faults: Faults, policy = '', key: string, expression: string, environment: Environment): void {
  if (policy === '') faults.invalid('key', key, 'requires metadata.name be non-empty')
  else for (const fault of qualifiedNameFaults(`${policy}/${key}`)) faults.invalid('key', `${policy}/${key}`, fault)
  if (expression === '') faults.required('valueExpression', 'valueExpression is not specified')
  else if (byteLength(expression) > expressionBytesMax) {
    faults.required('valueExpression', `must not exceed ${expressionBytesMax} bytes in length`)
  } else checkExpression(faults, 'valueExpression', expression, environment, ['string', 'null'])
}
