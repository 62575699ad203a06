// Copies the data that leaves an actor, so that it is the same on worker threads and in the simulator, and after it
// crosses the network or a disk.

import { type Breach, rules } from './rules.js'

const depthMax = 64
const valuesMax = 100_000

class NotPlain {
  readonly path: string[] = []
  readonly what: string
  constructor(what: string) {
    this.what = what
  }
}

/**
 * Returns a deep copy that omits undefined properties, as JSON does. If the value is not plain data, the error message
 * starts with `deed`, such as `sent put to a/store`.
 */
export function plainCopy(value: unknown, deed: string, breach: Breach): unknown {
  try {
    return value === undefined ? undefined : copyOf(value, 0, { left: valuesMax })
  } catch (error) {
    if (!(error instanceof NotPlain)) throw error
    const place = error.path.length === 0 || error.path.length > depthMax / 2 ? '' : ` in ${error.path.join('').replace(/^\./, '')}`
    return breach(`${deed} with ${error.what}${place}`, rules.plain)
  }
}

function copyOf(value: unknown, depth: number, budget: { left: number }): unknown {
  if (--budget.left < 0) throw new NotPlain(`more than ${valuesMax} values`)
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
  if (typeof value === 'number' && Number.isFinite(value)) return value + 0 // Adding 0 turns -0 into 0, as JSON would.
  if (typeof value !== 'object') throw new NotPlain(typeof value === 'number' || value === undefined ? `${value}` : `a ${typeof value}`)
  if (depth > depthMax) throw new NotPlain(`an object that contains itself, or is over ${depthMax} levels deep`)
  let key: string | number = 0
  const prototype: unknown = Object.getPrototypeOf(value)
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) throw new NotPlain(kindOf(value))
  try {
    if (Array.isArray(value)) {
      const items: unknown[] = []
      for (; key < value.length; key++) items.push(copyOf(value[key], depth + 1, budget))
      return items
    }
    const copy: Record<string, unknown> = {}
    for (key of Object.keys(value)) {
      const part = (value as Readonly<Record<string, unknown>>)[key]
      if (key === '__proto__') throw new NotPlain('a key that objects cannot hold')
      if (part !== undefined) copy[key] = copyOf(part, depth + 1, budget)
    }
    return copy
  } catch (error) {
    if (error instanceof NotPlain) error.path.unshift(typeof key === 'number' ? `[${key}]` : `.${key}`)
    throw error
  }
}

function kindOf(value: object): string {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (tag === 'Generator') return 'a flow that lacks its yield*'
  return `an instance of ${tag === 'Object' ? value.constructor?.name || 'a class' : tag}`
}
