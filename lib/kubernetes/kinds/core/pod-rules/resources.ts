// Validates the resource names and quantities in the requests and limits of containers and pods.

import {
  compareQuantities,
  dns1123LabelFaults,
  formatQuantity,
  parseQuantity,
  type Quantity,
  qualifiedNameFaults
} from '../../../object/index.js'
import { podLimits, podRequests } from '../../../usage/index.js'
import { type Faults, negativeFault } from '../../faults.js'
import type { PodSpec, ResourceList, ResourceRequirements } from '../pod-spec.js'

const ofContainers = ['cpu', 'memory', 'ephemeral-storage']
// Standard resource names that containers cannot request (upstream's `IsStandardResourceName`).
const countable = new Set([
  ...['pods', 'resourcequotas', 'services', 'replicationcontrollers', 'secrets', 'configmaps', 'persistentvolumeclaims', 'storage'],
  ...['services.nodeports', 'services.loadbalancers', 'requests.storage'],
  ...ofContainers.flatMap(name => [`requests.${name}`, `limits.${name}`])
])
const hugePagesPrefix = 'hugepages-'

type NameRule = (faults: Faults, name: string) => void

export const isNative = (name: string): boolean => !name.includes('/') || name.includes('kubernetes.io/')
export const isHugePages = (name: string): boolean => name.startsWith(hugePagesPrefix)
/** Returns whether the resource may be overcommitted. Huge pages and extended resources such as GPUs may not. */
export const canOvercommit = (name: string): boolean => isNative(name) && !isHugePages(name)

export function checkContainerResources(faults: Faults, resources: ResourceRequirements, claims: ReadonlySet<string> | undefined): void {
  checkRequirements(faults, resources, checkContainerResourceName)
  if (resources.claims !== undefined) checkClaims(faults, resources.claims, claims ?? new Set())
}

/** `spec.overhead` is validated like a list of limits. */
export function checkOverhead(faults: Faults, overhead: ResourceList): void {
  checkRequirements(faults, { limits: overhead }, checkContainerResourceName)
}

export function checkPodResources(faults: Faults, resources: ResourceRequirements, spec: PodSpec): void {
  if (spec.os?.name === 'windows') return faults.forbidden('', 'may not be set for a windows pod')
  if (resources.claims !== undefined) faults.forbidden('claims', 'claims may not be set for Resources at pod-level')
  checkRequirements(faults, resources, checkPodResourceName)
  for (const [name, sum] of podRequests(spec)) {
    const own = amountOf(resources.requests, name)
    if (own === undefined || compareQuantities(sum, own) <= 0) continue
    const detail = `must be greater than or equal to aggregate container requests of ${formatQuantity(sum)}`
    faults.invalid(`requests[${name}]`, formatQuantity(own), detail)
  }
  // Huge pages cannot be overcommitted, so the pod's limit must cover the sum of its containers' limits.
  for (const [name, sum] of podLimits(spec)) {
    const own = isHugePages(name) ? amountOf(resources.limits, name) : undefined
    if (own === undefined || compareQuantities(sum, own) <= 0) continue
    const detail = `must be greater than or equal to aggregate container limits of ${formatQuantity(sum)}`
    faults.invalid(`limits[${name}]`, formatQuantity(own), detail)
  }
  spec.containers.forEach((container, index) => {
    for (const name of Object.keys(container.resources?.limits ?? {})) {
      const limit = amountOf(container.resources?.limits, name)
      const whole = amountOf(resources.limits, name)
      if (limit === undefined || whole === undefined || compareQuantities(limit, whole) <= 0) continue
      const detail = `must be less than or equal to pod limits of ${formatQuantity(whole)}`
      faults.invalid(`containers[${index}][${name}].limits`, formatQuantity(limit), detail)
    }
  })
}

export function checkResourceName(faults: Faults, name: string): boolean {
  const before = faults.errors.length
  faults.match('', name, qualifiedNameFaults)
  if (faults.errors.length > before) return false
  if (name.includes('/') || ofContainers.includes(name) || isHugePages(name) || countable.has(name)) return true
  faults.invalid('', name, 'must be a standard resource type or fully qualified')
  return false
}

export function checkContainerResourceName(faults: Faults, name: string): void {
  if (ofContainers.includes(name)) return
  checkResourceName(faults, name)
  if (!name.includes('/')) {
    if (!isHugePages(name)) faults.invalid('', name, 'must be a standard resource for containers')
  } else if (!isNative(name) && (name.startsWith('requests.') || qualifiedNameFaults(`requests.${name}`).length > 0)) {
    faults.invalid('', name, "doesn't follow extended resource name standard")
  }
}

