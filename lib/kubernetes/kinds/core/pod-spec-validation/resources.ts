// Validates the resource names and quantities in the requests and limits of containers and pods.

import {
  compareQuantities,
  dns1123LabelErrors,
  formatQuantity,
  parseQuantity,
  type Quantity,
  qualifiedNameErrors
} from '../../../object/index.js'
import { podLimits, podRequests } from '../../../usage/index.js'
import { type FieldValidator, nonNegativeMessage } from '../../field-validator.js'
import type { PodSpec, ResourceList, ResourceRequirements } from '../pod-spec-interfaces.js'

const containerResources = ['cpu', 'memory', 'ephemeral-storage']
// Standard resource names that containers cannot request (upstream's `IsStandardResourceName`).
const otherStandardResources = new Set([
  ...[
    'pods',
    'resourcequotas',
    'services',
    'replicationcontrollers',
    'secrets',
    'configmaps',
    'persistentvolumeclaims',
    'storage'
  ],
  ...['services.nodeports', 'services.loadbalancers', 'requests.storage'],
  ...containerResources.flatMap(name => [`requests.${name}`, `limits.${name}`])
])
const hugePagesPrefix = 'hugepages-'

type NameRule = (validator: FieldValidator, name: string) => void

export const isNativeResource = (name: string): boolean => !name.includes('/') || name.includes('kubernetes.io/')
export const isHugePages = (name: string): boolean => name.startsWith(hugePagesPrefix)
/** Returns whether the resource may be overcommitted. Huge pages and extended resources such as GPUs may not. */
export const canOvercommit = (name: string): boolean => isNativeResource(name) && !isHugePages(name)

export function checkContainerResources(
  validator: FieldValidator,
  resources: ResourceRequirements,
  claims: ReadonlySet<string> | undefined
): void {
  checkRequirements(validator, resources, checkContainerResourceName)
  if (resources.claims !== undefined) checkClaims(validator, resources.claims, claims ?? new Set())
}

/** `spec.overhead` is validated like a list of limits. */
export function checkOverhead(validator: FieldValidator, overhead: ResourceList): void {
  checkRequirements(validator, { limits: overhead }, checkContainerResourceName)
}

export function checkPodResources(validator: FieldValidator, resources: ResourceRequirements, spec: PodSpec): void {
  if (spec.os?.name === 'windows') return validator.forbidden('', 'may not be set for a windows pod')
  if (resources.claims !== undefined) validator.forbidden('claims', 'claims may not be set for Resources at pod-level')
  checkRequirements(validator, resources, checkPodResourceName)
  for (const [name, sum] of podRequests(spec)) {
    const podAmount = amountOf(resources.requests, name)
    if (podAmount === undefined || compareQuantities(sum, podAmount) <= 0) continue
    const detail = `must be greater than or equal to aggregate container requests of ${formatQuantity(sum)}`
    validator.invalid(`requests[${name}]`, formatQuantity(podAmount), detail)
  }
  // Huge pages cannot be overcommitted, so the pod's limit must cover the sum of its containers' limits.
  for (const [name, sum] of podLimits(spec)) {
    const podAmount = isHugePages(name) ? amountOf(resources.limits, name) : undefined
    if (podAmount === undefined || compareQuantities(sum, podAmount) <= 0) continue
    const detail = `must be greater than or equal to aggregate container limits of ${formatQuantity(sum)}`
    validator.invalid(`limits[${name}]`, formatQuantity(podAmount), detail)
  }
  spec.containers.forEach((container, index) => {
    for (const name of Object.keys(container.resources?.limits ?? {})) {
      const limit = amountOf(container.resources?.limits, name)
      const podLimit = amountOf(resources.limits, name)
      if (limit === undefined || podLimit === undefined || compareQuantities(limit, podLimit) <= 0) continue
      const detail = `must be less than or equal to pod limits of ${formatQuantity(podLimit)}`
      validator.invalid(`containers[${index}][${name}].limits`, formatQuantity(limit), detail)
    }
  })
}

export function checkResourceName(validator: FieldValidator, name: string): boolean {
  const errorCount = validator.errors.length
  validator.match('', name, qualifiedNameErrors)
  if (validator.errors.length > errorCount) return false
  if (name.includes('/') || containerResources.includes(name) || isHugePages(name) || otherStandardResources.has(name))
    return true
  validator.invalid('', name, 'must be a standard resource type or fully qualified')
  return false
}

export function checkContainerResourceName(validator: FieldValidator, name: string): void {
  if (containerResources.includes(name)) return
  checkResourceName(validator, name)
  if (!name.includes('/')) {
    if (!isHugePages(name)) validator.invalid('', name, 'must be a standard resource for containers')
  } else if (
    !isNativeResource(name) &&
    (name.startsWith('requests.') || qualifiedNameErrors(`requests.${name}`).length > 0)
  ) {
    validator.invalid('', name, "doesn't follow extended resource name standard")
  }
}

