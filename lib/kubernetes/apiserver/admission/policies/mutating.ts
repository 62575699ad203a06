// The MutatingAdmissionPolicy plugin mutates objects before validation with the expressions of bound policies
// (apiserver, policy/mutating/dispatcher.go). If an object changes, all plugins run a second time, along with the
// policies that request reinvocation.

import type { Flow } from '../../../../runtime/actor/index.js'
import type { Subject } from '../../../cel/index.js'
import {
  type MutatingAdmissionPolicyBinding,
  mutatingAdmissionPolicyBindingKind,
  mutatingAdmissionPolicyKind
} from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { oncePerEntry } from '../../storage/lookup.js'
import { type Attributes, attributesOf, isExempt, type Named } from '../attributes.js'
import { evaluated, holds, subjectOf } from '../expressions.js'
import type { Admission, Plugin, PluginContext } from '../plugin.js'
import { refusal } from '../refusal.js'
import { shownTo } from '../webhooks/calling.js'
import { replaced } from '../webhooks/mutating.js'
import { type Mutations, mutated, readMutations } from './mutation.js'
import { kindFault, parametersOf } from './parameters.js'
import { boundPolicies } from './policy.js'
import { isFor, namespaceOf } from './scope.js'

type Binding = MutatingAdmissionPolicyBinding

/** For each object, the policies that ran in the first round and requested reinvocation. */
const rounds = new WeakMap<ApiObject, Set<string>>()

const policyOf = oncePerEntry(readMutations)

export const mutatingPolicies: Plugin = {
  name: 'MutatingAdmissionPolicy',
  gate: 'MutatingAdmissionPolicy',
  handles: [{ operations: ['CREATE', 'UPDATE'], resources: ['**'] }],
  admit(context, admission) {
    const policies = boundPolicies<Mutations, Binding>(context, mutatingAdmissionPolicyKind, mutatingAdmissionPolicyBindingKind, policyOf)
    if (policies.length === 0 || admission.object === undefined) return undefined
    const attributes = attributesOf(admission)
    return isExempt(attributes) ? undefined : changeBy(context, attributes, policies)
  }
}

function* changeBy(
  context: PluginContext,
  attributes: Attributes,
  policies: ReturnType<typeof boundPolicies<Mutations, Binding>>
): Flow<'again' | undefined> {
  const object = attributes.admission.object as ApiObject
  const before = rounds.get(object)
  const asked = new Set<string>()
  let isChanged = false
  for (const { policy, bindings } of policies) {
    const named = yield* isFor(context, attributes, policy.spec.matchConstraints)
    if (named === undefined || (before !== undefined && !before.has(policy.name))) continue
    const fault = kindFault(context, policy.spec.paramKind)
    if (fault !== undefined) refuse(attributes.admission, policy, undefined, `failed to configure policy: ${fault}`)
    else
      for (const binding of bindings) {
        if (binding.spec.matchResources !== undefined && !(yield* isFor(context, attributes, binding.spec.matchResources))) continue
        if (yield* changeOnce(context, attributes, named, policy, binding)) isChanged = true
      }
    if (policy.spec.reinvocationPolicy === 'IfNeeded') asked.add(policy.name)
  }
  rounds.set(object, asked)
  return isChanged && before === undefined ? 'again' : undefined
}

/** Returns true if the object changed. */
function* changeOnce(context: PluginContext, attributes: Attributes, named: Named, policy: Mutations, binding: Binding): Flow<boolean> {
  const { admission } = attributes
  const parameters = yield* parametersOf(context, policy.spec.paramKind, binding.spec.paramRef, attributes.namespace)
  if (typeof parameters === 'string') {
    refuse(admission, policy, binding, `failed to configure binding: ${parameters}`)
    return false
  }
  const namespaceObject = yield* namespaceOf(context, attributes)
  let isChanged = false
  for (const params of parameters) {
    function* withObjectNow<T>(evaluate: (subject: Subject) => T): Flow<T> {
      const subject = subjectOf(attributes, named, yield* shownTo(context, attributes, named))
      return yield* evaluated(context, attributes, { ...subject, namespaceObject, params }, evaluate)
    }
    const matched = yield* withObjectNow(subject => holds(policy.conditions, policy.environment, subject))
    if (typeof matched === 'string') refuse(admission, policy, binding, matched)
    if (matched !== true) continue
    for (const step of policy.steps) {
      const result = yield* withObjectNow(subject => mutated(context, policy.environment, step, subject, named.view.kind.schemaName))
      if ('fault' in result) refuse(admission, policy, binding, result.fault)
      else if (yield* replaced(context, attributes, named, result.value)) isChanged = true
    }
  }
  return isChanged
}

/** Rejects the request, unless the policy's `failurePolicy` is Ignore. */
function refuse(admission: Admission, { name, spec }: Mutations, binding: Binding | undefined, why: string): void {
  if (spec.failurePolicy === 'Ignore') return
  const message =
    binding === undefined
      ? `policy ${JSON.stringify(name)} denied request: ${why}`
      : `policy '${name}' with binding '${binding.metadata.name}' denied request: ${why}`
  const error = refusal(admission, why)
  Object.assign(error.status, { message, reason: 'Invalid', details: { ...error.status.details, causes: [{ message }] } })
  throw error
}
