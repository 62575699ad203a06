// The LimitRanger plugin enforces a namespace's LimitRanges on pods and claims, and gives pods the default requests and
// limits.

import type { Flow } from '../../../../runtime/actor/index.js'
import { lastChangeOfNamed } from '../../../aspects/index.js'
import {
  type Container,
  type LimitRange,
  type LimitRangeItem,
  limitRangeKind,
  type PersistentVolumeClaim,
  type Pod,
  type ResourceList
} from '../../../kinds/index.js'
import { compareQuantities, formatQuantity, type Quantity, quantity } from '../../../object/index.js'
import { podLimits, podRequests } from '../../../usage/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { entriesOf } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'

export const limitRanger: AdmissionPlugin = {
  name: 'LimitRanger',
  handles: [
    { operations: ['CREATE'], group: '', resources: ['pods'] },
    { operations: ['UPDATE'], group: '', resources: ['pods/resize'] },
    { operations: ['CREATE', 'UPDATE'], group: '', resources: ['persistentvolumeclaims'] }
  ],
  admit(reader, admission) {
    if (admission.call.target.resource !== 'pods' || admission.old?.metadata.deletionTimestamp !== undefined) return
    for (const { spec } of rangesOf(reader, admission)) applyDefaults(admission.object as Pod, spec.limits ?? [])
  },
  validate(reader, admission): Flow<void> | void {
    const { call, object, old } = admission
    if (object === undefined || old?.metadata.deletionTimestamp !== undefined) return
    for (const range of rangesOf(reader, admission)) {
      const violations = (range.spec.limits ?? []).flatMap(item =>
        call.target.resource === 'pods'
          ? checkPod(object as Pod, item)
          : checkClaim(object as PersistentVolumeClaim, item)
      )
      const messages = [...new Set(violations)]
      if (messages.length === 0) continue
      const message = messages.length === 1 ? (messages[0] as string) : `[${messages.join(', ')}]`
      throw causedBy(admissionForbidden(admission, message), lastChangeOfNamed(range))
    }
  }
}

const rangesOf = (reader: CacheReader, { call }: Admission): readonly LimitRange[] =>
  entriesOf(reader, limitRangeKind, call.target.namespace).map(entry => entry.object() as LimitRange)

// The functions below apply the defaults.

function applyDefaults(pod: Pod, limits: readonly LimitRangeItem[]): void {
  const containerItems = limits.filter(({ type }) => type === 'Container')
  const requests: ResourceList = Object.assign({}, ...containerItems.map(({ defaultRequest }) => defaultRequest))
  const defaultLimits: ResourceList = Object.assign({}, ...containerItems.map(item => item.default))
  const notes = [
    ...pod.spec.containers.flatMap(container =>
      applyContainerDefaults(container, requests, defaultLimits, 'container')
    ),
    ...(pod.spec.initContainers ?? []).flatMap(container =>
      applyContainerDefaults(container, requests, defaultLimits, 'init container')
    )
  ]
  if (notes.length === 0) return
  const note = `LimitRanger plugin set: ${notes.join('; ')}`
  pod.metadata.annotations = { ...pod.metadata.annotations, 'kubernetes.io/limit-ranger': note }
}

/** Returns descriptions of the defaults that were applied, for the pod's annotation. */
function applyContainerDefaults(
  container: Container,
  requests: ResourceList,
  limits: ResourceList,
  containerType: string
): string[] {
  const { resources = {} } = container
  const missing = (defaults: ResourceList, specified: ResourceList = {}): string[] =>
    Object.keys(defaults)
      .filter(name => !Object.hasOwn(specified, name))
      .sort()
  const [missingRequests, missingLimits] = [missing(requests, resources.requests), missing(limits, resources.limits)]
  if (missingRequests.length > 0) resources.requests = { ...requests, ...resources.requests }
  if (missingLimits.length > 0) resources.limits = { ...limits, ...resources.limits }
  if (missingRequests.length > 0 || missingLimits.length > 0) container.resources = resources
  return [
    ...(missingRequests.length > 0
      ? [`${missingRequests.join(', ')} request for ${containerType} ${container.name}`]
      : []),
    ...(missingLimits.length > 0 ? [`${missingLimits.join(', ')} limit for ${containerType} ${container.name}`] : [])
  ]
}

// Limits -------------------------------------------------------------------------------------------

