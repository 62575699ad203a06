// Compiles the mutations of a MutatingAdmissionPolicy and applies them to an object (apiserver, policy/mutating/patch).

import {
  admissionCostMax,
  BudgetExceeded,
  type Compiled,
  Environment,
  Evaluation,
  jsonOf,
  Message,
  misnamed,
  type Subject
} from '../../../cel/index.js'
import type { MutatingAdmissionPolicy } from '../../../kinds/index.js'
import { type ApiObject, applyJsonPatch, atomicsIn, conformityFault, type Json, mergeStated } from '../../../object/index.js'
import type { Scheme } from '../../apply/versions.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { type Condition, conditionsOf } from '../expressions.js'

export interface Mutations {
  readonly name: string
  readonly spec: MutatingAdmissionPolicy['spec']
  readonly environment: Environment
  readonly conditions: readonly Condition[]
  readonly steps: readonly Step[]
}

interface Step {
  readonly isPatch: boolean
  readonly expression: string
  readonly compiled: Compiled | string
}

export function readMutations(entry: Entry): Mutations {
  const { metadata, spec } = entry.object() as MutatingAdmissionPolicy
  const environment = new Environment({ hasParams: spec.paramKind !== undefined })
  for (const { name = '', expression = '' } of spec.variables ?? []) environment.define(name, expression)
  const steps = (spec.mutations ?? []).map(({ patchType, jsonPatch, applyConfiguration }) => {
    const isPatch = patchType === 'JSONPatch'
    const expression = ((isPatch ? jsonPatch : applyConfiguration)?.expression ?? '').trim()
    return { isPatch, expression, compiled: environment.compileMutation(expression, isPatch ? 'list(JSONPatch)' : 'Object') }
  })
  return { name: metadata.name ?? '', spec, environment, conditions: conditionsOf(spec.matchConditions, environment), steps }
}

export type Mutated = { readonly value: Json } | { readonly fault: string }

/** `subject.object` must be in the version that the policy matched. It is not modified. */
export function mutated(scheme: Scheme, environment: Environment, step: Step, subject: Subject, schemaName: string): Mutated {
  const object = subject.object as ApiObject & Record<string, unknown>
  let given: ReturnType<Evaluation['evaluate']>
  try {
    given = new Evaluation(environment, subject, admissionCostMax).evaluate(step.expression, step.compiled)
  } catch (error) {
    if (error instanceof BudgetExceeded) return { fault: error.message }
    throw error
  }
  if ('fault' in given) return given
  const stated = jsonOf(given.value) as Json
  if (step.isPatch) return patched(object, given.value, stated)
  const fault = misnamed(given.value, 'Object')
  if (fault !== undefined) return { fault: `type mismatch: ${fault}` }
  const typed = { schemas: scheme.schemas, schemaName }
  const whole = { ...(stated as Record<string, unknown>), apiVersion: object.apiVersion, kind: object.kind }
  const unfit = conformityFault(whole, typed)
  if (unfit !== undefined) return { fault: `error applying patch: failed to convert patch object to typed object: ${unfit}` }
  const atomics = atomicsIn(whole, typed)
  if (atomics.length > 0)
    return {
      fault: `error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomics.join(', ')}`
    }
  return { value: mergeStated(object, whole, typed) as Json }
}

function patched(object: ApiObject, given: unknown, operations: Json): Mutated {
  const { items = [] } = given as { items?: readonly unknown[] }
  for (const item of items) {
    const value = item instanceof Message ? item.get('value') : undefined
    const fault = value instanceof Message ? misnamed(value, value.type.name) : undefined
    if (fault !== undefined) return { fault: `type mismatch: ${fault}` }
  }
  const result = applyJsonPatch(object as unknown as Json, operations)
  if (result.ok) return result
  const { why = result.error.message } = result
  // A failed `test` operation is not an error, because policies use it to skip a patch.
  return /^testing value .* failed$/s.test(why) ? { value: object as unknown as Json } : { fault: `JSON Patch: ${why}` }
}
