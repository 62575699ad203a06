// Defines the MutatingAdmissionPolicy kind, which mutates objects with CEL expressions. Before 1.36 it is served as
// v1beta1, and only if that is enabled.

import type { Environment } from '../../cel/index.js'
import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, column, type FieldError } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import { graduated } from '../gated-kind.js'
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
  varies: gates => (gates.has('MutatingAdmissionPolicyV1') ? graduated(mutatingAdmissionPolicyKind, names.mutatingAdmissionPolicies) : {}),
  gate: 'MutatingAdmissionPolicy',
  anyFinalizer: true,
  ...policyDefinition(column('Mutations', 'How many changes there are.', 'integer'), ({ spec }) => spec.mutations?.length ?? 0),
  validate: validatePolicy
})

/** Only these operations have an object that can be mutated. */
export const changingOperations = ['CREATE', 'UPDATE']
const reinvocations = ['IfNeeded', 'Never']
const patchTypes = ['ApplyConfiguration', 'JSONPatch']

function validatePolicy({ spec }: MutatingAdmissionPolicy, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  const { environment } = checkPolicy(faults, spec, changingOperations)
  if ((spec.mutations ?? []).length === 0) faults.required('mutations', 'mutations must contain at least one item')
  faults.each('mutations', spec.mutations, (_faults, mutation) => checkMutation(faults, mutation, environment))
  faults.oneOf('reinvocationPolicy', spec.reinvocationPolicy || undefined, reinvocations)
  return faults.errors
}

function checkMutation(faults: Faults, { patchType = '', applyConfiguration, jsonPatch }: Mutation, environment: Environment): void {
  if (patchType === '') return faults.required('patchType')
  if (!patchTypes.includes(patchType)) return faults.notSupported('patchType', patchType, patchTypes)
  const isPatch = patchType === 'JSONPatch'
  const [own, name] = isPatch ? [jsonPatch, 'jsonPatch'] : [applyConfiguration, 'applyConfiguration']
  const [other, otherName] = isPatch ? [applyConfiguration, 'applyConfiguration'] : [jsonPatch, 'jsonPatch']
  if (own === undefined) faults.required(name, `must be specified when patchType is ${patchType}`)
  else {
    const expression = (own.expression ?? '').trim()
    const compiled = expression === '' ? undefined : environment.compileMutation(expression, isPatch ? 'list(JSONPatch)' : 'Object')
    if (expression === '') faults.required(`${name}.expression`)
    else if (typeof compiled === 'string') faults.invalid(`${name}.expression`, expression, compiled)
  }
  if (other !== undefined) faults.invalid(otherName, `{${otherName}}`, `must not be specified when patchType is ${patchType}`)
}
