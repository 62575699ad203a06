// An instance is one evaluation of a user's file, with a guard around every call into it. Each incarnation of an actor
// gets its own instance, like a process, so the module cannot carry data between actors, incarnations or runs. Changing
// a module variable breaks a rule.
//
// Guarantee: a rule violation fails the call, even if the user's code catches the error. The error names the actor, the
// violation and its location, and says what to do instead.

import { type CodeProbes, type CompiledModule, entryPointName, sourceLocationsIn } from './compiled-module.js'
import { rules, type ThrowViolation } from './determinism-rules.js'
import * as entryPoint from './entry-point/index.js'
import { createForbiddenGlobals, createGlobals, formatUserValue } from './forbidden-globals.js'

/**
 * The limit on function calls and loop iterations in one turn, which amounts to some tens of milliseconds. We count
 * steps instead of measuring time, so that the same seed always fails at the same point.
 */
const stepsMax = 5_000_000
const locationsMax = 3
const actionLengthMax = 500
/** Matches the errors that V8, SpiderMonkey and JavaScriptCore throw when code modifies a frozen object. */
const frozenErrorPattern = /read.?only|not extensible|Cannot delete|non-configurable|Unable to delete/

interface ModuleVariables {
  readonly names: readonly string[]
  readonly read: () => readonly unknown[]
  readonly initialValues: readonly unknown[]
}

/**
 * Receives the label of the running call into user code, or undefined when none is running. A watchdog needs this,
 * because the step counter cannot detect a hang inside the JavaScript engine.
 */
export type CallListener = (callLabel: string | undefined) => void

/** The text of the error for a call that modifies a frozen value. */
export interface FrozenValueMessage {
  readonly description: string
  readonly rule: string
}

const moduleObject: FrozenValueMessage = { description: 'a module-level object', rule: rules.shared }

/** The instance whose guarded call is under way. */
/** Reports an exception of the user's code, as opposed to any other broken rule. */
export class UserException extends Error {}

let currentInstance: ModuleInstance | undefined
const forbidden = createForbiddenGlobals((action, rule) =>
  (currentInstance as ModuleInstance).throwViolation(action, rule)
)
const entryPointExports = Object.freeze({ ...entryPoint, __esModule: true })
/** The replacements for forbidden globals are shared by all instances and do not need to be frozen. */
const exemptFromFreezing = new WeakSet<object>(Object.values(forbidden))

export class ModuleInstance {
  /** The file's default export. */
  readonly exported: unknown
  readonly #compiled: CompiledModule
  readonly #onCall: CallListener | undefined
  #variables: readonly ModuleVariables[] = []
  #callLabel: string | undefined // Describes the current call in error messages.
  #violation: Error | undefined
  #stepsLeft = 0

