// Defines the MutatingAdmissionPolicyBinding kind, which selects the objects that a policy mutates and provides its
// parameters.

import { names } from '../../names/index.js'
import type { ApiObject, FieldError } from '../../object/index.js'
import { serveAsVersion } from '../bind-kind-to-feature-gates.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { mutableOperations } from './mutating-admission-policy.js'
import { checkOperations } from './policy.js'
import { checkPolicyBinding, type PolicyBindingSpec, policyBindingDefinition } from './policy-binding.js'

export interface MutatingAdmissionPolicyBinding extends ApiObject {
  spec: PolicyBindingSpec
}

export const mutatingAdmissionPolicyBindingKind: Kind<MutatingAdmissionPolicyBinding> =
  defineKind<MutatingAdmissionPolicyBinding>({
    ...names.mutatingAdmissionPolicyBindingsBeta,
    overridesForGates: gates =>
      gates.has('MutatingAdmissionPolicyV1')
        ? serveAsVersion(mutatingAdmissionPolicyBindingKind, names.mutatingAdmissionPolicyBindings)
        : {},
    gate: 'MutatingAdmissionPolicy',
    allowsUnqualifiedFinalizers: true,
    ...policyBindingDefinition,
    validate: validateBinding
  })

function validateBinding({ spec }: MutatingAdmissionPolicyBinding): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  checkPolicyBinding(validator, spec)
  if (spec.matchResources !== undefined)
    checkOperations(validator, 'matchResources', spec.matchResources, mutableOperations)
  return validator.errors
}
