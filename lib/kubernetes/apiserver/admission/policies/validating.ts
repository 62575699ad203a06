// The ValidatingAdmissionPolicy plugin rejects or warns about requests that violate a bound policy (apiserver,
// policy/validating/dispatcher.go).

import type { Flow } from '../../../../runtime/actor/index.js'
import type { ValidatingAdmissionPolicyBinding } from '../../../kinds/index.js'
import type { StatusError } from '../../../object/index.js'
import { warn } from '../../request/call.js'
import { type Attributes, attributesOf, isExempt, type Named } from '../attributes.js'
import { evaluated, subjectOf } from '../expressions.js'
import type { Admission, Plugin, PluginContext } from '../plugin.js'
import { refusal } from '../refusal.js'
import { shownTo } from '../webhooks/calling.js'
import { type Objection, objectionsOf } from './judging.js'
import { kindFault, parametersOf } from './parameters.js'
import { type BoundPolicy, type Policy, policiesOf } from './policy.js'
import { isFor, namespaceOf } from './scope.js'

type Binding = ValidatingAdmissionPolicyBinding

export const validatingPolicies: Plugin = {
  name: 'ValidatingAdmissionPolicy',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  validate(context, admission) {
    const policies = policiesOf(context)
    if (policies.length === 0) return undefined
    const attributes = attributesOf(admission)
    return isExempt(attributes) ? undefined : judge(context, attributes, policies)
  }
}

const failureKey = 'validation.policy.admission.k8s.io/validation_failure'
const auditedFailuresMax = 50

function* judge(context: PluginContext, attributes: Attributes, policies: readonly BoundPolicy[]): Flow<void> {
  let first: StatusError | undefined
  const failures: object[] = []
  const failuresMax = context.gates.has('AuditsAllPolicyFailures') ? auditedFailuresMax : 1
  for (const { policy, bindings } of policies) {
    const named = yield* isFor(context, attributes, policy.spec.matchConstraints)
    if (named === undefined) continue
    const fault = kindFault(context, policy.spec.paramKind)
    if (fault !== undefined) {
      const message = `failed to configure policy: ${fault}`
      if (policy.spec.failurePolicy !== 'Ignore') first ??= refusalOf(attributes.admission, policy, undefined, { message })
      continue
    }
    const noted = new Map<string, Set<string>>() // Different bindings may produce different values for the same audit annotation.
    for (const binding of bindings) {
      if (binding.spec.matchResources !== undefined && !(yield* isFor(context, attributes, binding.spec.matchResources))) continue
      const objections = yield* objectionsTo(context, attributes, named, policy, binding, noted)
      const { validationActions: actions = [] } = binding.spec
      for (const objection of objections) {
        if (actions.includes('Audit') && failures.length < failuresMax) failures.push(failureOf(binding, objection))
        if (actions.includes('Warn')) warn(attributes.admission.call, [warningOf(policy, binding, objection)])
        // A misconfigured binding rejects the request, regardless of its validation actions.
        if (actions.includes('Deny') || objection.isOfBinding) first ??= refusalOf(attributes.admission, policy, binding, objection)
      }
    }
    for (const [key, values] of noted) attributes.admission.call.audited?.annotate(`${policy.name}/${key}`, [...values].join(', '))
  }
  if (failures.length > 0) attributes.admission.call.audited?.annotate(failureKey, JSON.stringify(failures))
  if (first !== undefined) throw first
}

interface Found extends Objection {
  readonly isOfBinding?: true
}

function* objectionsTo(
  context: PluginContext,
  attributes: Attributes,
  named: Named,
  policy: Policy,
  { spec: { paramRef } }: Binding,
  noted: Map<string, Set<string>>
): Flow<readonly Found[]> {
  const parameters = yield* parametersOf(context, policy.spec.paramKind, paramRef, attributes.namespace)
  if (typeof parameters === 'string') {
    return policy.spec.failurePolicy === 'Ignore' ? [] : [{ message: `failed to configure binding: ${parameters}`, isOfBinding: true }]
  }
  if (parameters.length === 0) return []
  const subject = subjectOf(attributes, named, yield* shownTo(context, attributes, named))
  const namespaceObject = yield* namespaceOf(context, attributes)
  const found: Found[] = []
  for (const params of parameters) {
    const { objections, notes } = yield* evaluated(context, attributes, { ...subject, namespaceObject, params }, one => {
      const notes: [string, string][] = []
      return { objections: objectionsOf(policy, one, (key, value) => notes.push([key, value])), notes }
    })
    found.push(...objections)
    for (const [key, value] of notes) noted.set(key, (noted.get(key) ?? new Set()).add(value))
  }
  return found
}

function failureOf({ metadata, spec }: Binding, { message, index = 0 }: Objection): object {
  const { policyName: policy, validationActions } = spec
  return { message, policy, binding: metadata.name, expressionIndex: index, validationActions }
}

const warningOf = ({ name }: Policy, { metadata }: Binding, { message }: Objection): string =>
  `Validation failed for ValidatingAdmissionPolicy '${name}' with binding '${metadata.name}': ${message}`

const codes: Readonly<Record<string, number>> = { Forbidden: 403, Unauthorized: 401, RequestEntityTooLarge: 413 }

function refusalOf(
  admission: Admission,
  { name }: Policy,
  binding: Binding | undefined,
  { message, reason = 'Invalid' }: Objection
): StatusError {
  const bound = binding === undefined ? '' : ` with binding '${binding.metadata.name}'`
  const why = `ValidatingAdmissionPolicy '${name}'${bound} denied request: ${message}`
  const error = refusal(admission, why)
  const { status } = error
  Object.assign(status, { reason, code: codes[reason] ?? 422, details: { ...status.details, causes: [{ message: why }] } })
  return error
}
