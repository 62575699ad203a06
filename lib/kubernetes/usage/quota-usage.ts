// Computes how much of a ResourceQuota an object uses, and whether the quota's scopes match the object
// (pkg/quota/v1/evaluator/core).

import {
  type ApiObject,
  addQuantities,
  compareQuantities,
  fromUnits,
  parseQuantity,
  parseTime,
  type Quantity
} from '../object/index.js'
import type {
  ClaimLike,
  DeviceClaimLike,
  PodLike,
  PodSpecLike,
  QuotaLike,
  ResourceAmounts,
  ScopeRequirement,
  ServiceLike
} from './object-fields-affecting-usage.js'
import { storedQosClass } from './pod-qos.js'
import { podLimits, podRequests } from './pod-resources.js'

export type Usage = ReadonlyMap<string, Quantity>

interface GroupResource {
  readonly group: string
  readonly plural: string
}

/** The resources that a quota can also count by their plain name, without the `count/` prefix. */
const legacyCountNames = new Set([
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services'
])
const one = fromUnits(1)
const isNative = (name: string): boolean => !name.includes('/') || name.includes('kubernetes.io/')
const isHugePages = (name: string): boolean => name.startsWith('hugepages-')
/** Every DeviceClass implicitly defines an extended resource, whose name is this prefix followed by the class name. */
export const deviceClassResourcePrefix = 'deviceclass.resource.kubernetes.io/'
export const deviceClassQuotaSuffix = '.deviceclass.resource.k8s.io/devices'
const devicesMax = 32 // Per claim. `All` can allocate up to this many.
const classAnnotation = 'volume.beta.kubernetes.io/storage-class'

const fullObjectKinds = new Set(['pods', 'services', 'persistentvolumeclaims', 'resourceclaims'])

/** Whether quotas only count the objects of that kind, so that their metadata is enough. */
export const isCountedOnly = ({ plural }: GroupResource): boolean => !fullObjectKinds.has(plural)

/**
 * Returns the object's usage of all resources, whether or not a quota limits them. If `countsClasses` is set, a pod's
 * requests for DeviceClass resources are included.
 */
export function usageOf(kind: GroupResource, object: ApiObject, countsClasses = false): Usage {
  const { group, plural } = kind
  const usage = new Map([[`count/${plural}${group === '' ? '' : `.${group}`}`, one]])
  if (group === 'resource.k8s.io' && plural === 'resourceclaims') addDevices(usage, object as DeviceClaimLike)
  if (group !== '') return usage
  if (legacyCountNames.has(plural)) usage.set(plural, one)
  if (plural === 'pods') addPod(usage, object as PodLike, countsClasses)
  else if (plural === 'services') addService(usage, object as ServiceLike)
  else if (plural === 'persistentvolumeclaims') addClaim(usage, object as ClaimLike)
  return usage
}

/** Returns whether a pod is still terminating one more grace period after its deletion was due, as on a lost node. */
export function isStuckTerminating({ metadata }: ApiObject, nowMs: number): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = metadata
  // Every pod has no grace period just before it is removed.
  if (deletionTimestamp === undefined || deletionGracePeriodSeconds === 0) return false
  return nowMs > (parseTime(deletionTimestamp) ?? nowMs) + deletionGracePeriodSeconds * 1000
}

/** Like `usageOf`, but a pod that is stuck terminating counts only toward `count/pods`, so that it can be replaced. */
export function usageAt(nowMs: number, kind: GroupResource, object: ApiObject, countsClasses: boolean): Usage {
  const isPod = kind.group === '' && kind.plural === 'pods'
  return isPod && isStuckTerminating(object, nowMs)
    ? new Map([['count/pods', one]])
    : usageOf(kind, object, countsClasses)
}

function addPod(usage: Map<string, Quantity>, { spec, status }: PodLike, countsClasses: boolean): void {
  // A terminated pod counts only toward `count/pods`.
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return
  usage.set('pods', one)
  const requests = podTotalOf(spec, 'requests')
  addCompute(usage, requests, podTotalOf(spec, 'limits'))
  if (countsClasses)
    for (const [name, amount] of requests)
      if (name.startsWith(deviceClassResourcePrefix)) usage.set(`requests.${name}`, amount)
}

