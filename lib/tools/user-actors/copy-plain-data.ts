// Copies the data that leaves an actor, so that it is the same on worker threads and in the simulator, and after it
// crosses the network or a disk.

import { rules, type ThrowViolation } from './determinism-rules.js'

const depthMax = 64
const valuesMax = 100_000

class NotPlainError {
  readonly path: string[] = []
  readonly description: string
  constructor(description: string) {
    this.description = description
  }
}

/**
 * Returns a deep copy that omits undefined properties, as JSON does. If the value is not plain data, the error message
 * starts with `action`, such as `sent put to a/store`.
 */
export function copyPlainData(value: unknown, action: string, throwViolation: ThrowViolation): unknown {
  try {
    return value === undefined ? undefined : copyOf(value, 0, { remaining: valuesMax })
  } catch (error) {
    if (!(error instanceof NotPlainError)) throw error
    const location =
      error.path.length === 0 || error.path.length > depthMax / 2 ? '' : ` in ${error.path.join('').replace(/^\./, '')}`
    return throwViolation(`${action} with ${error.description}${location}`, rules.plain)
  }
}

function copyOf(value: unknown, depth: number, budget: { remaining: number }): unknown {
  if (--budget.remaining < 0) throw new NotPlainError(`more than ${valuesMax} values`)
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
  if (typeof value === 'number' && Number.isFinite(value)) return value + 0 // Adding 0 turns -0 into 0, as JSON would.
  if (typeof value !== 'object')
    throw new NotPlainError(typeof value === 'number' || value === undefined ? `${value}` : `a ${typeof value}`)
  if (depth > depthMax) throw new NotPlainError(`an object that contains itself, or is over ${depthMax} levels deep`)
  let key: string | number = 0
  const prototype: unknown = Object.getPrototypeOf(value)
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null)
    throw new NotPlainError(describeInstance(value))
  try {
    if (Array.isArray(value)) {
      const items: unknown[] = []
      for (; key < value.length; key++) items.push(copyOf(value[key], depth + 1, budget))
      return items
    }
    const copy: Record<string, unknown> = {}
    for (key of Object.keys(value)) {
      const child = (value as Readonly<Record<string, unknown>>)[key]
      if (key === '__proto__') throw new NotPlainError('a key that objects cannot hold')
      if (child !== undefined) copy[key] = copyOf(child, depth + 1, budget)
    }
    return copy
  } catch (error) {
    if (error instanceof NotPlainError) error.path.unshift(typeof key === 'number' ? `[${key}]` : `.${key}`)
    throw error
  }
}

function describeInstance(value: object): string {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (tag === 'Generator') return 'a flow that lacks its yield*'
  return `an instance of ${tag === 'Object' ? value.constructor?.name || 'a class' : tag}`
}