type Amounts = ReadonlyMap<string, Quantity>

const amountsOf = (list: ResourceList | undefined): Amounts =>
  new Map(Object.entries(list ?? {}).map(([name, text]) => [name, quantity(text)]))

function checkPod({ spec }: Pod, item: LimitRangeItem): string[] {
  const all = [...spec.containers, ...(spec.initContainers ?? [])]
  if (item.type === 'Container') {
    return all.flatMap(({ resources }) =>
      checkConstraints(item, amountsOf(resources?.requests), amountsOf(resources?.limits))
    )
  }
  if (item.type !== 'Pod') return []
  return checkConstraints(
    item,
    withPodLevelResources(podRequests(spec), spec.resources?.requests),
    withPodLevelResources(podLimits(spec), spec.resources?.limits)
  )
}

/** Pod-level CPU and memory take precedence over the sums of the containers. */
const withPodLevelResources = (sums: Amounts, podLevel: ResourceList | undefined): Amounts =>
  new Map([...sums, ...[...amountsOf(podLevel)].filter(([name]) => name === 'cpu' || name === 'memory')])

function checkClaim({ spec }: PersistentVolumeClaim, item: LimitRangeItem): string[] {
  if (item.type !== 'PersistentVolumeClaim') return []
  const requests = amountsOf(spec.resources?.requests)
  const maxViolations = [...amountsOf(item.max)].flatMap(([name, max]) => {
    const limit = `maximum ${name} usage per ${item.type} is ${formatQuantity(max)}`
    const request = requests.get(name)
    if (request === undefined) return [`${limit}.  No request is specified`]
    return compareQuantities(request, max) > 0 ? [`${limit}, but request is ${formatQuantity(request)}`] : []
  })
  return [
    ...[...amountsOf(item.min)].flatMap(([name, min]) => checkMin(item.type, name, min, requests, new Map()) ?? []),
    ...maxViolations
  ]
}

const checkConstraints = (item: LimitRangeItem, requests: Amounts, limits: Amounts): string[] => [
  ...[...amountsOf(item.min)].flatMap(([name, min]) => checkMin(item.type, name, min, requests, limits) ?? []),
  ...[...amountsOf(item.max)].flatMap(([name, max]) => checkMax(item.type, name, max, requests, limits) ?? []),
  ...[...amountsOf(item.maxLimitRequestRatio)].flatMap(
    ([name, ratio]) => checkRatio(item.type, name, ratio, requests, limits) ?? []
  )
]

function checkMin(type: string, name: string, min: Quantity, requests: Amounts, limits: Amounts): string | undefined {
  const bound = `minimum ${name} usage per ${type} is ${formatQuantity(min)}`
  const [request, limit] = [requests.get(name), limits.get(name)]
  if (request === undefined) return `${bound}.  No request is specified`
  if (compareQuantities(request, min) < 0) return `${bound}, but request is ${formatQuantity(request)}`
  return limit !== undefined && compareQuantities(limit, min) < 0
    ? `${bound}, but limit is ${formatQuantity(limit)}`
    : undefined
}

function checkMax(type: string, name: string, max: Quantity, requests: Amounts, limits: Amounts): string | undefined {
  const bound = `maximum ${name} usage per ${type} is ${formatQuantity(max)}`
  const [request, limit] = [requests.get(name), limits.get(name)]
  if (limit === undefined) return `${bound}.  No limit is specified`
  if (compareQuantities(limit, max) > 0) return `${bound}, but limit is ${formatQuantity(limit)}`
  return request !== undefined && compareQuantities(request, max) > 0
    ? `${bound}, but request is ${formatQuantity(request)}`
    : undefined
}

function checkRatio(
  type: string,
  name: string,
  maxRatio: Quantity,
  requests: Amounts,
  limits: Amounts
): string | undefined {
  const bound = `${name} max limit to request ratio per ${type} is ${formatQuantity(maxRatio)}`
  const [request, limit] = [requests.get(name)?.nano ?? 0n, limits.get(name)?.nano ?? 0n]
  if (request === 0n) return `${bound}, but no request is specified or request is 0`
  if (limit === 0n) return `${bound}, but no limit is specified or limit is 0`
  const ratio = Number(limit) / Number(request)
  return ratio * 1e9 > Number(maxRatio.nano) ? `${bound}, but provided ratio is ${ratio.toFixed(6)}` : undefined
}
