// The types, defaults and validation that ValidatingAdmissionPolicy and MutatingAdmissionPolicy share, including their
// match constraints and variables.

import { Environment } from '../../cel/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1035LabelFaults,
  dns1123SubdomainFaults,
  nameColumn,
  type TableColumn
} from '../../object/index.js'
import { type KindDefinition, specChanged } from '../definition.js'
import type { Faults } from '../faults.js'
import { checkMatch, checkMatchConditions, defaultMatch, failurePolicies, type MatchCondition, type MatchResources } from './match-rules.js'
import { staticNames } from './static-names.js'

export interface PolicySpec {
  failurePolicy?: string
  matchConditions?: MatchCondition[]
  matchConstraints?: MatchResources
  paramKind?: { apiVersion?: string; kind?: string }
  variables?: { expression?: string; name?: string }[]
}

type Policy = ApiObject & { spec: PolicySpec }
type Shared = 'allowUnconditionalUpdate' | 'defaults' | 'generationChanged' | 'columns' | 'cells' | keyof typeof staticNames

/** `counted` is the table column that shows the number of validations or mutations. */
export function policyDefinition<T extends Policy>(
  counted: TableColumn,
  countOf: (policy: T) => number
): Required<Pick<KindDefinition<T>, Shared>> {
  return {
    ...staticNames,
    allowUnconditionalUpdate: false,
    defaults: policy => {
      policy.spec ??= {}
      policy.spec.failurePolicy ??= 'Fail'
      defaultMatch(policy.spec.matchConstraints)
    },
    generationChanged: specChanged,
    columns: [nameColumn, counted, column('ParamKind', 'Of which kind the parameters are.'), ageColumn],
    cells: (policy, nowMs) => {
      const { paramKind } = policy.spec
      const kind = paramKind === undefined ? '<unset>' : `${paramKind.apiVersion ?? ''}/${paramKind.kind ?? ''}`
      return [policy.metadata.name ?? '', countOf(policy), kind, age(policy.metadata.creationTimestamp, nowMs)]
    }
  }
}

export interface PolicyEnvironments {
  readonly environment: Environment
  readonly ofMessages: Environment // Message expressions have no access to `authorizer`.
}

/**
 * Validates the shared fields, and returns the CEL environments for the policy's other expressions. If `operations` is
 * set, the rules may list only those.
 */
export function checkPolicy(faults: Faults, spec: PolicySpec, operations?: readonly string[]): PolicyEnvironments {
  faults.oneOfGiven('failurePolicy', spec.failurePolicy, failurePolicies)
  faults.within('paramKind', spec.paramKind, checkParamKind)
  if (spec.matchConstraints === undefined) faults.required('matchConstraints')
  else {
    faults.within('matchConstraints', spec.matchConstraints, checkMatch)
    if ((spec.matchConstraints.resourceRules ?? []).length === 0) faults.required('matchConstraints.resourceRules')
    if (operations !== undefined) checkOperations(faults, 'matchConstraints', spec.matchConstraints, operations)
  }
  const environment = new Environment({ gates: faults.gates, hasParams: spec.paramKind !== undefined })
  const ofMessages = new Environment({ gates: faults.gates, hasParams: spec.paramKind !== undefined, hasAuthorizer: false })
  checkMatchConditions(faults, spec.matchConditions, environment)
  faults.each('variables', spec.variables, (_faults, variable) => checkVariable(faults, variable, { environment, ofMessages }))
  return { environment, ofMessages }
}

export function checkOperations(faults: Faults, name: string, { resourceRules = [] }: MatchResources, known: readonly string[]): void {
  for (const operation of resourceRules.flatMap(rule => rule.operations ?? []))
    if (!known.includes(operation)) faults.notSupported(`${name}.resourceRules.operations`, operation, known)
}

function checkParamKind(faults: Faults, { apiVersion = '', kind = '' }: NonNullable<PolicySpec['paramKind']>): void {
  const parts = apiVersion.split('/')
  if (apiVersion === '') faults.required('apiVersion')
  else if (parts.length > 2) faults.invalid('apiVersion', apiVersion, `unexpected GroupVersion string: ${apiVersion}`)
  else {
    const version = parts.pop() ?? ''
    const [group = ''] = parts
    const groupFaults = group === '' ? [] : dns1123SubdomainFaults(group)
    if (groupFaults.length > 0) faults.invalid('apiVersion', group, groupFaults.join(','))
    const versionFaults = dns1035LabelFaults(version)
    if (version === '') faults.invalid('apiVersion', apiVersion, 'version must be specified')
    else if (versionFaults.length > 0) faults.invalid('apiVersion', version, versionFaults.join(','))
  }
  if (kind === '') return faults.required('kind')
  const wrong = dns1035LabelFaults(kind.toLowerCase())
  if (wrong.length > 0) faults.invalid('kind', kind, `may have mixed case, but should otherwise match: ${wrong.join(',')}`)
}

const identifier = /^[_a-zA-Z][_a-zA-Z0-9]*$/
const reserved = new Set([
  ...['true', 'false', 'null', 'in', 'as', 'break', 'const', 'continue', 'else', 'for', 'function', 'if', 'import', 'let', 'loop'],
  ...['package', 'namespace', 'return', 'var', 'void', 'while']
])

function checkVariable(
  faults: Faults,
  { name = '', expression = '' }: NonNullable<PolicySpec['variables']>[number],
  { environment, ofMessages }: PolicyEnvironments
): void {
  if (name.trim() === '') faults.required('name', 'name is not specified')
  else if (!identifier.test(name) || reserved.has(name)) faults.invalid('name', name, 'must be a valid CEL identifier')
  if (expression.trim() === '') return faults.required('expression', 'expression is not specified')
  const compiled = environment.define(name, expression)
  ofMessages.defined.push({ name, compiled })
  if (typeof compiled === 'string') faults.invalid('expression', expression, compiled)
}
