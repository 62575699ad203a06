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
  immutableFault,
  nameColumn,
  parseQuantity,
  quantity
} from '../../object/index.js'
import { defineKind, statusSubresource } from '../definition.js'
import { Faults, negativeFault } from '../faults.js'
import type { Kind } from '../kind.js'
import { roundResources } from './pod-defaults.js'
import { checkResourceName, isHugePages, isNative } from './pod-rules/resources.js'
import type { ResourceList } from './pod-spec.js'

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
  answersDeleted: true,
  subresources: [statusSubresource('ResourceQuota')],
  defaults: quota => {
    quota.spec ??= {}
    for (const list of [quota.spec.hard, quota.status?.hard, quota.status?.used]) if (list !== undefined) roundResources(list)
  },
  validate: ({ spec }) => {
    const faults = new Faults('spec')
    checkAmounts(faults, 'hard', spec.hard)
    const limited = Object.keys(spec.hard ?? {}).sort()
    checkScopes(faults, spec, limited)
    faults.within('scopeSelector', spec.scopeSelector, checkSelector, { spec, limited })
    return faults.errors
  },
  warnings: ({ spec }, old, gates) => (old === undefined && gates?.has('QuotaRequestAboveLimitWarning') ? limitWarnings(spec) : []),
  validateUpdate: ({ spec }, { spec: old }) => {
    const faults = new Faults('spec')
    const [now, before] = [new Set(spec.scopes), new Set(old.scopes)]
    if (now.size !== before.size || [...now].some(scope => !before.has(scope))) faults.invalid('scopes', spec.scopes, immutableFault)
    return faults.errors
  },
  validateStatusUpdate: ({ status }) => {
    const faults = new Faults('status')
    checkAmounts(faults, 'hard', status?.hard)
    checkAmounts(faults, 'used', status?.used)
    return faults.errors
  },
  columns: [
    nameColumn,
    column('Request', 'What is used of what may be asked for.'),
    column('Limit', 'What is used of what limits may come to.'),
    ageColumn
  ],
  cells: ({ metadata, status = {} }, nowMs) => {
    const uses = Object.keys(status.hard ?? {})
      .sort()
      .map(name => `${name}: ${canonicalQuantity(getOwn(status.used, name) ?? '0')}/${canonicalQuantity(getOwn(status.hard, name) ?? '0')}`)
    const isLimit = (use: string): boolean => use.startsWith('limits.')
    return [
      metadata.name ?? '',
      uses.filter(use => !isLimit(use)).join(', '),
      uses.filter(isLimit).join(', '),
      age(metadata.creationTimestamp, nowMs)
    ]
  }
})

// Resources ----------------------------------------------------------------------------------------

const podCompute = ['cpu', 'memory', 'limits.cpu', 'limits.memory', 'requests.cpu', 'requests.memory']
const claimStorage = ['persistentvolumeclaims', 'requests.storage']
const counted = new Set([
  ...['pods', 'resourcequotas', 'services', 'replicationcontrollers', 'secrets', 'configmaps', 'persistentvolumeclaims'],
  ...['services.nodeports', 'services.loadbalancers']
])
const limitable = new Set([
  ...counted,
  ...podCompute,
  ...['ephemeral-storage', 'requests.storage', 'requests.ephemeral-storage', 'limits.ephemeral-storage']
])

const isLimitable = (name: string): boolean => limitable.has(name) || isHugePages(name) || name.startsWith('requests.hugepages-')

function checkAmounts(faults: Faults, list: string, amounts: ResourceList | undefined): void {
  for (const [name, text] of Object.entries(amounts ?? {})) {
    faults.enter(list)
    faults.enter(`[${name}]`)
    if (!isLimitable(name)) checkResourceName(faults, name)
    if (!name.includes('/') && !isLimitable(name)) faults.invalid('', name, 'must be a standard resource for quota')
    const amount = parseQuantity(text)
    if (amount.ok && amount.quantity.nano < 0n) faults.invalid('', canonicalQuantity(text), negativeFault)
    const isWhole = counted.has(name) || (!isNative(name) && !name.startsWith('requests.'))
    if (isWhole && amount.ok && amount.quantity.nano % 1_000_000_000n !== 0n) {
      faults.invalid('', canonicalQuantity(text), 'must be an integer')
    }
    faults.leave()
    faults.leave()
  }
}

