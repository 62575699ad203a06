// Defines the LimitRange kind, which sets the minimum, maximum and default resources of each pod, container or claim in a namespace.

import { getOwn } from '../../../runtime/std/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  compareQuantities,
  createdColumn,
  formatQuantity,
  fromUnits,
  nameColumn,
  parseQuantity,
  type Quantity,
  qualifiedNameFaults
} from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { roundResources } from './pod-defaults.js'
import { canOvercommit, checkContainerResourceName, checkResourceName } from './pod-rules/resources.js'
import type { ResourceList } from './pod-spec.js'

export interface LimitRange extends ApiObject {
  spec: { limits?: LimitRangeItem[] }
}

export interface LimitRangeItem {
  default?: ResourceList
  defaultRequest?: ResourceList
  max?: ResourceList
  maxLimitRequestRatio?: ResourceList
  min?: ResourceList
  type: string // Container, PersistentVolumeClaim, Pod
}

export const limitRangeKind: Kind<LimitRange> = defineKind<LimitRange>({
  ...names.limitRanges,
  allowCreateOnUpdate: true,
  defaults: range => {
    range.spec ??= {}
    range.spec.limits?.forEach(defaultItem)
  },
  // As in upstream, a LimitRange without a name gets a UUID as its name.
  prepareForCreate: ({ metadata }) => {
    metadata.name ||= metadata.uid ?? ''
  },
  validate: ({ spec }) => {
    const faults = new Faults('spec')
    const seen = new Set<string>()
    faults.each('limits', spec.limits, checkItem, seen)
    return faults.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

const lists = ['max', 'min', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const
type List = (typeof lists)[number]

function defaultItem(item: LimitRangeItem): void {
  for (const name of lists) if (item[name] !== undefined) roundResources(item[name])
  if (item.type !== 'Container') return
  const limits: ResourceList = { ...item.max, ...item.default }
  const requests: ResourceList = { ...item.min, ...limits, ...item.defaultRequest }
  if (Object.keys(limits).length > 0) item.default = limits
  if (Object.keys(requests).length > 0) item.defaultRequest = requests
}

const types = ['Container', 'PersistentVolumeClaim', 'Pod']

function checkItem(faults: Faults, item: LimitRangeItem, seen: Set<string>): void {
  const { type = '' } = item
  const isPod = type === 'Pod'
  const before = faults.errors.length
  faults.match('type', type, qualifiedNameFaults)
  if (faults.errors.length === before && !type.includes('/') && !types.includes(type))
    faults.invalid('type', type, 'must be a standard limit type or fully qualified')
  if (seen.has(type)) faults.duplicate('type', type)
  seen.add(type)
  const nameRule = type === 'Pod' || type === 'Container' ? checkContainerResourceName : checkResourceName
  const resources = new Set<string>()
  for (const list of lists) {
    if (isPod && list.startsWith('default')) {
      if (Object.keys(item[list] ?? {}).length > 0) faults.forbidden(list, "may not be specified when `type` is 'Pod'")
      continue
    }
    for (const resource of Object.keys(item[list] ?? {})) {
      resources.add(resource)
      faults.within(list, resource, () => faults.within(`[${resource}]`, resource, nameRule))
    }
  }
  if (type === 'PersistentVolumeClaim' && item.min?.storage === undefined && item.max?.storage === undefined) {
    faults.required('limits', 'either minimum or maximum storage value is required, but neither was provided')
  }
  for (const resource of resources) checkOrder(faults, item, resource)
}

/**
 * In each row, the first amount must not exceed the second. The remaining columns give the field and the value to
 * report, and the names to use in the message.
 */
const order: readonly (readonly [low: List, high: List, field: List, shown: List, lowName: string, highName: string])[] = [
  ['min', 'max', 'min', 'min', 'min value', 'max value'],
  ['min', 'defaultRequest', 'defaultRequest', 'defaultRequest', 'min value', 'default request value'],
  ['defaultRequest', 'max', 'defaultRequest', 'defaultRequest', 'default request value', 'max value'],
  ['defaultRequest', 'default', 'defaultRequest', 'defaultRequest', 'default request value', 'default limit value'],
  ['min', 'default', 'default', 'min', 'min value', 'default value'],
  ['default', 'max', 'default', 'max', 'default value', 'max value']
]

function checkOrder(faults: Faults, item: LimitRangeItem, resource: string): void {
  const amount = (list: List): Quantity | undefined => {
    const parsed = parseQuantity(getOwn(item[list], resource) ?? '')
    return parsed.ok ? parsed.quantity : undefined
  }
  const found = new Map(lists.map(list => [list, list.startsWith('default') && item.type === 'Pod' ? undefined : amount(list)]))
  for (const [low, high, field, shown, lowName, highName] of order) {
    const [lower, higher, value] = [found.get(low), found.get(high), found.get(shown)]
    if (lower === undefined || higher === undefined || value === undefined || compareQuantities(lower, higher) <= 0) continue
    const detail = `${lowName} ${formatQuantity(lower)} is greater than ${highName} ${formatQuantity(higher)}`
    faults.invalid(`${field}[${resource}]`, formatQuantity(value), detail)
  }
  checkRatio(faults, resource, found)
  const [limit, request] = [found.get('default'), found.get('defaultRequest')]
  if (canOvercommit(resource) || limit === undefined || request === undefined || compareQuantities(limit, request) === 0) return
  const detail = `default value ${formatQuantity(limit)} must equal to defaultRequest value ${formatQuantity(request)} in ${resource}`
  faults.invalid(`defaultRequest[${resource}]`, formatQuantity(request), detail)
}

const one = fromUnits(1)

function checkRatio(faults: Faults, resource: string, found: ReadonlyMap<List, Quantity | undefined>): void {
  const ratio = found.get('maxLimitRequestRatio')
  if (ratio === undefined) return
  const shown = formatQuantity(ratio)
  const place = `maxLimitRequestRatio[${resource}]`
  if (compareQuantities(ratio, one) < 0) faults.invalid(place, shown, `ratio ${shown} is less than 1`)
  const [min, max] = [found.get('min'), found.get('max')]
  if (min === undefined || max === undefined) return
  const most = Number(max.nano) / Number(min.nano)
  if (Number(ratio.nano) / 1e9 > most) faults.invalid(place, shown, `ratio ${shown} is greater than max/min = ${most.toFixed(6)}`)
}
