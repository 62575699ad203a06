// Defines the ResourceQuota kind, which limits the number of objects in a namespace, and the resources that its pods
// and claims request.
//
// A write of a counted object updates `status.used` in the same transaction. A controller also recomputes it.

import { getOwn } from '../../../runtime/std/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  canonicalQuantity,
  column,
  compareQuantities,
  immutableMessage,
  nameColumn,
  parseQuantity,
  quantity
} from '../../object/index.js'
import { defineKind, statusSubresource } from '../define-kind.js'
import { FieldValidator, nonNegativeMessage } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { roundResources } from './pod-defaults.js'
import type { ResourceList } from './pod-spec-interfaces.js'
import { checkResourceName, isHugePages, isNativeResource } from './pod-spec-validation/resources.js'

export interface ResourceQuota extends ApiObject {
  spec: ResourceQuotaSpec
  status?: { hard?: ResourceList; used?: ResourceList }
}

export interface ResourceQuotaSpec {
  hard?: ResourceList
  scopeSelector?: { matchExpressions?: ScopeRequirement[] }
  scopes?: string[]
}

export interface ScopeRequirement {
  operator: string // DoesNotExist, Exists, In, NotIn
  scopeName: string
  values?: string[]
}

export const resourceQuotaKind: Kind<ResourceQuota> = defineKind<ResourceQuota>({
  ...names.resourceQuotas,
  returnsDeletedObject: true,
  subresources: [statusSubresource('ResourceQuota')],
  defaults: quota => {
    quota.spec ??= {}
    for (const list of [quota.spec.hard, quota.status?.hard, quota.status?.used])
      if (list !== undefined) roundResources(list)
  },
  validate: ({ spec }) => {
    const validator = new FieldValidator('spec')
    checkAmounts(validator, 'hard', spec.hard)
    const limited = Object.keys(spec.hard ?? {}).sort()
    checkScopes(validator, spec, limited)
    validator.within('scopeSelector', spec.scopeSelector, checkSelector, { spec, limited })
    return validator.errors
  },
  warnings: ({ spec }, old, gates) =>
    old === undefined && gates?.has('QuotaRequestAboveLimitWarning') ? limitWarnings(spec) : [],
  validateUpdate: ({ spec }, { spec: old }) => {
    const validator = new FieldValidator('spec')
    const [after, before] = [new Set(spec.scopes), new Set(old.scopes)]
    if (after.symmetricDifference(before).size > 0) validator.invalid('scopes', spec.scopes, immutableMessage)
    return validator.errors
  },
  validateStatusUpdate: ({ status }) => {
    const validator = new FieldValidator('status')
    checkAmounts(validator, 'hard', status?.hard)
    checkAmounts(validator, 'used', status?.used)
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Request', 'What is used of what may be asked for.'),
    column('Limit', 'What is used of what limits may come to.'),
    ageColumn
  ],
  cells: ({ metadata, status = {} }, nowMs) => {
    const usages = Object.keys(status.hard ?? {})
      .sort()
      .map(
        name =>
          `${name}: ${canonicalQuantity(getOwn(status.used, name) ?? '0')}/${canonicalQuantity(getOwn(status.hard, name) ?? '0')}`
      )
    const isLimit = (usage: string): boolean => usage.startsWith('limits.')
    return [
      metadata.name ?? '',
      usages.filter(usage => !isLimit(usage)).join(', '),
      usages.filter(isLimit).join(', '),
      age(metadata.creationTimestamp, nowMs)
    ]
  }
})

// Resources ----------------------------------------------------------------------------------------

const podCompute = ['cpu', 'memory', 'limits.cpu', 'limits.memory', 'requests.cpu', 'requests.memory']
const claimStorage = ['persistentvolumeclaims', 'requests.storage']
const objectCountResources = new Set([
  ...[
    'pods',
    'resourcequotas',
    'services',
    'replicationcontrollers',
    'secrets',
    'configmaps',
    'persistentvolumeclaims'
  ],
  ...['services.nodeports', 'services.loadbalancers']
])
const standardQuotaResources = new Set([
  ...objectCountResources,
  ...podCompute,
  ...['ephemeral-storage', 'requests.storage', 'requests.ephemeral-storage', 'limits.ephemeral-storage']
])

const isStandardQuotaResource = (name: string): boolean =>
  standardQuotaResources.has(name) || isHugePages(name) || name.startsWith('requests.hugepages-')

