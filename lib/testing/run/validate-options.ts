// Validates the options of `run` and `replica`. Most tests are JavaScript, where no compiler catches a misspelled
// option or a wrong type.

import { getOwn } from '../../runtime/std/index.js'

/** The expected `typeof` of each option, or undefined if the code that reads the option validates it. */
export type OptionTypes = Readonly<Record<string, 'boolean' | 'function' | 'string' | undefined>>

/** Throws a TypeError that names the option. */
export function checkOptions(method: string, options: object, types: OptionTypes): void {
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name))
      throw new TypeError(`${method} has no option ${name}; it has ${Object.keys(types).join(', ')}`)
    const type = getOwn(types, name)
    if (type !== undefined && value !== undefined && typeof value !== type)
      throw new TypeError(`${name} must be a ${type}`)
  }
}
