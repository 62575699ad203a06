// An instance is one evaluation of a user's file, with a guard around every call into it. Each incarnation of an actor
// gets its own instance, like a process, so the module cannot carry data between actors, incarnations or runs. Changing
// a module variable breaks a rule.
//
// Guarantee: a rule violation fails the call, even if the user's code catches the error. The error names the actor, the
// violation and its location, and says what to do instead.

import { type Compiled, doorName, type Probes, placesIn } from './compiled.js'
import * as door from './entry-point/index.js'
import { forbiddenGlobals, globalsOf, textOf } from './globals.js'
import { type Breach, rules } from './rules.js'

/**
 * The limit on function calls and loop iterations in one turn, which amounts to some tens of milliseconds. We count
 * steps instead of measuring time, so that the same seed always fails at the same point.
 */
const stepsMax = 5_000_000
const placesMax = 3
const deedLengthMax = 500
/** Matches the errors that V8, SpiderMonkey and JavaScriptCore throw when code modifies a frozen object. */
const frozenText = /read.?only|not extensible|Cannot delete|non-configurable|Unable to delete/

interface Variables {
  readonly names: readonly string[]
  readonly read: () => readonly unknown[]
  readonly first: readonly unknown[]
}

/**
 * Receives the label of the running call into user code, or undefined when none is running. A watchdog needs this,
 * because the step counter cannot detect a hang inside the JavaScript engine.
 */
export type CallListener = (who: string | undefined) => void

/** The text of the error for a call that modifies a frozen value. */
export interface Frozen {
  readonly what: string
  readonly rule: string
}

const moduleObject: Frozen = { what: 'a module-level object', rule: rules.shared }

/** The instance whose guarded call is under way. */
let running: Instance | undefined
const forbidden = forbiddenGlobals((deed, rule) => (running as Instance).breach(deed, rule))
const doorExports = Object.freeze({ ...door, __esModule: true })
/** The replacements for forbidden globals are shared by all instances and do not need to be frozen. */
const unfrozen = new WeakSet<object>(Object.values(forbidden))

export class Instance {
  /** The file's default export. */
  readonly exported: unknown
  readonly #compiled: Compiled
  readonly #onCall: CallListener | undefined
  #variables: readonly Variables[] = []
  #who: string | undefined // Describes the current call in error messages.
  #broken: Error | undefined
  #stepsLeft = 0