const ofPods = ['cpu', hugePagesPrefix, 'memory']

function checkPodResourceName(faults: Faults, name: string): void {
  if (ofPods.includes(name) || !checkResourceName(faults, name) || isHugePages(name)) return
  faults.notSupported('', name, ofPods)
}

function checkRequirements(faults: Faults, { limits, requests }: ResourceRequirements, nameRule: NameRule): void {
  let hugePages = false
  let compute = false
  for (const name in limits) {
    checkAmount(faults, 'limits', name, limits[name] as string, nameRule)
    hugePages ||= isHugePages(name)
    compute ||= name === 'cpu' || name === 'memory'
  }
  for (const name in requests) {
    checkAmount(faults, 'requests', name, requests[name] as string, nameRule)
    checkAgainstLimit(
      faults,
      name,
      requests[name] as string,
      limits !== undefined && Object.hasOwn(limits, name) ? limits[name] : undefined
    )
    hugePages ||= isHugePages(name)
    compute ||= name === 'cpu' || name === 'memory'
  }
  if (hugePages && !compute) faults.forbidden('', 'HugePages require cpu or memory')
}

/** Matches short non-negative quantities. These are the common case and need no parsing. */
const plainAmount = /^[0-9]{1,15}(?:m|k|Ki|[MGT]i?)?$/

function checkAmount(faults: Faults, list: string, name: string, text: string, nameRule: NameRule): void {
  if ((name === 'cpu' || name === 'memory') && plainAmount.test(text)) return
  faults.enter(list)
  faults.enter(`[${name}]`)
  nameRule(faults, name)
  const amount = parseQuantity(text)
  if (!amount.ok) faults.invalid('', text, amount.fault)
  else {
    if (amount.quantity.nano < 0n) faults.invalid('', formatQuantity(amount.quantity), negativeFault)
    if (!isNative(name) && amount.quantity.nano % 1_000_000_000n !== 0n) {
      faults.invalid('', formatQuantity(amount.quantity), 'must be an integer')
    }
    if (isHugePages(name) && !isMultiple(amount.quantity, name.slice(hugePagesPrefix.length))) {
      faults.invalid('', formatQuantity(amount.quantity), `${formatQuantity(amount.quantity)} is not positive integer multiple of ${name}`)
    }
  }
  faults.leave()
  faults.leave()
}

function isMultiple({ nano }: Quantity, pageSize: string): boolean {
  const size = parseQuantity(pageSize)
  return size.ok && size.quantity.nano > 0n && size.quantity.nano % 1_000_000_000n === 0n && nano % size.quantity.nano === 0n
}

function checkAgainstLimit(faults: Faults, name: string, text: string, limitText: string | undefined): void {
  if (text === limitText) return
  if (limitText === undefined) {
    if (!canOvercommit(name)) faults.required('limits', 'Limit must be set for non overcommitable resources')
    return
  }
  const request = parseQuantity(text)
  const limit = parseQuantity(limitText)
  if (!request.ok || !limit.ok) return
  const difference = compareQuantities(request.quantity, limit.quantity)
  const must = difference !== 0 && !canOvercommit(name) ? 'must be equal to' : difference > 0 ? 'must be less than or equal to' : undefined
  if (must === undefined) return
  faults.invalid('requests', formatQuantity(request.quantity), `${must} ${name} limit of ${formatQuantity(limit.quantity)}`)
}

function amountOf(list: ResourceList | undefined, name: string): Quantity | undefined {
  const parsed = list !== undefined && Object.hasOwn(list, name) ? parseQuantity(list[name] as string) : undefined
  return parsed?.ok === true ? parsed.quantity : undefined
}

function checkClaims(faults: Faults, claims: readonly { name: string; request?: string }[], known: ReadonlySet<string>): void {
  const names = new Set<string>()
  const partial = new Set<string>() // The claims that were referenced with a specific request.
  faults.each('claims', claims, (_faults, { name = '', request = '' }) => {
    if (name === '') {
      faults.required('')
      return
    }
    const key = request === '' ? name : `${name}/${request}`
    if (request !== '') faults.match('request', request, dns1123LabelFaults)
    const overlaps = request === '' && partial.has(name)
    if (names.has(name) || overlaps) faults.duplicate('', name)
    else if (names.has(key)) faults.duplicate('', key)
    names.add(key)
    if (request !== '') partial.add(name)
    if (known.has(name)) return
    const list = known.size === 0 ? ' which is empty' : `: ${[...known].sort().join(', ')}`
    faults.notFound('', name, `must be one of the names in pod.spec.resourceClaims${list}`)
  })
}
