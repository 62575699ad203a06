// Defines the MutatingAdmissionPolicyBinding kind, which selects the objects that a policy mutates and provides its parameters.

import { names } from '../../names/index.js'
import type { ApiObject, FieldError } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import { graduated } from '../gated-kind.js'
import type { Kind } from '../kind.js'
import { changingOperations } from './mutating-admission-policy.js'
import { checkOperations } from './policy.js'
import { checkPolicyBinding, type PolicyBindingSpec, policyBindingDefinition } from './policy-binding.js'

export interface MutatingAdmissionPolicyBinding extends ApiObject {
  spec: PolicyBindingSpec
}

export const mutatingAdmissionPolicyBindingKind: Kind<MutatingAdmissionPolicyBinding> = defineKind<MutatingAdmissionPolicyBinding>({
  ...names.mutatingAdmissionPolicyBindingsBeta,
  varies: gates =>
    gates.has('MutatingAdmissionPolicyV1') ? graduated(mutatingAdmissionPolicyBindingKind, names.mutatingAdmissionPolicyBindings) : {},
  gate: 'MutatingAdmissionPolicy',
  anyFinalizer: true,
  ...policyBindingDefinition,
  validate: validateBinding
})

function validateBinding({ spec }: MutatingAdmissionPolicyBinding): readonly FieldError[] {
  const faults = new Faults('spec')
  checkPolicyBinding(faults, spec)
  if (spec.matchResources !== undefined) checkOperations(faults, 'matchResources', spec.matchResources, changingOperations)
  return faults.errors
}
