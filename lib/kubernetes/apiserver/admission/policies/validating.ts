// The ValidatingAdmissionPolicy plugin rejects or warns about requests that violate a bound policy (apiserver,
// policy/validating/dispatcher.go).

import type { Flow } from '../../../../runtime/actor/index.js'
import { lastChangeOf, lastChangeOfNamed } from '../../../aspects/index.js'
import type { ValidatingAdmissionPolicyBinding } from '../../../kinds/index.js'
import type { ApiObject, StatusError } from '../../../object/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { addWarnings } from '../../request/resource-request-and-response.js'
import { type AdmissionAttributes, attributesOf, isExempt, type ResourceIdentity } from '../attributes.js'
import { evaluateWithAuthorizer, subjectOf } from '../cel-match-conditions.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'
import { convertObjects } from '../webhooks/invocation.js'
import { type BoundPolicy, type CompiledValidatingPolicy, policiesOf } from './compiled-policy.js'
import { evaluatePolicy, type PolicyViolation } from './evaluate-validating-policy.js'
import { findNamespaceObject, matchResources } from './match-resources.js'
import { checkParamKind, collectParams } from './parameters.js'

type Binding = ValidatingAdmissionPolicyBinding

export const validatingPolicies: AdmissionPlugin = {
  name: 'ValidatingAdmissionPolicy',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'], resources: ['**'] }],
  validate(context, admission) {
    const policies = policiesOf(context)
    if (policies.length === 0) return undefined
    const attributes = attributesOf(admission)
    return isExempt(attributes) ? undefined : enforcePolicies(context, attributes, policies)
  }
}

const failureKey = 'validation.policy.admission.k8s.io/validation_failure'
const auditedFailuresMax = 50

function* enforcePolicies(
  context: PluginContext,
  attributes: AdmissionAttributes,
  policies: readonly BoundPolicy[]
): Flow<void> {
  let firstRejection: StatusError | undefined
  const failures: object[] = []
  const failuresMax = context.gates.has('AuditsAllPolicyFailures') ? auditedFailuresMax : 1
  for (const { policy, bindings } of policies) {
    const identity = yield* matchResources(context, attributes, policy.spec.matchConstraints)
    if (identity === undefined) continue
    const problem = checkParamKind(context, policy.spec.paramKind)
    if (problem !== undefined) {
      const message = `failed to configure policy: ${problem}`
      if (policy.spec.failurePolicy !== 'Ignore')
        firstRejection ??= policyDeniedError(attributes.admission, policy, undefined, { message })
      continue
    }
    // Different bindings may produce different values for the same audit annotation.
    const auditValues = new Map<string, Set<string>>()
    for (const binding of bindings) {
      if (
        binding.spec.matchResources !== undefined &&
        !(yield* matchResources(context, attributes, binding.spec.matchResources))
      )
        continue
      const violations = yield* evaluateBinding(context, attributes, identity, policy, binding, auditValues)
      const { validationActions: actions = [] } = binding.spec
      for (const violation of violations) {
        if (actions.includes('Audit') && failures.length < failuresMax) failures.push(failureOf(binding, violation))
        if (actions.includes('Warn')) addWarnings(attributes.admission.call, [warningOf(policy, binding, violation)])
        // A misconfigured binding rejects the request, regardless of its validation actions.
        if (actions.includes('Deny') || violation.isConfigurationError)
          firstRejection ??= policyDeniedError(attributes.admission, policy, binding, violation)
      }
    }
    for (const [key, values] of auditValues)
      attributes.admission.call.auditRecord?.annotate(`${policy.name}/${key}`, [...values].join(', '))
  }
  if (failures.length > 0) attributes.admission.call.auditRecord?.annotate(failureKey, JSON.stringify(failures))
  if (firstRejection !== undefined) throw firstRejection
}

interface BindingViolation extends PolicyViolation {
  readonly isConfigurationError?: true
  /** The revision of the parameters with which the policy was evaluated. */
  readonly paramsRevision?: number
}

function* evaluateBinding(
  context: PluginContext,
  attributes: AdmissionAttributes,
  identity: ResourceIdentity,
  policy: CompiledValidatingPolicy,
  { spec: { paramRef } }: Binding,
  auditValues: Map<string, Set<string>>
): Flow<readonly BindingViolation[]> {
  const parameters = yield* collectParams(context, policy.spec.paramKind, paramRef, attributes.namespace)
  if (typeof parameters === 'string') {
    return policy.spec.failurePolicy === 'Ignore'
      ? []
      : [{ message: `failed to configure binding: ${parameters}`, isConfigurationError: true }]
  }
  if (parameters.length === 0) return []
  const subject = subjectOf(attributes, identity, yield* convertObjects(context, attributes, identity))
  const namespaceObject = yield* findNamespaceObject(context, attributes)
  const found: BindingViolation[] = []
  for (const params of parameters) {
    const { violations, annotations } = yield* evaluateWithAuthorizer(
      context,
      attributes,
      { ...subject, namespaceObject, params },
      fullSubject => {
        const annotations: [string, string][] = []
        return {
          violations: evaluatePolicy(policy, fullSubject, (key, value) => annotations.push([key, value])),
          annotations
        }
      }
    )
    const paramsRevision = Number((params as ApiObject | null)?.metadata.resourceVersion ?? 0)
    found.push(...violations.map(violation => ({ ...violation, paramsRevision })))
    for (const [key, value] of annotations) auditValues.getOrInsertComputed(key, () => new Set()).add(value)
  }
  return found
}

function failureOf({ metadata, spec }: Binding, { message, index = 0 }: PolicyViolation): object {
  const { policyName: policy, validationActions } = spec
  return { message, policy, binding: metadata.name, expressionIndex: index, validationActions }
}

const warningOf = ({ name }: CompiledValidatingPolicy, { metadata }: Binding, { message }: PolicyViolation): string =>
  `Validation failed for ValidatingAdmissionPolicy '${name}' with binding '${metadata.name}': ${message}`

const statusCodeByReason: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Unauthorized: 401,
  RequestEntityTooLarge: 413
}

function policyDeniedError(
  admission: Admission,
  { name }: CompiledValidatingPolicy,
  binding: Binding | undefined,
  { message, reason = 'Invalid', paramsRevision = 0 }: BindingViolation
): StatusError {
  const bound = binding === undefined ? '' : ` with binding '${binding.metadata.name}'`
  const denial = `ValidatingAdmissionPolicy '${name}'${bound} denied request: ${message}`
  const error = admissionForbidden(admission, denial)
  const { status } = error
  Object.assign(status, {
    reason,
    code: statusCodeByReason[reason] ?? 422,
    details: { ...status.details, causes: [{ message: denial }] }
  })
  const policy = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingAdmissionPolicy',
    metadata: { name }
  }
  const ofBinding = binding === undefined ? [] : [lastChangeOf(binding, 'spec')]
  return causedBy(error, lastChangeOfNamed(policy), ...ofBinding, ...(paramsRevision > 0 ? [paramsRevision] : []))
}