const podLevelResources = ['cpu', hugePagesPrefix, 'memory']

function checkPodResourceName(validator: FieldValidator, name: string): void {
  if (podLevelResources.includes(name) || !checkResourceName(validator, name) || isHugePages(name)) return
  validator.notSupported('', name, podLevelResources)
}

function checkRequirements(
  validator: FieldValidator,
  { limits, requests }: ResourceRequirements,
  nameRule: NameRule
): void {
  let hugePages = false
  let compute = false
  for (const name in limits) {
    checkAmount(validator, 'limits', name, limits[name] as string, nameRule)
    hugePages ||= isHugePages(name)
    compute ||= name === 'cpu' || name === 'memory'
  }
  for (const name in requests) {
    checkAmount(validator, 'requests', name, requests[name] as string, nameRule)
    checkAgainstLimit(
      validator,
      name,
      requests[name] as string,
      limits !== undefined && Object.hasOwn(limits, name) ? limits[name] : undefined
    )
    hugePages ||= isHugePages(name)
    compute ||= name === 'cpu' || name === 'memory'
  }
  if (hugePages && !compute) validator.forbidden('', 'HugePages require cpu or memory')
}

/** Matches short non-negative quantities. These are the common case and need no parsing. */
const simpleQuantityPattern = /^[0-9]{1,15}(?:m|k|Ki|[MGT]i?)?$/

function checkAmount(validator: FieldValidator, list: string, name: string, text: string, nameRule: NameRule): void {
  if ((name === 'cpu' || name === 'memory') && simpleQuantityPattern.test(text)) return
  validator.enter(list)
  validator.enter(`[${name}]`)
  nameRule(validator, name)
  const amount = parseQuantity(text)
  if (!amount.ok) validator.invalid('', text, amount.fault)
  else {
    if (amount.quantity.nano < 0n) validator.invalid('', formatQuantity(amount.quantity), nonNegativeMessage)
    if (!isNativeResource(name) && amount.quantity.nano % 1_000_000_000n !== 0n) {
      validator.invalid('', formatQuantity(amount.quantity), 'must be an integer')
    }
    if (isHugePages(name) && !isMultiple(amount.quantity, name.slice(hugePagesPrefix.length))) {
      validator.invalid(
        '',
        formatQuantity(amount.quantity),
        `${formatQuantity(amount.quantity)} is not positive integer multiple of ${name}`
      )
    }
  }
  validator.leave()
  validator.leave()
}

function isMultiple({ nano }: Quantity, pageSize: string): boolean {
  const size = parseQuantity(pageSize)
  return (
    size.ok && size.quantity.nano > 0n && size.quantity.nano % 1_000_000_000n === 0n && nano % size.quantity.nano === 0n
  )
}

function checkAgainstLimit(validator: FieldValidator, name: string, text: string, limitText: string | undefined): void {
  if (text === limitText) return
  if (limitText === undefined) {
    if (!canOvercommit(name)) validator.required('limits', 'Limit must be set for non overcommitable resources')
    return
  }
  const request = parseQuantity(text)
  const limit = parseQuantity(limitText)
  if (!request.ok || !limit.ok) return
  const difference = compareQuantities(request.quantity, limit.quantity)
  const requirement =
    difference !== 0 && !canOvercommit(name)
      ? 'must be equal to'
      : difference > 0
        ? 'must be less than or equal to'
        : undefined
  if (requirement === undefined) return
  validator.invalid(
    'requests',
    formatQuantity(request.quantity),
    `${requirement} ${name} limit of ${formatQuantity(limit.quantity)}`
  )
}

function amountOf(list: ResourceList | undefined, name: string): Quantity | undefined {
  const parsed = list !== undefined && Object.hasOwn(list, name) ? parseQuantity(list[name] as string) : undefined
  return parsed?.ok === true ? parsed.quantity : undefined
}

function checkClaims(
  validator: FieldValidator,
  claims: readonly { name: string; request?: string }[],
  podClaims: ReadonlySet<string>
): void {
  const names = new Set<string>()
  const partial = new Set<string>() // The claims that were referenced with a specific request.
  validator.each('claims', claims, (_validator, { name = '', request = '' }) => {
    if (name === '') {
      validator.required('')
      return
    }
    const key = request === '' ? name : `${name}/${request}`
    if (request !== '') validator.match('request', request, dns1123LabelErrors)
    const overlaps = request === '' && partial.has(name)
    if (names.has(name) || overlaps) validator.duplicate('', name)
    else if (names.has(key)) validator.duplicate('', key)
    names.add(key)
    if (request !== '') partial.add(name)
    if (podClaims.has(name)) return
    const list = podClaims.size === 0 ? ' which is empty' : `: ${[...podClaims].sort().join(', ')}`
    validator.notFound('', name, `must be one of the names in pod.spec.resourceClaims${list}`)
  })
}
