// Compiles a type-checked expression into a tree of closures, so that names and functions are resolved only once.
//
// The cost is tracked during evaluation, as it is upstream (cel-go, interpreter/runtimecost.go). Literals are free,
// variables and field accesses cost 1, and calls are charged by their cost rule.

import type { Checked } from '../checking/checker.js'
import { listCost, mapCost, messageCost } from '../cost/estimator.js'
import { ruleOf } from '../cost/rules.js'
import type { Overload } from '../library/index.js'
import { noSuchKey } from '../library/operators.js'
import {
  type Binding,
  type Call,
  type Expression,
  type Fold,
  gathered,
  type ListLiteral,
  type MapLiteral,
  type MessageLiteral,
  type Select
} from '../syntax/expression.js'
import { fits } from '../values/kind.js'
import { Message } from '../values/message.js'
import type { Meter } from '../values/meter.js'
import {
  Dictionary,
  type Entry,
  Failure,
  type Key,
  keyOf,
  List,
  noOverload,
  nothing,
  Optional,
  Structure,
  type Value
} from '../values/value.js'
import { constantOf } from './constants.js'

/**
 * Every call is charged one unit of work per 8 characters of each string argument, because the cost of most functions
 * does not grow with the length.
 */
const textWorkBits = 3

/** The state of one evaluation, which consists of the variable values and the cost meter. */
export interface Run {
  readonly names: Value[]
  readonly meter: Meter
}

type Step = (run: Run) => Value

export interface Program {
  run(variables: Readonly<Record<string, Value>>, meter: Meter): Value
}

export function compileProgram(checked: Checked, variables: readonly string[]): Program {
  const compiler = new Compiler(checked, variables)
  const step = compiler.step(checked.root)
  return {
    run: (values, meter) =>
      step({
        names: variables.map(name => (name in values ? (values[name] as Value) : new Failure(`no such attribute(s): ${name}`))),
        meter
      })
  }
}

class Compiler {
  readonly #checked: Checked
  readonly #steps = new Map<Expression, Step>()
  #places: ReadonlyMap<string, number>
  /** Every variable gets its own slot, so that nested comprehensions do not overwrite each other's variables. */
  #next: number

  constructor(checked: Checked, variables: readonly string[]) {
    this.#checked = checked
    this.#places = new Map(variables.map((name, place) => [name, place]))
    this.#next = variables.length
  }

  step(expression: Expression): Step {
    const known = expression.kind === 'name' ? undefined : this.#steps.get(expression)
    if (known !== undefined) return known
    const step = this.#compile(expression)
    this.#steps.set(expression, step)
    return step
  }

