// The MutatingAdmissionPolicy plugin mutates objects before validation with the expressions of bound policies
// (apiserver, policy/mutating/dispatcher.go). If an object changes, all mutating plugins run a second time. In that
// round, only the policies that request reinvocation are applied.

import type { Flow } from '../../../../runtime/actor/index.js'
import { lastChangeOf } from '../../../aspects/index.js'
import type { AdmissionVariables } from '../../../cel/index.js'
import {
  type MutatingAdmissionPolicyBinding,
  mutatingAdmissionPolicyBindingKind,
  mutatingAdmissionPolicyKind
} from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { memoizePerEntry } from '../../storage/cache-lookup.js'
import { type AdmissionAttributes, attributesOf, isExempt, type ResourceIdentity } from '../attributes.js'
import { evaluateConditions, evaluateWithAuthorizer, subjectOf } from '../cel-match-conditions.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'
import { convertObjects } from '../webhooks/invocation.js'
import { replaceObject } from '../webhooks/mutating.js'
import { applyMutation, type CompiledMutatingPolicy, compileMutatingPolicy } from './compile-and-apply-mutations.js'
import { boundPolicies } from './compiled-policy.js'
import { findNamespaceObject, matchResources } from './match-resources.js'
import { checkParamKind, collectParams } from './parameters.js'

type Binding = MutatingAdmissionPolicyBinding

/** For each object, the policies that ran in the first round and requested reinvocation. */
const policiesToReinvoke = new WeakMap<ApiObject, Set<string>>()

const policyOf = memoizePerEntry(compileMutatingPolicy)

export const mutatingPolicies: AdmissionPlugin = {
  name: 'MutatingAdmissionPolicy',
  gate: 'MutatingAdmissionPolicy',
  handles: [{ operations: ['CREATE', 'UPDATE'], resources: ['**'] }],
  admit(context, admission) {
    const policies = boundPolicies<CompiledMutatingPolicy, Binding>(
      context,
      mutatingAdmissionPolicyKind,
      mutatingAdmissionPolicyBindingKind,
      policyOf
    )
    if (policies.length === 0 || admission.object === undefined) return undefined
    const attributes = attributesOf(admission)
    return isExempt(attributes) ? undefined : applyPolicies(context, attributes, policies)
  }
}

function* applyPolicies(
  context: PluginContext,
  attributes: AdmissionAttributes,
  policies: ReturnType<typeof boundPolicies<CompiledMutatingPolicy, Binding>>
): Flow<'again' | undefined> {
  const object = attributes.admission.object as ApiObject
  const firstRound = policiesToReinvoke.get(object)
  const reinvokable = new Set<string>()
  let isChanged = false
  for (const { policy, bindings } of policies) {
    const identity = yield* matchResources(context, attributes, policy.spec.matchConstraints)
    if (identity === undefined || (firstRound !== undefined && !firstRound.has(policy.name))) continue
    const problem = checkParamKind(context, policy.spec.paramKind)
    if (problem !== undefined)
      handleFailure(attributes.admission, policy, undefined, `failed to configure policy: ${problem}`)
    else
      for (const binding of bindings) {
        if (
          binding.spec.matchResources !== undefined &&
          !(yield* matchResources(context, attributes, binding.spec.matchResources))
        )
          continue
        if (yield* applyBinding(context, attributes, identity, policy, binding)) isChanged = true
      }
    if (policy.spec.reinvocationPolicy === 'IfNeeded') reinvokable.add(policy.name)
  }
  policiesToReinvoke.set(object, reinvokable)
  return isChanged && firstRound === undefined ? 'again' : undefined
}

/** Returns true if the object changed. */
function* applyBinding(
  context: PluginContext,
  attributes: AdmissionAttributes,
  identity: ResourceIdentity,
  policy: CompiledMutatingPolicy,
  binding: Binding
): Flow<boolean> {
  const { admission } = attributes
  const parameters = yield* collectParams(context, policy.spec.paramKind, binding.spec.paramRef, attributes.namespace)
  if (typeof parameters === 'string') {
    handleFailure(admission, policy, binding, `failed to configure binding: ${parameters}`)
    return false
  }
  const namespaceObject = yield* findNamespaceObject(context, attributes)
  let isChanged = false
  for (const params of parameters) {
    function* evaluateOnCurrentObject<T>(evaluate: (subject: AdmissionVariables) => T): Flow<T> {
      const subject = subjectOf(attributes, identity, yield* convertObjects(context, attributes, identity))
      return yield* evaluateWithAuthorizer(context, attributes, { ...subject, namespaceObject, params }, evaluate)
    }
    const matched = yield* evaluateOnCurrentObject(subject =>
      evaluateConditions(policy.conditions, policy.environment, subject)
    )
    if (typeof matched === 'string') handleFailure(admission, policy, binding, matched)
    if (matched !== true) continue
    for (const step of policy.steps) {
      const result = yield* evaluateOnCurrentObject(subject =>
        applyMutation(context, policy.environment, step, subject, identity.view.kind.schemaName)
      )
      if ('error' in result) handleFailure(admission, policy, binding, result.error)
      else if (yield* replaceObject(context, attributes, identity, result.value)) isChanged = true
    }
  }
  return isChanged
}

/** Rejects the request, unless the policy's `failurePolicy` is Ignore. */
function handleFailure(
  admission: Admission,
  { name, spec }: CompiledMutatingPolicy,
  binding: Binding | undefined,
  reason: string
): void {
  if (spec.failurePolicy === 'Ignore') return
  const message =
    binding === undefined
      ? `policy ${JSON.stringify(name)} denied request: ${reason}`
      : `policy '${name}' with binding '${binding.metadata.name}' denied request: ${reason}`
  const error = admissionForbidden(admission, reason)
  Object.assign(error.status, {
    message,
    reason: 'Invalid',
    details: { ...error.status.details, causes: [{ message }] }
  })
  throw binding === undefined ? error : causedBy(error, lastChangeOf(binding, 'spec'))
}