function addCompute(usage: Map<string, Quantity>, requests: Usage, limits: Usage): void {
  for (const [name, amount] of requests) {
    const isCompute = computeNames.includes(name) || isHugePages(name)
    if (isCompute) usage.set(name, amount)
    if (isCompute || !isNative(name)) usage.set(`requests.${name}`, amount)
  }
  for (const [name, amount] of limits) if (computeNames.includes(name)) usage.set(`limits.${name}`, amount)
}

const computeNames = ['cpu', 'ephemeral-storage', 'memory']

/** Returns the pod-level amounts where they are set, or else the containers' total, plus the pod's overhead. */
function podTotalOf(spec: PodSpecLike, list: 'limits' | 'requests'): Usage {
  const total = new Map(list === 'requests' ? podRequests(spec) : podLimits(spec))
  for (const [name, amount] of amountsOf(spec.resources?.[list])) total.set(name, amount)
  for (const [name, amount] of amountsOf(spec.overhead)) {
    const current = total.get(name)
    // Overhead is added to a limit only if that limit is set.
    if (current !== undefined || list === 'requests')
      total.set(name, current === undefined ? amount : addQuantities(current, amount))
  }
  return total
}

function amountsOf(list: ResourceAmounts | undefined): [string, Quantity][] {
  return Object.entries(list ?? {}).flatMap(([name, text]): [string, Quantity][] => {
    const parsed = parseQuantity(text)
    return parsed.ok ? [[name, parsed.quantity]] : []
  })
}

function addService(usage: Map<string, Quantity>, { spec }: ServiceLike): void {
  const ports = spec.ports ?? []
  if (spec.type === 'LoadBalancer') usage.set('services.loadbalancers', one)
  const hasPorts = spec.type === 'NodePort' || spec.type === 'LoadBalancer'
  if (!hasPorts) return
  const countsExplicitPortsOnly = spec.type === 'LoadBalancer' && spec.allocateLoadBalancerNodePorts === false
  usage.set(
    'services.nodeports',
    fromUnits(countsExplicitPortsOnly ? ports.filter(({ nodePort }) => nodePort).length : ports.length)
  )
}

function addClaim(usage: Map<string, Quantity>, { metadata, spec, status }: ClaimLike): void {
  const storageClass = metadata.annotations?.[classAnnotation] ?? spec.storageClassName ?? ''
  const classResourceName = (name: string): string => `${storageClass}.storageclass.storage.k8s.io/${name}`
  if (storageClass !== '') usage.set(classResourceName('persistentvolumeclaims'), one)
  const [[, requested] = [], [, allocated] = []] = [spec.resources?.requests, status?.allocatedResources].map(
    list => amountsOf(list).find(([name]) => name === 'storage') ?? []
  )
  if (requested === undefined) return
  const size = allocated !== undefined && compareQuantities(allocated, requested) > 0 ? allocated : requested
  usage.set('requests.storage', size)
  if (storageClass !== '') usage.set(classResourceName('requests.storage'), size)
}

/** Among alternatives, the largest request for each class counts. */
function addDevices(usage: Map<string, Quantity>, { spec }: DeviceClaimLike): void {
  for (const { exactly, firstAvailable = [] } of spec.devices?.requests ?? []) {
    const counts = new Map<string, number>()
    for (const { deviceClassName = '', allocationMode, count = 0 } of exactly === undefined
      ? firstAvailable
      : [exactly]) {
      const name = `${deviceClassName}${deviceClassQuotaSuffix}`
      counts.set(name, Math.max(counts.get(name) ?? 0, allocationMode === 'All' ? devicesMax : count))
    }
    for (const [name, count] of counts)
      usage.set(name, addQuantities(usage.get(name) ?? fromUnits(0), fromUnits(count)))
  }
}

// Scopes -------------------------------------------------------------------------------------------

/** Whether the quota applies to the object. The object must match all of the quota's scopes. */
export function matchesQuotaScopes({ spec }: QuotaLike, { group, plural }: GroupResource, object: ApiObject): boolean {
  const requirements: readonly ScopeRequirement[] = [
    ...(spec.scopes ?? []).map(scopeName => ({ scopeName, operator: 'Exists' })),
    ...(spec.scopeSelector?.matchExpressions ?? [])
  ]
  if (requirements.length === 0) return true
  if (group !== '') return false
  if (plural === 'pods') return requirements.every(requirement => isPodInScope(object as PodLike, requirement))
  if (plural !== 'persistentvolumeclaims') return false
  const names = attributesClassesOf(object as ClaimLike)
  return requirements.every(
    requirement =>
      requirement.scopeName === 'VolumeAttributesClass' && names.some(name => matchesRequirement(name, requirement))
  )
}

