// Options: checks those of `run` and `replica`. Tests are mostly JavaScript, where no compiler sees a misspelt option or a wrong type.

import { getOwn } from '../../runtime/std/index.js'

/** What `typeof` must say of each option. Undefined: the code that reads the option checks it. */
export type OptionTypes = Readonly<Record<string, 'boolean' | 'function' | 'string' | undefined>>

/** Throws a TypeError that names the option. */
export function checkOptions(method: string, options: object, types: OptionTypes): void {
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) throw new TypeError(`${method} has no option ${name}; it has ${Object.keys(types).join(', ')}`)
    const type = getOwn(types, name)
    if (type !== undefined && value !== undefined && typeof value !== type) throw new TypeError(`${name} must be a ${type}`)
  }
}
