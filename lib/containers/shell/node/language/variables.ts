// Stores the variables of one shell in a stack of scopes. Their contents count towards the memory of the shell's process.

import { detached, lowerCase, upperCase } from '../system/bytes.js'
import { type Process, stringBytes } from '../system/process.js'
import { ScriptError } from './jumps.js'

export interface Variable {
  /** As in bash, a scalar value is stored under the key `0`. */
  readonly values: Map<string, string>
  /** The variable's attributes, as the option letters of `declare`: a, A, i, l, n, r, u and x. */
  flags: string
  /** One more than the array's highest index. */
  end: number
}

export interface Scope {
  readonly variables: Map<string, Variable>
  /** True for a function's scope. Other nested scopes hold temporary variables, such as the assignments that prefix a command. */
  readonly isFunction: boolean
}

const referencesMax = 8
const entryBytes = 2 * stringBytes
const variableBytes = 8 * stringBytes

export class Variables {
  readonly #process: Process
  readonly #scopes: Scope[]

  /** For a subshell, `parent` holds the variables to copy. */
  constructor(process: Process, parent?: Variables) {
    this.#process = process
    this.#scopes = (parent === undefined ? [{ variables: new Map<string, Variable>(), isFunction: false }] : parent.#scopes).map(scope => ({
      isFunction: scope.isFunction,
      variables: new Map([...scope.variables].map(([name, variable]) => [name, { ...variable, values: new Map(variable.values) }]))
    }))
    process.charge(this.#scopes.reduce((sum, scope) => sum + bytesOfScope(scope), 0))
  }

  /** Follows `declare -n` references and returns the final variable name. */
  target(name: string): string {
    let found = name
    for (let step = 0; step < referencesMax; step++) {
      const variable = this.own(found)
      if (!variable?.flags.includes('n') || !variable.values.has('0')) return found
      found = variable.values.get('0') as string
    }
    throw new ScriptError(`${name}: circular name reference`)
  }

  /** Finds a variable without following `declare -n` references. */
  own(name: string): Variable | undefined {
    return this.#scopeOf(name)?.variables.get(name)
  }

  find(name: string): Variable | undefined {
    return this.own(this.target(name))
  }

  get(name: string, key = '0'): string | undefined {
    return this.find(name)?.values.get(key)
  }

  /** The keys and values of an array, in order. */
  entries(name: string): (readonly [key: string, value: string])[] {
    const variable = this.find(name)
    const entries = [...(variable?.values ?? [])]
    return variable?.flags.includes('A') ? entries : entries.sort(([one], [other]) => Number(one) - Number(other))
  }

  names(): string[] {
    return [...new Set(this.#scopes.flatMap(({ variables }) => [...variables.keys()]))]
  }

  /**
   * Returns a variable, and creates it without a value if necessary. `where` selects the scope that already has it, or
   * the function's, the innermost or the global scope.
   */
  declare(name: string, where: 'found' | 'function' | 'newest' | 'global' = 'found'): Variable {
    const scopes = this.#scopes
    const wanted = {
      found: this.#scopeOf(name),
      function: scopes.findLast(scope => scope.isFunction),
      newest: scopes.at(-1),
      global: undefined
    }
    const { variables } = wanted[where] ?? (scopes[0] as Scope)
    const known = variables.get(name)
    if (known !== undefined) return known
    const outer = this.own(name)?.flags ?? ''
    if (outer.includes('r')) throw new ScriptError(`${name}: readonly variable`, true)
    const made = { values: new Map<string, string>(), flags: outer.includes('x') ? 'x' : '', end: 0 }
    variables.set(detached(name), made)
    this.#process.charge(name.length + variableBytes)
    return made
  }

  writable(name: string): Variable {
    const variable = this.declare(this.target(name))
    if (variable.flags.includes('r')) throw new ScriptError(`${name}: readonly variable`, true)
    return variable
  }

  set(name: string, value: string, key = '0'): void {
    this.put(this.writable(name), key, value)
  }

  /** Sets an element, or removes it if `value` is undefined. */
  put(variable: Variable, key: string, value: string | undefined): void {
    const { values, flags } = variable
    this.#process.charge(bytesOfEntry(key, value) - bytesOfEntry(key, values.get(key)))
    if (value === undefined) {
      values.delete(key)
      if (Number(key) === variable.end - 1) variable.end = [...values.keys()].reduce((end, one) => Math.max(end, Number(one) + 1), 0)
      return
    }
    values.set(detached(key), detached(flags.includes('u') ? upperCase(value) : flags.includes('l') ? lowerCase(value) : value))
    if (!flags.includes('A')) variable.end = Math.max(variable.end, Number(key) + 1)
  }

  clear(variable: Variable): void {
    this.#process.charge(-bytesOfValues(variable))
    variable.values.clear()
    variable.end = 0
  }

  setArray(name: string, values: readonly string[]): void {
    const variable = this.writable(name)
    this.clear(variable)
    if (!variable.flags.includes('a')) variable.flags += 'a'
    for (const [index, value] of values.entries()) this.put(variable, String(index), value)
  }

  unset(name: string): void {
    const scope = this.#scopeOf(name)
    const variable = scope?.variables.get(name)
    if (scope === undefined || variable === undefined) return
    if (variable.flags.includes('r')) throw new ScriptError(`${name}: readonly variable`, true)
    this.clear(variable)
    variable.flags = ''
    if (scope === this.#scopes.findLast(({ isFunction }) => isFunction)) return // A local variable stays local after it is unset.
    scope.variables.delete(name)
    this.#process.charge(-name.length - variableBytes)
  }

  exported(): Map<string, string> {
    const env = new Map<string, string>()
    for (const { variables } of this.#scopes) {
      for (const [name, { flags, values }] of variables) {
        const value = values.get('0')
        if (value !== undefined && flags.includes('x') && !/[aA]/.test(flags)) env.set(name, value)
      }
    }
    return env
  }

  async scoped<T>(isFunction: boolean, work: () => Promise<T>): Promise<T> {
    const scope = { variables: new Map<string, Variable>(), isFunction }
    this.#scopes.push(scope)
    try {
      return await work()
    } finally {
      this.#scopes.pop()
      this.#process.charge(-bytesOfScope(scope))
    }
  }

  #scopeOf(name: string): Scope | undefined {
    return this.#scopes.findLast(({ variables }) => variables.has(name))
  }
}

const bytesOfEntry = (key: string, value: string | undefined): number => (value === undefined ? 0 : key.length + value.length + entryBytes)
const bytesOfValues = ({ values }: Variable): number => [...values].reduce((sum, [key, value]) => sum + bytesOfEntry(key, value), 0)
const bytesOfScope = ({ variables }: Scope): number =>
  [...variables].reduce((sum, [name, variable]) => sum + name.length + variableBytes + bytesOfValues(variable), 0)
