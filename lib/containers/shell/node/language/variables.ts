// Stores the variables of one shell in a stack of scopes. Their contents count towards the memory of the shell's
// process.

import { copyString, lowerCase, upperCase } from '../system/byte-strings.js'
import { type Process, stringOverheadBytes } from '../system/process.js'
import { ScriptError } from './control-flow-exceptions.js'

export interface Variable {
  /** As in bash, a scalar value is stored under the key `0`. */
  readonly values: Map<string, string>
  /** The variable's attributes, as the option letters of `declare`: a, A, i, l, n, r, u and x. */
  flags: string
  /** One more than the array's highest index. */
  nextIndex: number
}

export interface Scope {
  readonly variables: Map<string, Variable>
  /**
   * True for a function's scope. Other nested scopes hold temporary variables, such as the assignments that prefix a
   * command.
   */
  readonly isFunction: boolean
}

const namerefDepthMax = 8
const entryBytes = 2 * stringOverheadBytes
const variableBytes = 8 * stringOverheadBytes

export class Variables {
  readonly #process: Process
  readonly #scopes: Scope[]

  /** For a subshell, `parent` holds the variables to copy. */
  constructor(process: Process, parent?: Variables) {
    this.#process = process
    this.#scopes = (
      parent === undefined ? [{ variables: new Map<string, Variable>(), isFunction: false }] : parent.#scopes
    ).map(scope => ({
      isFunction: scope.isFunction,
      variables: new Map(
        [...scope.variables].map(([name, variable]) => [name, { ...variable, values: new Map(variable.values) }])
      )
    }))
    process.chargeMemory(this.#scopes.reduce((sum, scope) => sum + bytesOfScope(scope), 0))
  }

  /** Follows `declare -n` references and returns the final variable name. */
  resolveNameref(name: string): string {
    let current = name
    for (let step = 0; step < namerefDepthMax; step++) {
      const variable = this.findDirect(current)
      if (!variable?.flags.includes('n') || !variable.values.has('0')) return current
      current = variable.values.get('0') as string
    }
    throw new ScriptError(`${name}: circular name reference`)
  }

  /** Finds a variable without following `declare -n` references. */
  findDirect(name: string): Variable | undefined {
    return this.#scopeOf(name)?.variables.get(name)
  }

  find(name: string): Variable | undefined {
    return this.findDirect(this.resolveNameref(name))
  }

  get(name: string, key = '0'): string | undefined {
    return this.find(name)?.values.get(key)
  }

  /** The keys and values of an array, in order. */
  entries(name: string): (readonly [key: string, value: string])[] {
    const variable = this.find(name)
    const entries = [...(variable?.values ?? [])]
    return variable?.flags.includes('A') ? entries : entries.sort(([a], [b]) => Number(a) - Number(b))
  }

  names(): string[] {
    return [...new Set(this.#scopes.flatMap(({ variables }) => [...variables.keys()]))]
  }

  /**
   * Returns a variable, and creates it without a value if necessary. `found` selects the scope that already has the
   * variable, `function` the current function's scope, and `newest` the innermost scope. The global scope is the
   * fallback.
   */
  declare(name: string, scopeKind: 'found' | 'function' | 'newest' | 'global' = 'found'): Variable {
    const scopes = this.#scopes
    const scopeByKind = {
      found: this.#scopeOf(name),
      function: scopes.findLast(scope => scope.isFunction),
      newest: scopes.at(-1),
      global: undefined
    }
    const { variables } = scopeByKind[scopeKind] ?? (scopes[0] as Scope)
    const existing = variables.get(name)
    if (existing !== undefined) return existing
    const outerFlags = this.findDirect(name)?.flags ?? ''
    if (outerFlags.includes('r')) throw new ScriptError(`${name}: readonly variable`, true)
    const created = { values: new Map<string, string>(), flags: outerFlags.includes('x') ? 'x' : '', nextIndex: 0 }
    variables.set(copyString(name), created)
    this.#process.chargeMemory(name.length + variableBytes)
    return created
  }

  writable(name: string): Variable {
    const variable = this.declare(this.resolveNameref(name))
    if (variable.flags.includes('r')) throw new ScriptError(`${name}: readonly variable`, true)
    return variable
  }

  set(name: string, value: string, key = '0'): void {
    this.put(this.writable(name), key, value)
  }

  /** Sets an element, or removes it if `value` is undefined. */
  put(variable: Variable, key: string, value: string | undefined): void {
    const { values, flags } = variable
    this.#process.chargeMemory(bytesOfEntry(key, value) - bytesOfEntry(key, values.get(key)))
    if (value === undefined) {
      values.delete(key)
      if (Number(key) === variable.nextIndex - 1)
        variable.nextIndex = [...values.keys()].reduce((end, index) => Math.max(end, Number(index) + 1), 0)
      return
    }
    values.set(
      copyString(key),
      copyString(flags.includes('u') ? upperCase(value) : flags.includes('l') ? lowerCase(value) : value)
    )
    if (!flags.includes('A')) variable.nextIndex = Math.max(variable.nextIndex, Number(key) + 1)
  }

  clear(variable: Variable): void {
    this.#process.chargeMemory(-bytesOfValues(variable))
    variable.values.clear()
    variable.nextIndex = 0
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
    // A local variable stays local after it is unset.
    if (scope === this.#scopes.findLast(({ isFunction }) => isFunction)) return
    scope.variables.delete(name)
    this.#process.chargeMemory(-name.length - variableBytes)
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

  async withScope<T>(isFunction: boolean, work: () => Promise<T>): Promise<T> {
    const scope = { variables: new Map<string, Variable>(), isFunction }
    this.#scopes.push(scope)
    try {
      return await work()
    } finally {
      this.#scopes.pop()
      this.#process.chargeMemory(-bytesOfScope(scope))
    }
  }

  #scopeOf(name: string): Scope | undefined {
    return this.#scopes.findLast(({ variables }) => variables.has(name))
  }
}

const bytesOfEntry = (key: string, value: string | undefined): number =>
  value === undefined ? 0 : key.length + value.length + entryBytes
const bytesOfValues = ({ values }: Variable): number =>
  [...values].reduce((sum, [key, value]) => sum + bytesOfEntry(key, value), 0)
const bytesOfScope = ({ variables }: Scope): number =>
  [...variables].reduce((sum, [name, variable]) => sum + name.length + variableBytes + bytesOfValues(variable), 0)
