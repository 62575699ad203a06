// Defines the LimitRange kind, which sets the minimum, maximum and default resources of each pod, container or claim in
// a namespace.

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
  qualifiedNameErrors
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { roundResources } from './pod-defaults.js'
import type { ResourceList } from './pod-spec-interfaces.js'
import { canOvercommit, checkContainerResourceName, checkResourceName } from './pod-spec-validation/resources.js'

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
    const validator = new FieldValidator('spec')
    const seen = new Set<string>()
    validator.each('limits', spec.limits, checkItem, seen)
    return validator.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

const limitFields = ['max', 'min', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const
type LimitField = (typeof limitFields)[number]

function defaultItem(item: LimitRangeItem): void {
  for (const name of limitFields) if (item[name] !== undefined) roundResources(item[name])
  if (item.type !== 'Container') return
  const limits: ResourceList = { ...item.max, ...item.default }
  const requests: ResourceList = { ...item.min, ...limits, ...item.defaultRequest }
  if (Object.keys(limits).length > 0) item.default = limits
  if (Object.keys(requests).length > 0) item.defaultRequest = requests
}

const types = ['Container', 'PersistentVolumeClaim', 'Pod']

function checkItem(validator: FieldValidator, item: LimitRangeItem, seen: Set<string>): void {
  const { type = '' } = item
  const isPod = type === 'Pod'
  const errorCount = validator.errors.length
  validator.match('type', type, qualifiedNameErrors)
  if (validator.errors.length === errorCount && !type.includes('/') && !types.includes(type))
    validator.invalid('type', type, 'must be a standard limit type or fully qualified')
  if (seen.has(type)) validator.duplicate('type', type)
  seen.add(type)
  const nameRule = type === 'Pod' || type === 'Container' ? checkContainerResourceName : checkResourceName
  const resources = new Set<string>()
  for (const list of limitFields) {
    if (isPod && list.startsWith('default')) {
      if (Object.keys(item[list] ?? {}).length > 0)
        validator.forbidden(list, "may not be specified when `type` is 'Pod'")
      continue
    }
    for (const resource of Object.keys(item[list] ?? {})) {
      resources.add(resource)
      validator.within(list, resource, () => validator.within(`[${resource}]`, resource, nameRule))
    }
  }
  if (type === 'PersistentVolumeClaim' && item.min?.storage === undefined && item.max?.storage === undefined) {
    validator.required('limits', 'either minimum or maximum storage value is required, but neither was provided')
  }
  for (const resource of resources) checkOrder(validator, item, resource)
}

/**
 * In each row, the first amount must not exceed the second. The remaining columns give the field and the value to
 * report, and the names to use in the message.
 */
const orderingRules: readonly (readonly [
  low: LimitField,
  high: LimitField,
  field: LimitField,
  shown: LimitField,
  lowName: string,
  highName: string
])[] = [
  ['min', 'max', 'min', 'min', 'min value', 'max value'],
  ['min', 'defaultRequest', 'defaultRequest', 'defaultRequest', 'min value', 'default request value'],
  ['defaultRequest', 'max', 'defaultRequest', 'defaultRequest', 'default request value', 'max value'],
  ['defaultRequest', 'default', 'defaultRequest', 'defaultRequest', 'default request value', 'default limit value'],
  ['min', 'default', 'default', 'min', 'min value', 'default value'],
  ['default', 'max', 'default', 'max', 'default value', 'max value']
]

function checkOrder(validator: FieldValidator, item: LimitRangeItem, resource: string): void {
  const amount = (list: LimitField): Quantity | undefined => {
    const parsed = parseQuantity(getOwn(item[list], resource) ?? '')
    return parsed.ok ? parsed.quantity : undefined
  }
  const amounts = new Map(
    limitFields.map(list => [list, list.startsWith('default') && item.type === 'Pod' ? undefined : amount(list)])
  )
  for (const [low, high, field, displayed, lowName, highName] of orderingRules) {
    const [lower, higher, value] = [amounts.get(low), amounts.get(high), amounts.get(displayed)]
    if (lower === undefined || higher === undefined || value === undefined || compareQuantities(lower, higher) <= 0)
      continue
    const detail = `${lowName} ${formatQuantity(lower)} is greater than ${highName} ${formatQuantity(higher)}`
    validator.invalid(`${field}[${resource}]`, formatQuantity(value), detail)
  }
  checkRatio(validator, resource, amounts)
  const [limit, request] = [amounts.get('default'), amounts.get('defaultRequest')]
  if (
    canOvercommit(resource) ||
    limit === undefined ||
    request === undefined ||
    compareQuantities(limit, request) === 0
  )
    return
  const detail = `default value ${formatQuantity(limit)} must equal to defaultRequest value ${formatQuantity(request)} in ${resource}`
  validator.invalid(`defaultRequest[${resource}]`, formatQuantity(request), detail)
}

const ratioMin = fromUnits(1)

function checkRatio(
  validator: FieldValidator,
  resource: string,
  amounts: ReadonlyMap<LimitField, Quantity | undefined>
): void {
  const ratio = amounts.get('maxLimitRequestRatio')
  if (ratio === undefined) return
  const displayed = formatQuantity(ratio)
  const path = `maxLimitRequestRatio[${resource}]`
  if (compareQuantities(ratio, ratioMin) < 0) validator.invalid(path, displayed, `ratio ${displayed} is less than 1`)
  const [min, max] = [amounts.get('min'), amounts.get('max')]
  if (min === undefined || max === undefined) return
  const ratioMax = Number(max.nano) / Number(min.nano)
  if (Number(ratio.nano) / 1e9 > ratioMax)
    validator.invalid(path, displayed, `ratio ${displayed} is greater than max/min = ${ratioMax.toFixed(6)}`)
}