// Scopes -------------------------------------------------------------------------------------------

const unconditional = ['BestEffort', 'CrossNamespacePodAffinity', 'NotBestEffort', 'NotTerminating', 'Terminating']
const knownScopes = [...unconditional, 'PriorityClass', 'VolumeAttributesClass']
const exclusive = [
  ['BestEffort', 'NotBestEffort'],
  ['NotTerminating', 'Terminating']
]

/** Returns whether a quota with this scope may limit the resource. */
function appliesTo(scope: string, resource: string): boolean {
  if (!isLimitable(resource) || !knownScopes.includes(scope)) return true
  if (scope === 'BestEffort') return resource === 'pods'
  if (scope === 'VolumeAttributesClass') return claimStorage.includes(resource)
  return resource === 'pods' || podCompute.includes(resource)
}

function checkScopes(faults: Faults, { scopes = [] }: ResourceQuotaSpec, limited: readonly string[]): void {
  for (const scope of scopes) {
    if (!knownScopes.includes(scope)) faults.invalid('scopes', scopes, 'unsupported scope')
    for (const resource of limited) {
      if (!appliesTo(scope, resource)) faults.invalid('scopes', scopes, 'unsupported scope applied to resource')
    }
  }
  if (exclusive.some(pair => pair.every(scope => scopes.includes(scope)))) faults.invalid('scopes', scopes, 'conflicting scopes')
}

interface Surroundings {
  readonly spec: ResourceQuotaSpec
  readonly limited: readonly string[]
}

// Upstream's error messages print its internal type, with Go field names.
const shownSelector = ({ matchExpressions = [] }: NonNullable<ResourceQuotaSpec['scopeSelector']>): object => ({
  MatchExpressions: matchExpressions.map(({ scopeName, operator, values }) => ({
    ScopeName: scopeName ?? '',
    Operator: operator ?? '',
    Values: values ?? null
  }))
})

function checkSelector(faults: Faults, selector: NonNullable<ResourceQuotaSpec['scopeSelector']>, { spec, limited }: Surroundings): void {
  const { matchExpressions = [] } = selector
  // Upstream's error path does not include the index of the expression.
  faults.within('matchExpressions', matchExpressions, () => {
    for (const { scopeName = '', operator = '', values = [] } of matchExpressions) {
      if (!knownScopes.includes(scopeName)) faults.invalid('scopeName', scopeName, 'unsupported scope')
      for (const resource of limited) {
        if (!appliesTo(scopeName, resource)) faults.invalid('', shownSelector(selector), 'unsupported scope applied to resource')
      }
      if (unconditional.includes(scopeName) && operator !== 'Exists') {
        const scopes =
          'ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity'
        faults.invalid('operator', operator, `must be 'Exists' when scope is any of ${scopes}`)
      }
      checkOperator(faults, operator, values)
    }
    const scopes = matchExpressions.map(({ scopeName }) => scopeName)
    if (exclusive.some(pair => pair.every(scope => scopes.includes(scope)))) faults.invalid('', spec.scopes, 'conflicting scopes')
  })
}

function checkOperator(faults: Faults, operator: string, values: readonly string[]): void {
  if (operator === 'In' || operator === 'NotIn') {
    if (values.length > 0) return
    faults.required('values', "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector")
  } else if (operator === 'Exists' || operator === 'DoesNotExist') {
    if (values.length === 0) return
    faults.invalid('values', values, "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector")
  } else faults.invalid('operator', operator, 'not a valid selector operator')
}

function limitWarnings({ hard = {} }: ResourceQuotaSpec): string[] {
  return ['cpu', 'memory', 'storage', 'ephemeral-storage'].flatMap(resource => {
    const name = `requests.${resource}` in hard || resource.endsWith('storage') ? `requests.${resource}` : resource
    const [request, limit] = [hard[name], hard[`limits.${resource}`]]
    if (request === undefined || limit === undefined || compareQuantities(quantity(request), quantity(limit)) <= 0) return []
    return `ResourceQuota ${name} (${request}) should be less than limits.${resource} (${limit})`
  })
}
