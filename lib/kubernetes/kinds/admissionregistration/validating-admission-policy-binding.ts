// Defines the ValidatingAdmissionPolicyBinding kind, which sets where a policy applies, its parameters, and how
// violations are handled.

import { names } from '../../names/index.js'
import type { ApiObject, FieldError } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkPolicyBinding, type PolicyBindingSpec, policyBindingDefinition } from './policy-binding.js'

export interface ValidatingAdmissionPolicyBinding extends ApiObject {
  spec: PolicyBindingSpec & { validationActions?: string[] }
}

export const validatingAdmissionPolicyBindingKind: Kind<ValidatingAdmissionPolicyBinding> =
  defineKind<ValidatingAdmissionPolicyBinding>({
    ...names.validatingAdmissionPolicyBindings,
    allowsUnqualifiedFinalizers: true,
    ...policyBindingDefinition,
    validate: validateBinding
  })

const supportedActions = ['Audit', 'Deny', 'Warn']

function validateBinding({ spec }: ValidatingAdmissionPolicyBinding): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  checkPolicyBinding(validator, spec)
  const { validationActions = [] } = spec
  validator.each('validationActions', validationActions, (_validator, action, _context, index) => {
    if (!supportedActions.includes(action)) validator.notSupported('', action, supportedActions)
    if (validator.isRepeated(validationActions, index)) validator.duplicate('', action)
  })
  if (validationActions.includes('Deny') && validationActions.includes('Warn')) {
    const reason = 'repeating the same validation failure information in the API response and headers serves no purpose'
    validator.invalid('validationActions', validationActions, `must not contain both Deny and Warn (${reason})`)
  }
  if (validationActions.length === 0)
    validator.required('validationActions', 'at least one validation action is required')
  return validator.errors
}
