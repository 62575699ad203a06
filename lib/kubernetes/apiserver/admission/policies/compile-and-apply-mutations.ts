// Compiles the mutations of a MutatingAdmissionPolicy and applies them to an object (apiserver, policy/mutating/patch).

import {
  AdmissionEnvironment,
  AdmissionEvaluator,
  type AdmissionVariables,
  admissionCostMax,
  BudgetExceeded,
  type CompiledExpression,
  findTypeNameError,
  MessageValue,
  valueToJson
} from '../../../cel/index.js'
import type { MutatingAdmissionPolicy } from '../../../kinds/index.js'
import {
  type ApiObject,
  applyJsonPatch,
  atomicPathsIn,
  checkApplySchema,
  type Json,
  mergeApplied
} from '../../../object/index.js'
import type { Scheme } from '../../apply/cross-version-ownership.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { type CompiledCondition, compileConditions } from '../cel-match-conditions.js'

export interface CompiledMutatingPolicy {
  readonly name: string
  readonly spec: MutatingAdmissionPolicy['spec']
  readonly environment: AdmissionEnvironment
  readonly conditions: readonly CompiledCondition[]
  readonly steps: readonly CompiledMutation[]
}

interface CompiledMutation {
  readonly isPatch: boolean
  readonly expression: string
  readonly compiled: CompiledExpression | string
}

export function compileMutatingPolicy(entry: CacheEntry): CompiledMutatingPolicy {
  const { metadata, spec } = entry.object() as MutatingAdmissionPolicy
  const environment = new AdmissionEnvironment({ hasParams: spec.paramKind !== undefined })
  for (const { name = '', expression = '' } of spec.variables ?? []) environment.define(name, expression)
  const steps = (spec.mutations ?? []).map(({ patchType, jsonPatch, applyConfiguration }) => {
    const isPatch = patchType === 'JSONPatch'
    const expression = ((isPatch ? jsonPatch : applyConfiguration)?.expression ?? '').trim()
    return {
      isPatch,
      expression,
      compiled: environment.compileMutation(expression, isPatch ? 'list(JSONPatch)' : 'Object')
    }
  })
  return {
    name: metadata.name ?? '',
    spec,
    environment,
    conditions: compileConditions(spec.matchConditions, environment),
    steps
  }
}

export type MutationResult = { readonly value: Json } | { readonly error: string }

/** `subject.object` must be in the version that the policy matched. It is not modified. */
export function applyMutation(
  scheme: Scheme,
  environment: AdmissionEnvironment,
  step: CompiledMutation,
  subject: AdmissionVariables,
  schemaName: string
): MutationResult {
  const object = subject.object as ApiObject & Record<string, unknown>
  let evaluated: ReturnType<AdmissionEvaluator['evaluate']>
  try {
    evaluated = new AdmissionEvaluator(environment, subject, admissionCostMax).evaluate(step.expression, step.compiled)
  } catch (error) {
    if (error instanceof BudgetExceeded) return { error: error.message }
    throw error
  }
  if ('error' in evaluated) return evaluated
  const patch = valueToJson(evaluated.value) as Json
  if (step.isPatch) return applyPatchOperations(object, evaluated.value, patch)
  const mismatch = findTypeNameError(evaluated.value, 'Object')
  if (mismatch !== undefined) return { error: `type mismatch: ${mismatch}` }
  const typed = { schemas: scheme.schemas, schemaName }
  const configuration = { ...(patch as Record<string, unknown>), apiVersion: object.apiVersion, kind: object.kind }
  const schemaError = checkApplySchema(configuration, typed)
  if (schemaError !== undefined)
    return { error: `error applying patch: failed to convert patch object to typed object: ${schemaError}` }
  const atomics = atomicPathsIn(configuration, typed)
  if (atomics.length > 0)
    return {
      error: `error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomics.join(', ')}`
    }
  return { value: mergeApplied(object, configuration, typed) as Json }
}

function applyPatchOperations(object: ApiObject, evaluated: unknown, operations: Json): MutationResult {
  const { items = [] } = evaluated as { items?: readonly unknown[] }
  for (const item of items) {
    const value = item instanceof MessageValue ? item.get('value') : undefined
    const mismatch = value instanceof MessageValue ? findTypeNameError(value, value.type.name) : undefined
    if (mismatch !== undefined) return { error: `type mismatch: ${mismatch}` }
  }
  const result = applyJsonPatch(object as unknown as Json, operations)
  if (result.ok) return result
  const { detail = result.error.message } = result
  // A failed `test` operation is not an error, because policies use it to skip a patch.
  return /^testing value .* failed$/s.test(detail)
    ? { value: object as unknown as Json }
    : { error: `JSON Patch: ${detail}` }
}
