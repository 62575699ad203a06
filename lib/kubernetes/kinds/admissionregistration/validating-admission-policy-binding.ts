// Defines the ValidatingAdmissionPolicyBinding kind, which sets where a policy applies, its parameters, and how violations are handled.

import { names } from '../../names/index.js'
import type { ApiObject, FieldError } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkPolicyBinding, type PolicyBindingSpec, policyBindingDefinition } from './policy-binding.js'

export interface ValidatingAdmissionPolicyBinding extends ApiObject {
  spec: PolicyBindingSpec & { validationActions?: string[] }
}

export const validatingAdmissionPolicyBindingKind: Kind<ValidatingAdmissionPolicyBinding> = defineKind<ValidatingAdmissionPolicyBinding>({
  ...names.validatingAdmissionPolicyBindings,
  anyFinalizer: true,
  ...policyBindingDefinition,
  validate: validateBinding
})

const actions = ['Audit', 'Deny', 'Warn']

function validateBinding({ spec }: ValidatingAdmissionPolicyBinding): readonly FieldError[] {
  const faults = new Faults('spec')
  checkPolicyBinding(faults, spec)
  const { validationActions: chosen = [] } = spec
  faults.each('validationActions', chosen, (_faults, action, _context, index) => {
    if (!actions.includes(action)) faults.notSupported('', action, actions)
    if (faults.isRepeated(chosen, index)) faults.duplicate('', action)
  })
  if (chosen.includes('Deny') && chosen.includes('Warn')) {
    const why = 'repeating the same validation failure information in the API response and headers serves no purpose'
    faults.invalid('validationActions', chosen, `must not contain both Deny and Warn (${why})`)
  }
  if (chosen.length === 0) faults.required('validationActions', 'at least one validation action is required')
  return faults.errors
}
