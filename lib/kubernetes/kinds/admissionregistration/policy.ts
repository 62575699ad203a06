// The types, defaults and validation that ValidatingAdmissionPolicy and MutatingAdmissionPolicy share, including their
// match constraints and variables.

import { AdmissionEnvironment } from '../../cel/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1035LabelErrors,
  dns1123SubdomainErrors,
  nameColumn,
  type TableColumn
} from '../../object/index.js'
import { type KindDefinition, specChanged } from '../define-kind.js'
import type { FieldValidator } from '../field-validator.js'
import {
  checkMatch,
  checkMatchConditions,
  defaultMatch,
  failurePolicies,
  type MatchCondition,
  type MatchResources
} from './match-rules.js'
import { staticNameChecks } from './reserved-name-suffix.js'

export interface PolicySpec {
  failurePolicy?: string
  matchConditions?: MatchCondition[]
  matchConstraints?: MatchResources
  paramKind?: { apiVersion?: string; kind?: string }
  variables?: { expression?: string; name?: string }[]
}

type Policy = ApiObject & { spec: PolicySpec }
type SharedKeys =
  'allowUnconditionalUpdate' | 'defaults' | 'generationChanged' | 'columns' | 'cells' | keyof typeof staticNameChecks

/** `countColumn` is the table column that shows the number of validations or mutations. */
export function policyDefinition<T extends Policy>(
  countColumn: TableColumn,
  countOf: (policy: T) => number
): Required<Pick<KindDefinition<T>, SharedKeys>> {
  return {
    ...staticNameChecks,
    allowUnconditionalUpdate: false,
    defaults: policy => {
      policy.spec ??= {}
      policy.spec.failurePolicy ??= 'Fail'
      defaultMatch(policy.spec.matchConstraints)
    },
    generationChanged: specChanged,
    columns: [nameColumn, countColumn, column('ParamKind', 'Of which kind the parameters are.'), ageColumn],
    cells: (policy, nowMs) => {
      const { paramKind } = policy.spec
      const kind = paramKind === undefined ? '<unset>' : `${paramKind.apiVersion ?? ''}/${paramKind.kind ?? ''}`
      return [policy.metadata.name ?? '', countOf(policy), kind, age(policy.metadata.creationTimestamp, nowMs)]
    }
  }
}

export interface PolicyEnvironments {
  readonly environment: AdmissionEnvironment
  readonly messageEnvironment: AdmissionEnvironment // Message expressions have no access to `authorizer`.
}

/**
 * Validates the shared fields, and returns the CEL environments for the policy's other expressions. If `operations` is
 * set, the rules may list only those.
 */
export function checkPolicy(
  validator: FieldValidator,
  spec: PolicySpec,
  operations?: readonly string[]
): PolicyEnvironments {
  validator.oneOfIfSet('failurePolicy', spec.failurePolicy, failurePolicies)
  validator.within('paramKind', spec.paramKind, checkParamKind)
  if (spec.matchConstraints === undefined) validator.required('matchConstraints')
  else {
    validator.within('matchConstraints', spec.matchConstraints, checkMatch)
    if ((spec.matchConstraints.resourceRules ?? []).length === 0) validator.required('matchConstraints.resourceRules')
    if (operations !== undefined) checkOperations(validator, 'matchConstraints', spec.matchConstraints, operations)
  }
  const environment = new AdmissionEnvironment({ gates: validator.gates, hasParams: spec.paramKind !== undefined })
  const messageEnvironment = new AdmissionEnvironment({
    gates: validator.gates,
    hasParams: spec.paramKind !== undefined,
    hasAuthorizer: false
  })
  checkMatchConditions(validator, spec.matchConditions, environment)
  validator.each('variables', spec.variables, (_validator, variable) =>
    checkVariable(validator, variable, { environment, messageEnvironment })
  )
  return { environment, messageEnvironment }
}

export function checkOperations(
  validator: FieldValidator,
  name: string,
  { resourceRules = [] }: MatchResources,
  supported: readonly string[]
): void {
  for (const operation of resourceRules.flatMap(rule => rule.operations ?? []))
    if (!supported.includes(operation)) validator.notSupported(`${name}.resourceRules.operations`, operation, supported)
}

function checkParamKind(
  validator: FieldValidator,
  { apiVersion = '', kind = '' }: NonNullable<PolicySpec['paramKind']>
): void {
  const parts = apiVersion.split('/')
  if (apiVersion === '') validator.required('apiVersion')
  else if (parts.length > 2)
    validator.invalid('apiVersion', apiVersion, `unexpected GroupVersion string: ${apiVersion}`)
  else {
    const version = parts.pop() ?? ''
    const [group = ''] = parts
    const groupErrors = group === '' ? [] : dns1123SubdomainErrors(group)
    if (groupErrors.length > 0) validator.invalid('apiVersion', group, groupErrors.join(','))
    const versionErrors = dns1035LabelErrors(version)
    if (version === '') validator.invalid('apiVersion', apiVersion, 'version must be specified')
    else if (versionErrors.length > 0) validator.invalid('apiVersion', version, versionErrors.join(','))
  }
  if (kind === '') return validator.required('kind')
  const kindErrors = dns1035LabelErrors(kind.toLowerCase())
  if (kindErrors.length > 0)
    validator.invalid('kind', kind, `may have mixed case, but should otherwise match: ${kindErrors.join(',')}`)
}

const identifier = /^[_a-zA-Z][_a-zA-Z0-9]*$/
const reserved = new Set([
  ...[
    'true',
    'false',
    'null',
    'in',
    'as',
    'break',
    'const',
    'continue',
    'else',
    'for',
    'function',
    'if',
    'import',
    'let',
    'loop'
  ],
  ...['package', 'namespace', 'return', 'var', 'void', 'while']
])

function checkVariable(
  validator: FieldValidator,
  { name = '', expression = '' }: NonNullable<PolicySpec['variables']>[number],
  { environment, messageEnvironment }: PolicyEnvironments
): void {
  if (name.trim() === '') validator.required('name', 'name is not specified')
  else if (!identifier.test(name) || reserved.has(name))
    validator.invalid('name', name, 'must be a valid CEL identifier')
  if (expression.trim() === '') return validator.required('expression', 'expression is not specified')
  const compiled = environment.define(name, expression)
  messageEnvironment.policyVariables.push({ name, compiled })
  if (typeof compiled === 'string') validator.invalid('expression', expression, compiled)
}