/**
 * Returns the claim's current and requested VolumeAttributesClasses. All of them count while the volume is being
 * modified.
 */
function attributesClassesOf({ spec, status }: ClaimLike): readonly string[] {
  const { currentVolumeAttributesClassName: current, modifyVolumeStatus } = status ?? {}
  const names = [spec.volumeAttributesClassName, current, modifyVolumeStatus?.targetVolumeAttributesClassName].filter(
    name => !!name
  )
  return names.length === 0 ? [''] : (names as string[])
}

function isPodInScope(pod: PodLike, requirement: ScopeRequirement): boolean {
  const { spec } = pod
  const isTerminating = spec.activeDeadlineSeconds !== undefined && spec.activeDeadlineSeconds >= 0
  switch (requirement.scopeName) {
    case 'Terminating':
      return isTerminating
    case 'NotTerminating':
      return !isTerminating
    case 'BestEffort':
      return storedQosClass(pod) === 'BestEffort'
    case 'NotBestEffort':
      return storedQosClass(pod) !== 'BestEffort'
    case 'PriorityClass':
      return matchesRequirement(spec.priorityClassName, requirement)
    case 'CrossNamespacePodAffinity':
      return hasCrossNamespaceAffinity(spec)
    default:
      return false
  }
}

function matchesRequirement(name = '', { operator, values = [] }: ScopeRequirement): boolean {
  if (operator === 'Exists') return name !== ''
  if (operator === 'DoesNotExist') return name === ''
  return (operator === 'In') === (name !== '' && values.includes(name))
}

function hasCrossNamespaceAffinity({ affinity }: PodSpecLike): boolean {
  const terms = [affinity?.podAffinity, affinity?.podAntiAffinity].flatMap(rules => [
    ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
    ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ podAffinityTerm }) => podAffinityTerm)
  ])
  return terms.some(
    ({ namespaces = [], namespaceSelector }) => namespaces.length > 0 || namespaceSelector !== undefined
  )
}

// Mandatory requests and limits

const mandatoryResources = ['cpu', 'memory'].flatMap(name => [name, `limits.${name}`, `requests.${name}`])

/**
 * If a quota limits CPU or memory, every container must specify that resource, unless the pod has pod-level resources.
 * Returns a message that lists the containers that break this rule, or undefined if none does.
 */
export function describeMissingResources({ spec }: PodLike, limited: readonly string[]): string | undefined {
  const required = mandatoryResources.filter(name => limited.includes(name)).sort()
  if (required.length === 0 || spec.resources !== undefined) return undefined
  const containers = [...spec.containers, ...(spec.initContainers ?? [])]
  const texts = required.flatMap(name => {
    const missingIn = containers
      .filter(container => !computeUsageOf(container).has(name))
      .map(container => container.name)
    return missingIn.length === 0 ? [] : [`${name} for: ${missingIn.sort().join(',')}`]
  })
  return texts.length === 0 ? undefined : texts.join('; ')
}

function computeUsageOf({ resources }: PodSpecLike['containers'][number]): Usage {
  const usage = new Map<string, Quantity>()
  addCompute(usage, new Map(amountsOf(resources?.requests)), new Map(amountsOf(resources?.limits)))
  return usage
}

/** Returns the kind whose objects consume the quota resource with this name. */
export function kindForQuotaResource(name: string): GroupResource {
  if (name.startsWith('count/')) {
    const [plural = '', ...group] = name.slice('count/'.length).split('.')
    return { group: group.join('.'), plural }
  }
  if (legacyCountNames.has(name)) return { group: '', plural: name }
  if (name.endsWith(deviceClassQuotaSuffix)) return { group: 'resource.k8s.io', plural: 'resourceclaims' }
  if (name.startsWith('services.')) return { group: '', plural: 'services' }
  const isStorageResource = name === 'requests.storage' || name.includes('.storageclass.storage.k8s.io/')
  return { group: '', plural: isStorageResource ? 'persistentvolumeclaims' : 'pods' }
}
