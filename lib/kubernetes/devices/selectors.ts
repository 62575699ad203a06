// Checks whether a device matches the selectors of a device class and a request. Results are cached for as long as the
// device's slice exists.

import { type CompiledDeviceSelector, compileDeviceSelector } from '../cel/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { Device, DeviceClass, ExactRequest } from '../kinds/index.js'
import { AllocationError } from './allocation-error.js'
import type { PoolDevice } from './pools.js'

const cacheEntriesMax = 1000 // A cache is cleared when it reaches this size.
const keyHint =
  '. consider using CEL optional chaining (.? followed by orValue()) or guarding the check with has() for optional fields'

const selectorCache = new Map<string, CompiledDeviceSelector | string>()
const resultCache = new WeakMap<Device, Map<string, boolean | string>>()

/** `claim` is the name of the claim, for error messages. */
export function matchesRequest(
  device: PoolDevice,
  { metadata, spec }: DeviceClass,
  request: ExactRequest,
  claim: string,
  gates: Gates
): boolean {
  return (
    isSelected(device, spec.selectors, `class ${metadata.name}`, gates) &&
    isSelected(device, request.selectors, `claim ${claim}`, gates)
  )
}

/** A device on which a selector fails to evaluate does not belong to the class. */
export const isOfClass = ({ device, driver }: PoolDevice, { spec: { selectors = [] } }: DeviceClass): boolean =>
  selectors.every(({ cel }) => evaluateSelector(device, driver, cel?.expression ?? '') === true)

function isSelected(
  { id, device, driver }: PoolDevice,
  selectors: ExactRequest['selectors'] = [],
  source: string,
  gates: Gates
): boolean {
  return selectors.every(({ cel }, index) => {
    const result = evaluateSelector(device, driver, cel?.expression ?? '')
    if (typeof result !== 'string') return result
    if (!gates.has('DRASelectorHints')) throw new AllocationError(`${source}: selector #${index}: ${result}`)
    throw new AllocationError(
      `${source}: selector #${index} on device ${id}: ${result}${result.includes('no such key:') ? keyHint : ''}`
    )
  })
}

function evaluateSelector(device: Device, driver: string, expression: string): boolean | string {
  const deviceResults = resultCache.getOrInsertComputed(device, () => new Map())
  // The key includes the driver, because slices of two drivers may share one object for identical devices.
  const key = `${driver} ${expression}`
  const cached = deviceResults.get(key)
  if (cached !== undefined) return cached
  const selector = compileCached(expression)
  const outcome = typeof selector === 'string' ? `CEL compile error: ${selector}` : selector.matches(driver, device)
  const result = typeof outcome === 'string' && typeof selector !== 'string' ? `CEL runtime error: ${outcome}` : outcome
  if (deviceResults.size >= cacheEntriesMax) deviceResults.clear()
  deviceResults.set(key, result)
  return result
}

function compileCached(expression: string): CompiledDeviceSelector | string {
  const cached = selectorCache.get(expression)
  if (cached !== undefined) return cached
  const result = compileDeviceSelector(expression)
  const selector = result.ok ? result.selector : result.error
  if (selectorCache.size >= cacheEntriesMax) selectorCache.clear()
  selectorCache.set(expression, selector)
  return selector
}
