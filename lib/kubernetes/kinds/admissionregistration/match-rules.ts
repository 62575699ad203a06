// Defaults and validates the rules that select the requests to which a webhook or policy applies
// (pkg/apis/admissionregistration/validation).

import { Environment } from '../../cel/index.js'
import { type LabelSelector, type NameCheck, pathSegmentFaults, qualifiedNameFaults } from '../../object/index.js'
import type { Faults } from '../faults.js'

export interface Rule {
  apiGroups?: string[]
  apiVersions?: string[]
  operations?: string[] // CREATE, UPDATE, DELETE, CONNECT, *
  resources?: string[]
  scope?: string // *, Cluster, Namespaced
}

export interface NamedRule extends Rule {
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
const operationsKnown = ['*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE']
const scopes = ['*', 'Cluster', 'Namespaced']

export function defaultRules(rules: readonly Rule[] | undefined): void {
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

export function checkRule(faults: Faults, rule: Rule): void {
  const { operations = [], apiGroups = [], apiVersions = [], resources = [], scope } = rule
  checkAlone(faults, 'operations', operations, 'operations')
  faults.each('operations', operations, (_faults, operation) => {
    if (!operationsKnown.includes(operation)) faults.notSupported('', operation, operationsKnown)
  })
  checkAlone(faults, 'apiGroups', apiGroups, 'API groups')
  checkAlone(faults, 'apiVersions', apiVersions, 'API versions')
  faults.each('apiVersions', apiVersions, (_faults, version) => faults.needs('', version))
  checkResources(faults, resources)
  faults.oneOfGiven('scope', scope, scopes)
}

/** The list must not be empty, and if it contains `*`, it must contain nothing else. */
function checkAlone(faults: Faults, name: string, values: readonly string[], what: string): void {
  if (values.length === 0) faults.required(name)
  if (values.length > 1 && values.includes('*')) faults.invalid(name, values, `if '*' is present, must not specify other ${what}`)
}

function checkResources(faults: Faults, resources: readonly string[]): void {
  if (resources.length === 0) faults.required('resources')
  const wholes = new Set<string>() // Holds `pods` for an entry `pods/*`.
  const everywhere = new Set<string>() // Holds `scale` for an entry `*/scale`.
  let isPlain = false
  faults.each('resources', resources, (_faults, text) => {
    if (text === '') return faults.required('')
    const slash = text.indexOf('/')
    if (slash < 0) {
      isPlain = text !== '*' // As in upstream, only the last entry without a subresource determines this flag.
      return
    }
    const [resource, part] = [text.slice(0, slash), text.slice(slash + 1)]
    if (wholes.has(resource)) faults.invalid('', text, `if '${resource}/*' is present, must not specify ${text}`)
    if (everywhere.has(part)) faults.invalid('', text, `if '*/${part}' is present, must not specify ${text}`)
    if (part === '*') wholes.add(resource)
    if (resource === '*') everywhere.add(part)
  })
  if (resources.length > 1 && resources.includes('*/*')) {
    faults.invalid('resources', resources, "if '*/*' is present, must not specify other resources")
  }
  if (resources.includes('*') && isPlain) {
    faults.invalid('resources', resources, "if '*' is present, must not specify other resources without subresources")
  }
}

const segment: NameCheck = text => pathSegmentFaults(text, false)

function checkNamedRule(faults: Faults, rule: NamedRule): void {
  const seen = new Set<string>()
  faults.each('resourceNames', rule.resourceNames, (_faults, name) => {
    faults.match('', name, segment)
    if (seen.has(name)) faults.duplicate('', name)
    seen.add(name)
  })
  checkRule(faults, rule)
}

export function checkMatch(faults: Faults, match: MatchResources): void {
  faults.oneOfGiven('matchPolicy', match.matchPolicy, matchPolicies)
  for (const name of ['namespaceSelector', 'objectSelector'] as const) {
    if (match[name] === undefined) faults.required(name)
    else faults.labelSelector(name, match[name])
  }
  faults.each('resourceRules', match.resourceRules, checkNamedRule)
  faults.each('excludeResourceRules', match.excludeResourceRules, checkNamedRule)
}

// Conditions ---------------------------------------------------------------------------------------

const conditionsMax = 64

export function checkMatchConditions(
  faults: Faults,
  conditions: readonly MatchCondition[] | undefined,
  environment = new Environment({ gates: faults.gates })
): void {
  if (conditions === undefined) return
  if (conditions.length > conditionsMax) faults.tooMany('matchConditions', conditions.length, conditionsMax)
  const seen = new Set<string>()
  faults.each('matchConditions', conditions, (_faults, { name = '', expression = '' }) => {
    if (expression.trim() === '') faults.required('expression')
    else checkExpression(faults, 'expression', expression, environment, ['bool'])
    if (name === '') return faults.required('name')
    faults.match('name', name, qualifiedNameFaults)
    if (seen.has(name)) faults.duplicate('name', name)
    seen.add(name)
  })
}

/** Checks that the CEL expression compiles and has one of the allowed result types. */
export function checkExpression(
  faults: Faults,
  name: string,
  expression: string,
  environment: Environment,
  gives?: Parameters<Environment['compile']>[1]
): void {
  const compiled = environment.compile(expression, gives)
  if (typeof compiled === 'string') faults.invalid(name, expression, compiled)
}
