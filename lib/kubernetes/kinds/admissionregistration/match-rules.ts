// Defaults and validates the rules that select the requests to which a webhook or policy applies
// (pkg/apis/admissionregistration/validation).

import { AdmissionEnvironment } from '../../cel/index.js'
import { type LabelSelector, type NameCheck, pathSegmentErrors, qualifiedNameErrors } from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'

export interface RuleWithOperations {
  apiGroups?: string[]
  apiVersions?: string[]
  operations?: string[] // CREATE, UPDATE, DELETE, CONNECT, *
  resources?: string[]
  scope?: string // *, Cluster, Namespaced
}

export interface NamedRule extends RuleWithOperations {
  resourceNames?: string[]
}

export interface MatchCondition {
  expression?: string
  name?: string
}

export interface MatchResources {
  excludeResourceRules?: NamedRule[]
  matchPolicy?: string // Equivalent, Exact
  namespaceSelector?: LabelSelector
  objectSelector?: LabelSelector
  resourceRules?: NamedRule[]
}

export const failurePolicies = ['Fail', 'Ignore']
export const matchPolicies = ['Equivalent', 'Exact']
const supportedOperations = ['*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE']
const scopes = ['*', 'Cluster', 'Namespaced']

export function defaultRules(rules: readonly RuleWithOperations[] | undefined): void {
  for (const rule of rules ?? []) rule.scope ??= '*'
}

/** Applies to the match criteria of both policies and policy bindings. */
export function defaultMatch(match: MatchResources | undefined): void {
  if (match === undefined) return
  match.matchPolicy ??= 'Equivalent'
  match.namespaceSelector ??= {}
  match.objectSelector ??= {}
  defaultRules(match.resourceRules)
  defaultRules(match.excludeResourceRules)
}

// Rules --------------------------------------------------------------------------------------------

export function checkRule(validator: FieldValidator, rule: RuleWithOperations): void {
  const { operations = [], apiGroups = [], apiVersions = [], resources = [], scope } = rule
  checkWildcardList(validator, 'operations', operations, 'operations')
  validator.each('operations', operations, (_validator, operation) => {
    if (!supportedOperations.includes(operation)) validator.notSupported('', operation, supportedOperations)
  })
  checkWildcardList(validator, 'apiGroups', apiGroups, 'API groups')
  checkWildcardList(validator, 'apiVersions', apiVersions, 'API versions')
  validator.each('apiVersions', apiVersions, (_validator, version) => validator.requireNonEmpty('', version))
  checkResources(validator, resources)
  validator.oneOfIfSet('scope', scope, scopes)
}

/** The list must not be empty, and if it contains `*`, it must contain nothing else. */
function checkWildcardList(validator: FieldValidator, name: string, values: readonly string[], noun: string): void {
  if (values.length === 0) validator.required(name)
  if (values.length > 1 && values.includes('*'))
    validator.invalid(name, values, `if '*' is present, must not specify other ${noun}`)
}

function checkResources(validator: FieldValidator, resources: readonly string[]): void {
  if (resources.length === 0) validator.required('resources')
  const resourcesWithWildcard = new Set<string>() // Holds `pods` for an entry `pods/*`.
  const subresourcesWithWildcard = new Set<string>() // Holds `scale` for an entry `*/scale`.
  let hasResourceWithoutSubresource = false
  validator.each('resources', resources, (_validator, text) => {
    if (text === '') return validator.required('')
    const slash = text.indexOf('/')
    if (slash < 0) {
      // As in upstream, only the last entry without a subresource determines this flag.
      hasResourceWithoutSubresource = text !== '*'
      return
    }
    const [resource, subresource] = [text.slice(0, slash), text.slice(slash + 1)]
    if (resourcesWithWildcard.has(resource))
      validator.invalid('', text, `if '${resource}/*' is present, must not specify ${text}`)
    if (subresourcesWithWildcard.has(subresource))
      validator.invalid('', text, `if '*/${subresource}' is present, must not specify ${text}`)
    if (subresource === '*') resourcesWithWildcard.add(resource)
    if (resource === '*') subresourcesWithWildcard.add(subresource)
  })
  if (resources.length > 1 && resources.includes('*/*')) {
    validator.invalid('resources', resources, "if '*/*' is present, must not specify other resources")
  }
  if (resources.includes('*') && hasResourceWithoutSubresource) {
    validator.invalid(
      'resources',
      resources,
      "if '*' is present, must not specify other resources without subresources"
    )
  }
}

const validatePathSegment: NameCheck = text => pathSegmentErrors(text, false)

function checkNamedRule(validator: FieldValidator, rule: NamedRule): void {
  const seen = new Set<string>()
  validator.each('resourceNames', rule.resourceNames, (_validator, name) => {
    validator.match('', name, validatePathSegment)
    if (seen.has(name)) validator.duplicate('', name)
    seen.add(name)
  })
  checkRule(validator, rule)
}

export function checkMatch(validator: FieldValidator, match: MatchResources): void {
  validator.oneOfIfSet('matchPolicy', match.matchPolicy, matchPolicies)
  for (const name of ['namespaceSelector', 'objectSelector'] as const) {
    if (match[name] === undefined) validator.required(name)
    else validator.labelSelector(name, match[name])
  }
  validator.each('resourceRules', match.resourceRules, checkNamedRule)
  validator.each('excludeResourceRules', match.excludeResourceRules, checkNamedRule)
}

// Conditions ---------------------------------------------------------------------------------------

const conditionsMax = 64

export function checkMatchConditions(
  validator: FieldValidator,
  conditions: readonly MatchCondition[] | undefined,
  environment = new AdmissionEnvironment({ gates: validator.gates })
): void {
  if (conditions === undefined) return
  if (conditions.length > conditionsMax) validator.tooMany('matchConditions', conditions.length, conditionsMax)
  const seen = new Set<string>()
  validator.each('matchConditions', conditions, (_validator, { name = '', expression = '' }) => {
    if (expression.trim() === '') validator.required('expression')
    else checkExpression(validator, 'expression', expression, environment, ['bool'])
    if (name === '') return validator.required('name')
    validator.match('name', name, qualifiedNameErrors)
    if (seen.has(name)) validator.duplicate('name', name)
    seen.add(name)
  })
}

/** Checks that the CEL expression compiles and has one of the allowed result types. */
export function checkExpression(
  validator: FieldValidator,
  name: string,
  expression: string,
  environment: AdmissionEnvironment,
  resultKinds?: Parameters<AdmissionEnvironment['compile']>[1]
): void {
  const compiled = environment.compile(expression, resultKinds)
  if (typeof compiled === 'string') validator.invalid(name, expression, compiled)
}
