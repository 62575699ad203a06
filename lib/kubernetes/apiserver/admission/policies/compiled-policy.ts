// Compiles each revision of a ValidatingAdmissionPolicy once, and pairs policies with their bindings.

import { AdmissionEnvironment, type CompiledExpression } from '../../../cel/index.js'
import {
  type Kind,
  type ValidatingAdmissionPolicy,
  type ValidatingAdmissionPolicyBinding,
  validatingAdmissionPolicyBindingKind,
  validatingAdmissionPolicyKind
} from '../../../kinds/index.js'
import { entriesOf, memoizePerEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { type CompiledCondition, compileConditions } from '../cel-match-conditions.js'

export interface CompiledValidation {
  readonly expression: string
  readonly compiled: CompiledExpression | string
  /** The compiled expression that builds a failure message from the object. */
  readonly messageExpression: CompiledExpression | string | undefined
  readonly message: string
  readonly reason: string
}

export interface CompiledValidatingPolicy {
  readonly name: string
  readonly spec: ValidatingAdmissionPolicy['spec']
  readonly environment: AdmissionEnvironment
  readonly conditions: readonly CompiledCondition[]
  readonly rules: readonly CompiledValidation[]
  /** The audit annotations. An error in one of them can also reject the request. */
  readonly annotations: readonly (CompiledCondition & { readonly key: string })[]
}

export interface PolicyWithBindings<P, B> {
  readonly policy: P
  readonly bindings: readonly B[]
}

export type BoundPolicy = PolicyWithBindings<CompiledValidatingPolicy, ValidatingAdmissionPolicyBinding>

const bindingOf = memoizePerEntry(entry => entry.object())
const policyOf = memoizePerEntry(compilePolicy)

/** Returns the policies that have at least one binding, sorted by name. */
export function boundPolicies<
  P extends { readonly name: string },
  B extends { readonly spec: { readonly policyName?: string } }
>(
  reader: CacheReader,
  policyKind: Kind,
  bindingKind: Kind,
  compile: (entry: CacheEntry) => P
): readonly PolicyWithBindings<P, B>[] {
  const all = entriesOf(reader, bindingKind).map(entry => bindingOf(entry) as unknown as B)
  if (all.length === 0) return []
  return entriesOf(reader, policyKind).flatMap(entry => {
    const policy = compile(entry)
    const bindings = all.filter(({ spec }) => spec.policyName === policy.name)
    return bindings.length === 0 ? [] : [{ policy, bindings }]
  })
}

export const policiesOf = (reader: CacheReader): readonly BoundPolicy[] =>
  boundPolicies(reader, validatingAdmissionPolicyKind, validatingAdmissionPolicyBindingKind, policyOf)

function compilePolicy(entry: CacheEntry): CompiledValidatingPolicy {
  const { metadata, spec } = entry.object() as ValidatingAdmissionPolicy
  const hasParams = spec.paramKind !== undefined
  const environment = new AdmissionEnvironment({ hasParams })
  const messageEnvironment = new AdmissionEnvironment({ hasParams, hasAuthorizer: false })
  for (const { name = '', expression = '' } of spec.variables ?? []) {
    messageEnvironment.policyVariables.push({ name, compiled: environment.define(name, expression) })
  }
  return {
    name: metadata.name ?? '',
    spec,
    environment,
    conditions: compileConditions(spec.matchConditions, environment),
    rules: (spec.validations ?? []).map(
      ({ expression = '', message = '', messageExpression = '', reason = 'Invalid' }) => ({
        expression,
        compiled: environment.compile(expression, ['bool']),
        messageExpression:
          messageExpression === '' ? undefined : messageEnvironment.compile(messageExpression, ['string']),
        message: message.trim(),
        reason
      })
    ),
    annotations: (spec.auditAnnotations ?? []).map(({ key = '', valueExpression: expression = '' }) => ({
      key,
      expression,
      compiled: environment.compile(expression, ['string', 'null'])
    }))
  }
}
