// Compiles each revision of a ValidatingAdmissionPolicy once, and pairs policies with their bindings.

import { type Compiled, Environment } from '../../../cel/index.js'
import {
  type Kind,
  type ValidatingAdmissionPolicy,
  type ValidatingAdmissionPolicyBinding,
  validatingAdmissionPolicyBindingKind,
  validatingAdmissionPolicyKind
} from '../../../kinds/index.js'
import { entriesOf, oncePerEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { type Condition, conditionsOf } from '../expressions.js'

export interface Rule {
  readonly expression: string
  readonly compiled: Compiled | string
  /** The compiled expression that builds a failure message from the object. */
  readonly spoken: Compiled | string | undefined
  readonly message: string
  readonly reason: string
}

export interface Policy {
  readonly name: string
  readonly spec: ValidatingAdmissionPolicy['spec']
  readonly environment: Environment
  readonly conditions: readonly Condition[]
  readonly rules: readonly Rule[]
  /** The audit annotations. An error in one of them can also reject the request. */
  readonly annotations: readonly (Condition & { readonly key: string })[]
}

export interface Bound<P, B> {
  readonly policy: P
  readonly bindings: readonly B[]
}

export type BoundPolicy = Bound<Policy, ValidatingAdmissionPolicyBinding>

const bindingOf = oncePerEntry(entry => entry.object())
const policyOf = oncePerEntry(readPolicy)

/** Returns the policies that have at least one binding, sorted by name. */
export function boundPolicies<P extends { readonly name: string }, B extends { readonly spec: { readonly policyName?: string } }>(
  reader: CacheReader,
  policyKind: Kind,
  bindingKind: Kind,
  make: (entry: Entry) => P
): readonly Bound<P, B>[] {
  const all = entriesOf(reader, bindingKind).map(entry => bindingOf(entry) as unknown as B)
  if (all.length === 0) return []
  return entriesOf(reader, policyKind).flatMap(entry => {
    const policy = make(entry)
    const bindings = all.filter(({ spec }) => spec.policyName === policy.name)
    return bindings.length === 0 ? [] : [{ policy, bindings }]
  })
}

export const policiesOf = (reader: CacheReader): readonly BoundPolicy[] =>
  boundPolicies(reader, validatingAdmissionPolicyKind, validatingAdmissionPolicyBindingKind, policyOf)

function readPolicy(entry: Entry): Policy {
  const { metadata, spec } = entry.object() as ValidatingAdmissionPolicy
  const hasParams = spec.paramKind !== undefined
  const environment = new Environment({ hasParams })
  const ofMessages = new Environment({ hasParams, hasAuthorizer: false })
  for (const { name = '', expression = '' } of spec.variables ?? []) {
    ofMessages.defined.push({ name, compiled: environment.define(name, expression) })
  }
  return {
    name: metadata.name ?? '',
    spec,
    environment,
    conditions: conditionsOf(spec.matchConditions, environment),
    rules: (spec.validations ?? []).map(({ expression = '', message = '', messageExpression = '', reason = 'Invalid' }) => ({
      expression,
      compiled: environment.compile(expression, ['bool']),
      spoken: messageExpression === '' ? undefined : ofMessages.compile(messageExpression, ['string']),
      message: message.trim(),
      reason
    })),
    annotations: (spec.auditAnnotations ?? []).map(({ key = '', valueExpression: expression = '' }) => ({
      key,
      expression,
      compiled: environment.compile(expression, ['string', 'null'])
    }))
  }
}