function checkAmounts(validator: FieldValidator, list: string, amounts: ResourceList | undefined): void {
  for (const [name, text] of Object.entries(amounts ?? {})) {
    validator.enter(list)
    validator.enter(`[${name}]`)
    if (!isStandardQuotaResource(name)) checkResourceName(validator, name)
    if (!name.includes('/') && !isStandardQuotaResource(name))
      validator.invalid('', name, 'must be a standard resource for quota')
    const amount = parseQuantity(text)
    if (amount.ok && amount.quantity.nano < 0n) validator.invalid('', canonicalQuantity(text), nonNegativeMessage)
    const mustBeInteger = objectCountResources.has(name) || (!isNativeResource(name) && !name.startsWith('requests.'))
    if (mustBeInteger && amount.ok && amount.quantity.nano % 1_000_000_000n !== 0n) {
      validator.invalid('', canonicalQuantity(text), 'must be an integer')
    }
    validator.leave()
    validator.leave()
  }
}

// Scopes -------------------------------------------------------------------------------------------

const existsOnlyScopes = ['BestEffort', 'CrossNamespacePodAffinity', 'NotBestEffort', 'NotTerminating', 'Terminating']
const knownScopes = [...existsOnlyScopes, 'PriorityClass', 'VolumeAttributesClass']
const conflictingScopes = [
  ['BestEffort', 'NotBestEffort'],
  ['NotTerminating', 'Terminating']
]

/** Returns whether a quota with this scope may limit the resource. */
function appliesTo(scope: string, resource: string): boolean {
  if (!isStandardQuotaResource(resource) || !knownScopes.includes(scope)) return true
  if (scope === 'BestEffort') return resource === 'pods'
  if (scope === 'VolumeAttributesClass') return claimStorage.includes(resource)
  return resource === 'pods' || podCompute.includes(resource)
}

function checkScopes(validator: FieldValidator, { scopes = [] }: ResourceQuotaSpec, limited: readonly string[]): void {
  for (const scope of scopes) {
    if (!knownScopes.includes(scope)) validator.invalid('scopes', scopes, 'unsupported scope')
    for (const resource of limited) {
      if (!appliesTo(scope, resource)) validator.invalid('scopes', scopes, 'unsupported scope applied to resource')
    }
  }
  if (conflictingScopes.some(pair => pair.every(scope => scopes.includes(scope))))
    validator.invalid('scopes', scopes, 'conflicting scopes')
}

interface SelectorContext {
  readonly spec: ResourceQuotaSpec
  readonly limited: readonly string[]
}

// Upstream's error messages print its internal type, with Go field names.
const toInternalSelector = ({ matchExpressions = [] }: NonNullable<ResourceQuotaSpec['scopeSelector']>): object => ({
  MatchExpressions: matchExpressions.map(({ scopeName, operator, values }) => ({
    ScopeName: scopeName ?? '',
    Operator: operator ?? '',
    Values: values ?? null
  }))
})

function checkSelector(
  validator: FieldValidator,
  selector: NonNullable<ResourceQuotaSpec['scopeSelector']>,
  { spec, limited }: SelectorContext
): void {
  const { matchExpressions = [] } = selector
  // Upstream's error path does not include the index of the expression.
  validator.within('matchExpressions', matchExpressions, () => {
    for (const { scopeName = '', operator = '', values = [] } of matchExpressions) {
      if (!knownScopes.includes(scopeName)) validator.invalid('scopeName', scopeName, 'unsupported scope')
      for (const resource of limited) {
        if (!appliesTo(scopeName, resource))
          validator.invalid('', toInternalSelector(selector), 'unsupported scope applied to resource')
      }
      if (existsOnlyScopes.includes(scopeName) && operator !== 'Exists') {
        const scopes =
          'ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity'
        validator.invalid('operator', operator, `must be 'Exists' when scope is any of ${scopes}`)
      }
      checkOperator(validator, operator, values)
    }
    const scopes = matchExpressions.map(({ scopeName }) => scopeName)
    if (conflictingScopes.some(pair => pair.every(scope => scopes.includes(scope))))
      validator.invalid('', spec.scopes, 'conflicting scopes')
  })
}

function checkOperator(validator: FieldValidator, operator: string, values: readonly string[]): void {
  if (operator === 'In' || operator === 'NotIn') {
    if (values.length > 0) return
    validator.required('values', "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector")
  } else if (operator === 'Exists' || operator === 'DoesNotExist') {
    if (values.length === 0) return
    validator.invalid(
      'values',
      values,
      "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"
    )
  } else validator.invalid('operator', operator, 'not a valid selector operator')
}

function limitWarnings({ hard = {} }: ResourceQuotaSpec): string[] {
  return ['cpu', 'memory', 'storage', 'ephemeral-storage'].flatMap(resource => {
    const name = `requests.${resource}` in hard || resource.endsWith('storage') ? `requests.${resource}` : resource
    const [request, limit] = [hard[name], hard[`limits.${resource}`]]
    if (request === undefined || limit === undefined || compareQuantities(quantity(request), quantity(limit)) <= 0)
      return []
    return `ResourceQuota ${name} (${request}) should be less than limits.${resource} (${limit})`
  })
}
