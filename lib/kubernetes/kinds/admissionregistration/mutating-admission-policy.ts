// Defines the MutatingAdmissionPolicy kind, which mutates objects with CEL expressions. Before 1.36 it is served as
// v1beta1, and only if that is enabled.

import type { AdmissionEnvironment } from '../../cel/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, column, type FieldError } from '../../object/index.js'
import { serveAsVersion } from '../bind-kind-to-feature-gates.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkPolicy, type PolicySpec, policyDefinition } from './policy.js'

export interface MutatingAdmissionPolicy extends ApiObject {
  spec: PolicySpec & { mutations?: Mutation[]; reinvocationPolicy?: string } // Never, IfNeeded
}

export interface Mutation {
  applyConfiguration?: { expression?: string }
  jsonPatch?: { expression?: string }
  patchType?: string // ApplyConfiguration, JSONPatch
}

export const mutatingAdmissionPolicyKind: Kind<MutatingAdmissionPolicy> = defineKind<MutatingAdmissionPolicy>({
  ...names.mutatingAdmissionPoliciesBeta,
  overridesForGates: gates =>
    gates.has('MutatingAdmissionPolicyV1')
      ? serveAsVersion(mutatingAdmissionPolicyKind, names.mutatingAdmissionPolicies)
      : {},
  gate: 'MutatingAdmissionPolicy',
  allowsUnqualifiedFinalizers: true,
  ...policyDefinition(
    column('Mutations', 'How many changes there are.', 'integer'),
    ({ spec }) => spec.mutations?.length ?? 0
  ),
  validate: validatePolicy
})

/** Only these operations have an object that can be mutated. */
export const mutableOperations = ['CREATE', 'UPDATE']
const reinvocationPolicies = ['IfNeeded', 'Never']
const patchTypes = ['ApplyConfiguration', 'JSONPatch']

function validatePolicy({ spec }: MutatingAdmissionPolicy, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const { environment } = checkPolicy(validator, spec, mutableOperations)
  if ((spec.mutations ?? []).length === 0) validator.required('mutations', 'mutations must contain at least one item')
  validator.each('mutations', spec.mutations, (_validator, mutation) => checkMutation(validator, mutation, environment))
  validator.oneOf('reinvocationPolicy', spec.reinvocationPolicy || undefined, reinvocationPolicies)
  return validator.errors
}

function checkMutation(
  validator: FieldValidator,
  { patchType = '', applyConfiguration, jsonPatch }: Mutation,
  environment: AdmissionEnvironment
): void {
  if (patchType === '') return validator.required('patchType')
  if (!patchTypes.includes(patchType)) return validator.notSupported('patchType', patchType, patchTypes)
  const isPatch = patchType === 'JSONPatch'
  const [selected, name] = isPatch ? [jsonPatch, 'jsonPatch'] : [applyConfiguration, 'applyConfiguration']
  const [other, otherName] = isPatch ? [applyConfiguration, 'applyConfiguration'] : [jsonPatch, 'jsonPatch']
  if (selected === undefined) validator.required(name, `must be specified when patchType is ${patchType}`)
  else {
    const expression = (selected.expression ?? '').trim()
    const compiled =
      expression === '' ? undefined : environment.compileMutation(expression, isPatch ? 'list(JSONPatch)' : 'Object')
    if (expression === '') validator.required(`${name}.expression`)
    else if (typeof compiled === 'string') validator.invalid(`${name}.expression`, expression, compiled)
  }
  if (other !== undefined)
    validator.invalid(otherName, `{${otherName}}`, `must not be specified when patchType is ${patchType}`)
}