  /** Throws if the file breaks a rule while it loads. `log` receives the file's console output. */
  constructor(compiled: Compiled, log: (text: string) => void, onCall?: CallListener) {
    this.#compiled = compiled
    this.#onCall = onCall
    const [{ name }] = compiled.files
    this.exported = this.guarded(`${name}, while loading,`, () => this.#evaluate(log), 'Fix that line')
  }

  /** Calls into the user's code. `who` is the prefix of any error message, such as `a/store, handling put,`. Calls may nest. */
  guarded<Result>(who: string, call: () => Result, throwRule: string = rules.throws, frozen = moduleObject): Result {
    const outer = this.#who
    if (outer === undefined) this.#stepsLeft = stepsMax
    const caller = running
    running = this
    this.#who = who
    this.#onCall?.(who)
    let result: Result | undefined
    try {
      result = call()
      if (outer === undefined) this.#checkVariables()
    } catch (error) {
      const stack = error instanceof Error ? error.stack : undefined
      if (error instanceof TypeError && frozenText.test(error.message))
        this.#note(`changed ${frozen.what} (${error.message})`, frozen.rule, stack)
      else this.#note(`threw ${textOf(error)}`, throwRule, stack)
    }
    const broken = this.#broken
    running = caller
    this.#who = outer
    this.#onCall?.(outer)
    if (outer === undefined) this.#broken = undefined
    if (broken !== undefined) throw broken
    return result as Result
  }

  /** Fails the current guarded call with a rule violation. */
  readonly breach: Breach = (deed, rule) => {
    throw this.#note(deed, rule, new Error().stack)
  }

  /** Records a rule violation and returns its error. Only the first violation of a call is kept. */
  #note(deed: string, rule: string, stack = ''): Error {
    if (this.#broken !== undefined) return this.#broken
    const places = [...new Set(placesIn(this.#compiled, stack))].slice(0, placesMax)
    this.#broken = new Error(
      `${this.#who} ${deed.slice(0, deedLengthMax)}${places.length === 0 ? '' : ` at ${places.join(', from ')}`}. ${rule}.`
    )
    this.#broken.stack = this.#broken.message // Kabuki's own stack frames would not help the user.
    return this.#broken
  }

  #evaluate(log: (text: string) => void): unknown {
    const { files } = this.#compiled
    const globals = globalsOf(forbidden, this.breach, log)
    const probes: Probes = {
      step: () => (--this.#stepsLeft < 0 ? this.breach(`did not return within ${stepsMax / 1e6} million steps`, rules.returns) : undefined),
      // We only record the violation, because throwing inside an async function would cause an unhandled rejection.
      promise: () => Boolean(this.#note('called an async function', rules.promises, new Error().stack)) as true
    }
    const modules = new Map<number, { exports: unknown }>()
    const variables: Omit<Variables, 'first'>[] = []
    const checkedDoor = this.#checkedExports(doorName, doorExports)
    const load = (index: number): unknown => {
      const known = modules.get(index)
      if (known !== undefined) return known.exports
      const { bind, imports, variables: names } = files[index] as Compiled['files'][0]
      const module = { exports: {} }
      modules.set(index, module)
      const require = (name: string): unknown =>
        name === doorName ? checkedDoor : this.#checkedExports(name, load(imports[name] as number))
      variables.push({ names, read: bind(globals, probes)(module, module.exports, require) })
      return module.exports
    }
    const exports = load(0) as Readonly<Record<string, unknown>> | undefined
    this.#variables = variables.map(({ names, read }) => ({ names, read, first: read() }))
    const seen = new Set<unknown>([checkedDoor, ...Object.values(globals)])
    this.#freeze([...modules.values(), ...this.#variables.map(({ first }) => first)], seen)
    return exports?.[esModule] === true ? exports.default : exports
  }

  /**
   * Makes the use of a missing export an error, as in an ES module. The compiler turns imported names into property
   * accesses, which would otherwise silently evaluate to undefined.
   */
  #checkedExports(name: string, exports: unknown): unknown {
    if ((exports as Readonly<Record<string, unknown>> | undefined)?.[esModule] !== true) return exports
    return new Proxy(exports as object, {
      get: (all, key) => {
        if (key in all || typeof key === 'symbol') return Reflect.get(all, key)
        const names = Object.keys(all).filter(one => one !== esModule)
        return this.breach(`used ${key}, which ${name} does not export,`, `It exports ${names.join(', ') || 'nothing yet'}`)
      }
    })
  }

  #freeze(value: unknown, seen: Set<unknown>): void {
    if (unfrozen.has(value as object)) return
    const isClass = typeof value === 'function' && Function.prototype.toString.call(value).startsWith('class')
    if ((typeof value !== 'object' && !isClass) || value === null || seen.has(value)) return
    if (value instanceof RegExp || ArrayBuffer.isView(value)) return // Regular expressions and typed arrays do not work when frozen.
    seen.add(value)
    if ((value instanceof Map || value instanceof Set) && !Object.isFrozen(value)) {
      const change = (): never => this.breach(`changed a module-level ${value instanceof Map ? 'Map' : 'Set'}`, rules.shared)
      for (const method of ['set', 'add', 'delete', 'clear']) Object.defineProperty(value, method, { value: change })
      for (const part of value.values()) this.#freeze(part, seen)
    }
    Object.freeze(value)
    for (const key of Object.keys(value as object)) this.#freeze(Object.getOwnPropertyDescriptor(value, key)?.value, seen)
  }

  #checkVariables(): void {
    for (const { names, read, first } of this.#variables) {
      const at = read().findIndex((value, index) => !Object.is(value, first[index]))
      if (at >= 0) this.breach(`changed the module-level variable ${names[at]}`, rules.shared)
    }
  }
}

const esModule = '__esModule'
