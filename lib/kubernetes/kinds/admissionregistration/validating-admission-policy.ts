// Defines the ValidatingAdmissionPolicy kind, which validates requests with CEL expressions.

import type { AdmissionEnvironment } from '../../cel/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  byteLength,
  type Condition,
  column,
  type FieldError,
  qualifiedNameErrors
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import { defineKind, keepSpecAndMetadata, specAndMetadataFields, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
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
  allowsUnqualifiedFinalizers: true,
  ...policyDefinition(
    column('Validations', 'How many rules there are.', 'integer'),
    ({ spec }) => spec.validations?.length ?? 0
  ),
  subresources: [statusSubresource('ValidatingAdmissionPolicy')],
  statusResetFields: specAndMetadataFields,
  prepareForStatusUpdate: keepSpecAndMetadata,
  validate: validatePolicy,
  validateStatusUpdate: ({ status }, _old, gates) => {
    const validator = new FieldValidator('status', gates)
    validator.each(
      'typeChecking.expressionWarnings',
      status?.typeChecking?.expressionWarnings,
      (_validator, { fieldRef = '', warning }) => {
        validator.requireNonEmpty('warning', warning)
        validator.requireNonEmpty('fieldRef', fieldRef.trim())
      }
    )
    checkConditions(validator, status?.conditions)
    return validator.errors
  }
})

const annotationsMax = 20

function validatePolicy({ metadata, spec }: ValidatingAdmissionPolicy, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const { environment, messageEnvironment } = checkPolicy(validator, spec)
  const { validations = [], auditAnnotations = [] } = spec
  if (validations.length === 0 && auditAnnotations.length === 0) {
    const detail = 'validations or auditAnnotations must contain at least one item'
    validator.required('validations', detail)
    validator.required('auditAnnotations', detail)
  }
  validator.each('validations', validations, (_validator, rule) =>
    checkValidation(validator, rule, environment, messageEnvironment)
  )
  if (auditAnnotations.length > annotationsMax) {
    validator.invalid(
      'auditAnnotations',
      auditAnnotations,
      `must not have more than ${annotationsMax} auditAnnotations`
    )
  }
  const seen = new Set<string>()
  validator.each('auditAnnotations', auditAnnotations, (_validator, { key = '', valueExpression = '' }) => {
    checkAnnotation(validator, metadata.name, key, valueExpression.trim(), environment)
    if (seen.has(key)) validator.duplicate('key', key)
    seen.add(key)
  })
  return validator.errors
}

const reasons = ['Forbidden', 'Invalid', 'RequestEntityTooLarge']

function checkValidation(
  validator: FieldValidator,
  rule: NonNullable<ValidatingAdmissionPolicySpec['validations']>[number],
  environment: AdmissionEnvironment,
  messageEnvironment: AdmissionEnvironment
): void {
  const { expression = '', message = '', messageExpression = '', reason } = rule
  if (expression.trim() === '') validator.required('expression', 'expression is not specified')
  else checkExpression(validator, 'expression', expression, environment, ['bool'])
  const isBlank = (text: string): boolean => text !== '' && text.trim() === ''
  if (isBlank(messageExpression))
    validator.invalid('messageExpression', messageExpression, 'must be non-empty if specified')
  else if (messageExpression !== '')
    checkExpression(validator, 'messageExpression', messageExpression, messageEnvironment, ['string'])
  if (isBlank(message)) validator.invalid('message', message, 'must be non-empty if specified')
  else if (/[\n\r]/.test(message.trim())) validator.invalid('message', message, 'must not contain line breaks')
  validator.oneOfIfSet('reason', reason, reasons)
}

const expressionBytesMax = 5 * 1024

function checkAnnotation(
  validator: FieldValidator,
  policy = '',
  key: string,
  expression: string,
  environment: AdmissionEnvironment
): void {
  if (policy === '') validator.invalid('key', key, 'requires metadata.name be non-empty')
  else
    for (const message of qualifiedNameErrors(`${policy}/${key}`)) validator.invalid('key', `${policy}/${key}`, message)
  if (expression === '') validator.required('valueExpression', 'valueExpression is not specified')
  else if (byteLength(expression) > expressionBytesMax) {
    validator.required('valueExpression', `must not exceed ${expressionBytesMax} bytes in length`)
  } else checkExpression(validator, 'valueExpression', expression, environment, ['string', 'null'])
}