  /** Throws if the file breaks a rule while it loads. `log` receives the file's console output. */
  constructor(compiled: CompiledModule, log: (text: string) => void, onCall?: CallListener) {
    this.#compiled = compiled
    this.#onCall = onCall
    const [{ name }] = compiled.files
    this.exported = this.runGuarded(`${name}, while loading,`, () => this.#evaluate(log), 'Fix that line')
  }

  /**
   * Calls into the user's code. `callLabel` is the prefix of any error message, such as `a/store, handling put,`. Calls
   * may nest.
   */
  runGuarded<Result>(
    callLabel: string,
    call: () => Result,
    throwRule: string = rules.throws,
    frozen = moduleObject
  ): Result {
    const outer = this.#callLabel
    if (outer === undefined) this.#stepsLeft = stepsMax
    const caller = currentInstance
    currentInstance = this
    this.#callLabel = callLabel
    this.#onCall?.(callLabel)
    let result: Result | undefined
    try {
      result = call()
      if (outer === undefined) this.#checkVariables()
    } catch (error) {
      const stack = error instanceof Error ? error.stack : undefined
      if (error instanceof TypeError && frozenErrorPattern.test(error.message))
        this.#recordViolation(`changed ${frozen.description} (${error.message})`, frozen.rule, stack)
      else this.#recordViolation(`threw ${formatUserValue(error)}`, throwRule, stack, UserException)
    }
    const violation = this.#violation
    currentInstance = caller
    this.#callLabel = outer
    this.#onCall?.(outer)
    if (outer === undefined) this.#violation = undefined
    if (violation !== undefined) throw violation
    return result as Result
  }

  /** Fails the current guarded call with a rule violation. */
  readonly throwViolation: ThrowViolation = (action, rule) => {
    throw this.#recordViolation(action, rule, new Error().stack)
  }

  /** Records a rule violation and returns its error. Only the first violation of a call is kept. */
  #recordViolation(action: string, rule: string, stack = '', Kind: new (message: string) => Error = Error): Error {
    if (this.#violation !== undefined) return this.#violation
    const locations = [...new Set(sourceLocationsIn(this.#compiled, stack))].slice(0, locationsMax)
    this.#violation = new Kind(
      `${this.#callLabel} ${action.slice(0, actionLengthMax)}${locations.length === 0 ? '' : ` at ${locations.join(', from ')}`}. ${rule}.`
    )
    this.#violation.stack = this.#violation.message // Kabuki's own stack frames would not help the user.
    return this.#violation
  }

  #evaluate(log: (text: string) => void): unknown {
    const { files } = this.#compiled
    const globals = createGlobals(forbidden, this.throwViolation, log)
    const probes: CodeProbes = {
      step: () =>
        --this.#stepsLeft < 0
          ? this.throwViolation(`did not return within ${stepsMax / 1e6} million steps`, rules.returns)
          : undefined,
      // We only record the violation, because throwing inside an async function would cause an unhandled rejection.
      promise: () =>
        Boolean(this.#recordViolation('called an async function', rules.promises, new Error().stack)) as true
    }
    const modules = new Map<number, { exports: unknown }>()
    const variables: Omit<ModuleVariables, 'initialValues'>[] = []
    const checkedEntryPoint = this.#guardExports(entryPointName, entryPointExports)
    const load = (index: number): unknown => {
      const cached = modules.get(index)
      if (cached !== undefined) return cached.exports
      const { bind, imports, variables: names } = files[index] as CompiledModule['files'][0]
      const module = { exports: {} }
      modules.set(index, module)
      const require = (name: string): unknown =>
        name === entryPointName ? checkedEntryPoint : this.#guardExports(name, load(imports[name] as number))
      variables.push({ names, read: bind(globals, probes)(module, module.exports, require) })
      return module.exports
    }
    const exports = load(0) as Readonly<Record<string, unknown>> | undefined
    this.#variables = variables.map(({ names, read }) => ({ names, read, initialValues: read() }))
    const seen = new Set<unknown>([checkedEntryPoint, ...Object.values(globals)])
    this.#freeze([...modules.values(), ...this.#variables.map(({ initialValues }) => initialValues)], seen)
    return exports?.[esModule] === true ? exports.default : exports
  }

  /**
   * Makes the use of a missing export an error, as in an ES module. The compiler turns imported names into property
   * accesses, which would otherwise silently evaluate to undefined.
   */
  #guardExports(name: string, exports: unknown): unknown {
    if ((exports as Readonly<Record<string, unknown>> | undefined)?.[esModule] !== true) return exports
    return new Proxy(exports as object, {
      get: (target, key) => {
        if (key in target || typeof key === 'symbol') return Reflect.get(target, key)
        const names = Object.keys(target).filter(exportName => exportName !== esModule)
        return this.throwViolation(
          `used ${key}, which ${name} does not export,`,
          `It exports ${names.join(', ') || 'nothing yet'}`
        )
      }
    })
  }

  #freeze(value: unknown, seen: Set<unknown>): void {
    if (exemptFromFreezing.has(value as object)) return
    const isClass = typeof value === 'function' && Function.prototype.toString.call(value).startsWith('class')
    if ((typeof value !== 'object' && !isClass) || value === null || seen.has(value)) return
    // Regular expressions and typed arrays do not work when frozen.
    if (value instanceof RegExp || ArrayBuffer.isView(value)) return
    seen.add(value)
    if ((value instanceof Map || value instanceof Set) && !Object.isFrozen(value)) {
      const change = (): never =>
        this.throwViolation(`changed a module-level ${value instanceof Map ? 'Map' : 'Set'}`, rules.shared)
      for (const method of ['set', 'add', 'delete', 'clear']) Object.defineProperty(value, method, { value: change })
      for (const child of value.values()) this.#freeze(child, seen)
    }
    Object.freeze(value)
    for (const key of Object.keys(value as object))
      this.#freeze(Object.getOwnPropertyDescriptor(value, key)?.value, seen)
  }

  #checkVariables(): void {
    for (const { names, read, initialValues } of this.#variables) {
      const at = read().findIndex((value, index) => !Object.is(value, initialValues[index]))
      if (at >= 0) this.throwViolation(`changed the module-level variable ${names[at]}`, rules.shared)
    }
  }
}

const esModule = '__esModule'