  #compile(expression: Expression): Step {
    const constant = this.#checked.constants.get(expression) ?? constantOf(expression)
    if (constant !== undefined) return () => constant
    switch (expression.kind) {
      case 'name':
        return this.#name(expression.name)
      case 'select':
        return this.#select(expression)
      case 'call':
        return this.#call(expression)
      case 'list':
        return this.#list(expression)
      case 'map':
        return this.#map(expression)
      case 'message':
        return this.#message(expression)
      case 'fold':
        return this.#fold(expression)
      case 'binding':
        return this.#binding(expression)
      case 'literal':
        return () => expression.value
    }
  }

  #name(name: string): Step {
    const place = this.#places.get(name) as number
    return ({ names, meter }) => {
      meter.spend(1)
      return names[place] as Value
    }
  }

  #select({ operand, field, isTest }: Select): Step {
    const from = this.step(operand)
    return run => {
      const value = from(run)
      if (value instanceof Failure) return value
      if (!isTest) run.meter.spend(1)
      const isOptional = value instanceof Optional
      const target = isOptional ? value.value : value
      const found = target === undefined ? undefined : fieldOf(target, field)
      if (isTest) return found instanceof Failure ? found : found !== undefined
      if (isOptional) return found === undefined ? nothing : found instanceof Failure ? found : new Optional(found)
      return found === undefined ? noSuchKey(field) : found
    }
  }

  #call(call: Call): Step {
    const name = this.#checked.fullNames.get(call) ?? call.name
    const isMember = call.target !== undefined && name === call.name
    const parts = [...(isMember ? [call.target as Expression] : []), ...call.parts]
    const [first, second, third] = parts
    if (name === '_&&_') return this.#logical(first as Expression, second as Expression, false)
    if (name === '_||_') return this.#logical(first as Expression, second as Expression, true)
    if (name === '_?_:_') return this.#choice(first as Expression, second as Expression, third as Expression)
    if (name === '_?._') return this.#optionalField(first as Expression, second as Expression)
    if (name === 'or' || name === 'orValue') return this.#alternative(first as Expression, second as Expression, name === 'orValue')
    if (name === '@not_strictly_false') return this.#goesOn(first as Expression)
    if (first?.kind === 'name' && first.name === gathered) {
      if (name === '_+_' && second?.kind === 'list') return this.#append(second)
      if (name === 'cel.@mapInsert') return this.#insert(parts.slice(1))
    }
    const step = this.#invoke(name, parts, this.#checked.overloads.get(call) ?? [])
    // An index that is a variable or field costs 1 less, like the selected branch of a conditional below.
    return name === '_[_]' && isAttribute(second as Expression) ? rebated(step) : step
  }

  #invoke(name: string, parts: readonly Expression[], overloads: readonly Overload[]): Step {
    const steps = parts.map(part => this.step(part))
    // A membership test against a constant list is free.
    const isFree = name === '@in' && constantOf(parts[1] as Expression) instanceof List
    const actual = isFree ? () => 0 : ruleOf(name).actual
    return run => {
      const values: Value[] = []
      let failure: Failure | undefined
      for (const step of steps) {
        const value = step(run)
        values.push(value)
        if (value instanceof Failure) failure ??= value
        else if (typeof value === 'string' || value instanceof Uint8Array) run.meter.work(value.length >> textWorkBits)
      }
      if (failure !== undefined) {
        run.meter.spend(actual(values, failure))
        return failure
      }
      const overload = overloads.find(({ takes }) => takes.every((type, index) => fits(values[index] as Value, type)))
      if (overload === undefined) return noOverload
      const result = overload.run(...values, run.meter)
      run.meter.spend(actual(values, result))
      return result
    }
  }

  /** If either operand decides the result, an error in the other operand is ignored. */
  #logical(left: Expression, right: Expression, decisive: boolean): Step {
    const [first, second] = [this.step(left), this.step(right)]
    return run => {
      const a = first(run)
      if (a === decisive) return decisive
      const b = second(run)
      if (b === decisive) return decisive
      if (a instanceof Failure) return a
      return typeof a === 'boolean' && (typeof b === 'boolean' || b instanceof Failure) ? b : noOverload
    }
  }

  /** Upstream resolves the selected branch directly if it is a variable or field, so such a branch costs 1 less. */
  #choice(condition: Expression, then: Expression, otherwise: Expression): Step {
    const decide = this.step(condition)
    const branch = (expression: Expression) => ({ step: this.step(expression), rebate: isAttribute(expression) ? -1 : 0 })
    const branches = [branch(then), branch(otherwise)] as const
    return run => {
      const decided = decide(run)
      if (typeof decided !== 'boolean') return decided instanceof Failure ? decided : noOverload
      const { step, rebate } = branches[decided ? 0 : 1]
      run.meter.spend(rebate)
      return step(run)
    }
  }

  #optionalField(operand: Expression, name: Expression): Step {
    const from = this.step(operand)
    const field = name.kind === 'literal' ? String(name.value) : ''
    return run => {
      const value = from(run)
      if (value instanceof Failure) return value
      const target = value instanceof Optional ? value.value : value
      const found = target === undefined ? undefined : fieldOf(target, field)
      if (found !== undefined) run.meter.spend(1)
      return found === undefined ? nothing : found instanceof Failure ? found : new Optional(found)
    }
  }

  #alternative(left: Expression, right: Expression, unwraps: boolean): Step {
    const [first, second] = [this.step(left), this.step(right)]
    return run => {
      const value = first(run)
      if (!(value instanceof Optional)) return value instanceof Failure ? value : noOverload
      if (value.value === undefined) return second(run)
      return unwraps ? value.value : value
    }
  }

  #goesOn(expression: Expression): Step {
    const step = this.step(expression)
    return run => {
      const value = step(run)
      run.meter.spend(1)
      return value !== false
    }
  }

  #list(expression: ListLiteral): Step {
    const items = expression.items.map(({ value, isOptional }) => ({ step: this.step(value), isOptional }))
    return run => {
      run.meter.spend(listCost)
      const values: Value[] = []
      for (const { step, isOptional } of items) {
        const value = step(run)
        if (value instanceof Failure) return value
        if (!isOptional) values.push(value)
        else if (!(value instanceof Optional)) return new Failure(`cannot initialize optional list element from non-optional value`)
        else if (value.value !== undefined) values.push(value.value)
      }
      return new List(values)
    }
  }

  #map(expression: MapLiteral): Step {
    const entries = expression.entries.map(({ key, value, isOptional }) => ({
      keyStep: this.step(key),
      step: this.step(value),
      isOptional
    }))
    return run => {
      run.meter.spend(mapCost)
      const made = new Map<Key, Entry>()
      for (const { keyStep, step, isOptional } of entries) {
        const key = keyStep(run)
        if (key instanceof Failure) return key
        const given = step(run)
        if (given instanceof Failure) return given
        if (isOptional && !(given instanceof Optional)) return new Failure(`cannot initialize optional entry from non-optional value`)
        const value = isOptional ? (given as Optional).value : given
        const known = keyOf(key)
        if (known === undefined) return new Failure('unsupported key type')
        if (value !== undefined) made.set(known, { key, value })
      }
      return new Dictionary(made)
    }
  }

  #message(expression: MessageLiteral): Step {
    const type = this.#checked.typeOf(expression)
    const fields = expression.fields.map(({ name, value, isOptional }) => ({ name, step: this.step(value), isOptional }))
    return run => {
      run.meter.spend(messageCost)
      const made = new Map<string, Value>()
      for (const { name, step, isOptional } of fields) {
        const given = step(run)
        if (given instanceof Failure) return given
        const value = isOptional && given instanceof Optional ? given.value : given
        if (value !== undefined) made.set(name, value)
      }
      return new Message(type, made)
    }
  }

  /** The accumulator is private to its comprehension until that finishes, so the list can be extended in place. */
  #append({ items: [item] }: ListLiteral): Step {
    const step = this.step((item as { value: Expression }).value)
    const place = this.#places.get(gathered) as number
    return run => {
      const list = run.names[place]
      if (!(list instanceof List)) return list as Value
      const value = step(run)
      if (value instanceof Failure) return value
      run.meter.spend(listCost + 2)
      ;(list.items as Value[]).push(value)
      return list
    }
  }

  #insert(parts: readonly Expression[]): Step {
    const steps = parts.map(part => this.step(part))
    const place = this.#places.get(gathered) as number
    return run => {
      const map = run.names[place]
      if (!(map instanceof Dictionary)) return map as Value
      const values = steps.map(step => step(run))
      const failure = values.find(value => value instanceof Failure)
      if (failure !== undefined) return failure
      run.meter.spend(2)
      const [key, value] = values as [Value, Value]
      const added = key instanceof Dictionary && parts.length === 1 ? [...key.entries.values()] : [{ key, value }]
      for (const entry of added) {
        const known = keyOf(entry.key)
        if (known === undefined) return new Failure('unsupported key type')
        if (map.entries.has(known)) return new Failure(`insert failed: key ${String(known)} already exists`)
        ;(map.entries as Map<Key, Entry>).set(known, entry)
      }
      return map
    }
  }

  #fold({ range, names, initial, condition, step, result }: Fold): Step {
    const over = this.step(range)
    const start = this.#start(initial)
    const sofar = this.#next++
    const [first, second] = [this.#next++, this.#next++]
    const outer = this.#places
    this.#places = new Map(outer).set(gathered, sofar)
    const finish = this.step(result)
    this.#places = new Map(this.#places).set(names[0], first)
    if (names.length === 2) this.#places = new Map(this.#places).set(names[1], second)
    const [goesOn, next] = [this.step(condition), this.step(step)]
    this.#places = outer
    return run => {
      const container = over(run)
      if (container instanceof Failure) return container
      const places = run.names
      places[sofar] = start(run)
      const visit = (key: Value, value: Value): boolean => {
        places[first] = names.length === 2 || container instanceof Dictionary ? key : value
        places[second] = value
        if (goesOn(run) !== true) return false
        places[sofar] = next(run)
        return true
      }
      if (container instanceof List) container.items.every((item, index) => visit(BigInt(index), item))
      else if (!(container instanceof Dictionary)) return noOverload
      else for (const { key, value } of container.entries.values()) if (!visit(key, value)) break
      return finish(run)
    }
  }

  /** Creates a new list or map for each evaluation, because the comprehension mutates its accumulator. */
  #start(initial: Expression): Step {
    if (initial.kind !== 'list' && initial.kind !== 'map') return this.step(initial)
    const isList = initial.kind === 'list'
    return () => (isList ? new List([]) : new Dictionary(new Map()))
  }

  #binding({ name, value, result }: Binding): Step {
    const given = this.step(value)
    const place = this.#next++
    const outer = this.#places
    this.#places = new Map(outer).set(name, place)
    const then = this.step(result)
    this.#places = outer
    return run => {
      run.names[place] = given(run)
      return then(run)
    }
  }
}

function rebated(step: Step): Step {
  return run => {
    run.meter.spend(-1)
    return step(run)
  }
}

const isAttribute = ({ kind }: Expression): boolean => kind === 'name' || kind === 'select'

/** Returns undefined if the field is absent. */
function fieldOf(target: Value, field: string): Value | undefined {
  if (target instanceof Structure) return target.get(field)
  return target instanceof Dictionary ? target.at(field) : noSuchKey(field)
}
