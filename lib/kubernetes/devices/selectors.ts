// Checks whether a device matches the selectors of a device class and a request. Results are cached for as long as the
// device's slice exists.

import { type CompiledSelector, compileDeviceSelector } from '../cel/index.js'
import type { Gates } from '../gates/index.js'
import type { Device, DeviceClass, ExactRequest } from '../kinds/index.js'
import { AllocationFault } from './fault.js'
import type { PoolDevice } from './pools.js'

const compiledMax = 1000 // A cache is cleared when it reaches this size.
const keyHint = '. consider using CEL optional chaining (.? followed by orValue()) or guarding the check with has() for optional fields'

const compiled = new Map<string, CompiledSelector | string>()
const answers = new WeakMap<Device, Map<string, boolean | string>>()

/** `claim` is the name of the claim, for error messages. */
export function isWanted(device: PoolDevice, { metadata, spec }: DeviceClass, request: ExactRequest, claim: string, gates: Gates): boolean {
  return (
    isSelected(device, spec.selectors, `class ${metadata.name}`, gates) && isSelected(device, request.selectors, `claim ${claim}`, gates)
  )
}

/** A device on which a selector fails to evaluate does not belong to the class. */
export const isOfClass = ({ device, driver }: PoolDevice, { spec: { selectors = [] } }: DeviceClass): boolean =>
  selectors.every(({ cel }) => ask(device, driver, cel?.expression ?? '') === true)

function isSelected({ id, device, driver }: PoolDevice, selectors: ExactRequest['selectors'] = [], who: string, gates: Gates): boolean {
  return selectors.every(({ cel }, index) => {
    const answer = ask(device, driver, cel?.expression ?? '')
    if (typeof answer !== 'string') return answer
    if (!gates.has('DRASelectorHints')) throw new AllocationFault(`${who}: selector #${index}: ${answer}`)
    throw new AllocationFault(`${who}: selector #${index} on device ${id}: ${answer}${answer.includes('no such key:') ? keyHint : ''}`)
  })
}

function ask(device: Device, driver: string, expression: string): boolean | string {
  const known = answers.get(device) ?? new Map<string, boolean | string>()
  answers.set(device, known)
  // The key includes the driver, because slices of two drivers may share one object for identical devices.
  const key = `${driver} ${expression}`
  const before = known.get(key)
  if (before !== undefined) return before
  const selector = selectorOf(expression)
  const found = typeof selector === 'string' ? `CEL compile error: ${selector}` : selector.matches(driver, device)
  const answer = typeof found === 'string' && typeof selector !== 'string' ? `CEL runtime error: ${found}` : found
  if (known.size >= compiledMax) known.clear()
  known.set(key, answer)
  return answer
}

function selectorOf(expression: string): CompiledSelector | string {
  const before = compiled.get(expression)
  if (before !== undefined) return before
  const result = compileDeviceSelector(expression)
  const selector = result.ok ? result.selector : result.fault
  if (compiled.size >= compiledMax) compiled.clear()
  compiled.set(expression, selector)
  return selector
}
