// Compiles a type-checked expression into a tree of closures, so that names and functions are resolved only once.
//
// The cost is tracked during evaluation, as it is upstream (cel-go, interpreter/runtimecost.go). Literals are free,
// variables and field accesses cost 1, and calls are charged by their cost rule.

import type { CheckedExpression } from '../checking/checker.js'
import { listCost, mapCost, messageCost } from '../cost/estimator.js'
import { costRuleOf } from '../cost/function-costs.js'
import type { Overload } from '../library/index.js'
import { noSuchKey } from '../library/operators.js'
import {
  accumulatorName,
  type Binding,
  type Call,
  type Comprehension,
  type Expression,
  type ListLiteral,
  type MapLiteral,
  type MessageLiteral,
  type Select
} from '../syntax/expression.js'
import type { CostMeter } from '../values/cost-meter.js'
import { MessageValue } from '../values/object-literal.js'
import { matchesType } from '../values/runtime-typing.js'
import {
  ErrorValue,
  emptyOptional,
  List,
  type MapEntry,
  type MapKey,
  MapValue,
  noOverload,
  Optional,
  StructValue,
  toMapKey,
  type Value
} from '../values/value.js'
import { foldConstant } from './constant-folding.js'

/**
 * Every call is charged one unit of work per 8 characters of each string argument. Work is counted separately from
 * upstream's cost, which for most functions does not grow with the length.
 */
const stringWorkShift = 3

/** The state of one evaluation, which consists of the variable values and the cost meter. */
export interface Activation {
  readonly slots: Value[]
  readonly meter: CostMeter
}

type Evaluator = (activation: Activation) => Value

export interface Program {
  run(variables: Readonly<Record<string, Value>>, meter: CostMeter): Value
}

export function compileProgram(checked: CheckedExpression, variables: readonly string[]): Program {
  const compiler = new Compiler(checked, variables)
  const step = compiler.step(checked.root)
  return {
    run: (values, meter) =>
      step({
        slots: variables.map(name =>
          name in values ? (values[name] as Value) : new ErrorValue(`no such attribute(s): ${name}`)
        ),
        meter
      })
  }
}

class Compiler {
  readonly #checked: CheckedExpression
  readonly #evaluators = new Map<Expression, Evaluator>()
  #slotsByName: ReadonlyMap<string, number>
  /** Every variable gets its own slot, so that nested comprehensions do not overwrite each other's variables. */
  #nextSlot: number

  constructor(checked: CheckedExpression, variables: readonly string[]) {
    this.#checked = checked
    this.#slotsByName = new Map(variables.map((name, slot) => [name, slot]))
    this.#nextSlot = variables.length
  }

  step(expression: Expression): Evaluator {
    const cached = expression.kind === 'name' ? undefined : this.#evaluators.get(expression)
    if (cached !== undefined) return cached
    const step = this.#compile(expression)
    this.#evaluators.set(expression, step)
    return step
  }

  #compile(expression: Expression): Evaluator {
    const constant = this.#checked.constants.get(expression) ?? foldConstant(expression)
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

  #name(name: string): Evaluator {
    const slot = this.#slotsByName.get(name) as number
    return ({ slots, meter }) => {
      meter.spend(1)
      return slots[slot] as Value
    }
  }

  #select({ operand, field, isPresenceTest }: Select): Evaluator {
    const evaluateOperand = this.step(operand)
    return activation => {
      const value = evaluateOperand(activation)
      if (value instanceof ErrorValue) return value
      if (!isPresenceTest) activation.meter.spend(1)
      const isOptional = value instanceof Optional
      const target = isOptional ? value.value : value
      const found = target === undefined ? undefined : fieldOf(target, field)
      if (isPresenceTest) return found instanceof ErrorValue ? found : found !== undefined
      if (isOptional)
        return found === undefined ? emptyOptional : found instanceof ErrorValue ? found : new Optional(found)
      return found === undefined ? noSuchKey(field) : found
    }
  }

  #call(call: Call): Evaluator {
    const name = this.#checked.qualifiedNames.get(call) ?? call.name
    const isMember = call.target !== undefined && name === call.name
    const args = [...(isMember ? [call.target as Expression] : []), ...call.args]
    const [first, second, third] = args
    if (name === '_&&_') return this.#logical(first as Expression, second as Expression, false)
    if (name === '_||_') return this.#logical(first as Expression, second as Expression, true)
    if (name === '_?_:_') return this.#conditional(first as Expression, second as Expression, third as Expression)
    if (name === '_?._') return this.#optionalField(first as Expression, second as Expression)
    if (name === 'or' || name === 'orValue')
      return this.#optionalOr(first as Expression, second as Expression, name === 'orValue')
    if (name === '@not_strictly_false') return this.#notStrictlyFalse(first as Expression)
    if (first?.kind === 'name' && first.name === accumulatorName) {
      if (name === '_+_' && second?.kind === 'list') return this.#append(second)
      if (name === 'cel.@mapInsert') return this.#insert(args.slice(1))
    }
    const step = this.#invoke(name, args, this.#checked.overloads.get(call) ?? [])
    // An index that is a variable or field costs 1 less, like the selected branch of a conditional below.
    return name === '_[_]' && isAttribute(second as Expression) ? withCostRebate(step) : step
  }

  #invoke(name: string, args: readonly Expression[], overloads: readonly Overload[]): Evaluator {
    const steps = args.map(arg => this.step(arg))
    // A membership test against a constant list is free.
    const isFree = name === '@in' && foldConstant(args[1] as Expression) instanceof List
    const actual = isFree ? () => 0 : costRuleOf(name).actual
    return activation => {
      const values: Value[] = []
      let failure: ErrorValue | undefined
      for (const step of steps) {
        const value = step(activation)
        values.push(value)
        if (value instanceof ErrorValue) failure ??= value
        else if (typeof value === 'string' || value instanceof Uint8Array)
          activation.meter.addWork(value.length >> stringWorkShift)
      }
      if (failure !== undefined) {
        activation.meter.spend(actual(values, failure))
        return failure
      }
      const overload = overloads.find(({ paramTypes }) =>
        paramTypes.every((type, index) => matchesType(values[index] as Value, type))
      )
      if (overload === undefined) return noOverload
      const result = overload.run(...values, activation.meter)
      activation.meter.spend(actual(values, result))
      return result
    }
  }

  /** If either operand decides the result, an error in the other operand is ignored. */
  #logical(left: Expression, right: Expression, shortCircuitValue: boolean): Evaluator {
    const [first, second] = [this.step(left), this.step(right)]
    return activation => {
      const a = first(activation)
      if (a === shortCircuitValue) return shortCircuitValue
      const b = second(activation)
      if (b === shortCircuitValue) return shortCircuitValue
      if (a instanceof ErrorValue) return a
      return typeof a === 'boolean' && (typeof b === 'boolean' || b instanceof ErrorValue) ? b : noOverload
    }
  }

  /** Upstream resolves the selected branch directly if it is a variable or field, so such a branch costs 1 less. */
  #conditional(condition: Expression, then: Expression, otherwise: Expression): Evaluator {
    const decide = this.step(condition)
    const branch = (expression: Expression) => ({
      step: this.step(expression),
      rebate: isAttribute(expression) ? -1 : 0
    })
    const branches = [branch(then), branch(otherwise)] as const
    return activation => {
      const decided = decide(activation)
      if (typeof decided !== 'boolean') return decided instanceof ErrorValue ? decided : noOverload
      const { step, rebate } = branches[decided ? 0 : 1]
      activation.meter.spend(rebate)
      return step(activation)
    }
  }

  #optionalField(operand: Expression, name: Expression): Evaluator {
    const evaluateOperand = this.step(operand)
    const field = name.kind === 'literal' ? String(name.value) : ''
    return activation => {
      const value = evaluateOperand(activation)
      if (value instanceof ErrorValue) return value
      const target = value instanceof Optional ? value.value : value
      const found = target === undefined ? undefined : fieldOf(target, field)
      if (found !== undefined) activation.meter.spend(1)
      return found === undefined ? emptyOptional : found instanceof ErrorValue ? found : new Optional(found)
    }
  }

  #optionalOr(left: Expression, right: Expression, unwraps: boolean): Evaluator {
    const [first, second] = [this.step(left), this.step(right)]
    return activation => {
      const value = first(activation)
      if (!(value instanceof Optional)) return value instanceof ErrorValue ? value : noOverload
      if (value.value === undefined) return second(activation)
      return unwraps ? value.value : value
    }
  }

  #notStrictlyFalse(expression: Expression): Evaluator {
    const step = this.step(expression)
    return activation => {
      const value = step(activation)
      activation.meter.spend(1)
      return value !== false
    }
  }

  #list(expression: ListLiteral): Evaluator {
    const items = expression.items.map(({ value, isOptional }) => ({ step: this.step(value), isOptional }))
    return activation => {
      activation.meter.spend(listCost)
      const values: Value[] = []
      for (const { step, isOptional } of items) {
        const value = step(activation)
        if (value instanceof ErrorValue) return value
        if (!isOptional) values.push(value)
        else if (!(value instanceof Optional))
          return new ErrorValue(`cannot initialize optional list element from non-optional value`)
        else if (value.value !== undefined) values.push(value.value)
      }
      return new List(values)
    }
  }

  #map(expression: MapLiteral): Evaluator {
    const entries = expression.entries.map(({ key, value, isOptional }) => ({
      keyStep: this.step(key),
      step: this.step(value),
      isOptional
    }))
    return activation => {
      activation.meter.spend(mapCost)
      const result = new Map<MapKey, MapEntry>()
      for (const { keyStep, step, isOptional } of entries) {
        const key = keyStep(activation)
        if (key instanceof ErrorValue) return key
        const evaluated = step(activation)
        if (evaluated instanceof ErrorValue) return evaluated
        if (isOptional && !(evaluated instanceof Optional))
          return new ErrorValue(`cannot initialize optional entry from non-optional value`)
        const value = isOptional ? (evaluated as Optional).value : evaluated
        const mapKey = toMapKey(key)
        if (mapKey === undefined) return new ErrorValue('unsupported key type')
        if (value !== undefined) result.set(mapKey, { key, value })
      }
      return new MapValue(result)
    }
  }

  #message(expression: MessageLiteral): Evaluator {
    const type = this.#checked.typeOf(expression)
    const fields = expression.fields.map(({ name, value, isOptional }) => ({
      name,
      step: this.step(value),
      isOptional
    }))
    return activation => {
      activation.meter.spend(messageCost)
      const result = new Map<string, Value>()
      for (const { name, step, isOptional } of fields) {
        const evaluated = step(activation)
        if (evaluated instanceof ErrorValue) return evaluated
        const value = isOptional && evaluated instanceof Optional ? evaluated.value : evaluated
        if (value !== undefined) result.set(name, value)
      }
      return new MessageValue(type, result)
    }
  }

  /** The accumulator is private to its comprehension until that finishes, so the list can be extended in place. */
  #append({ items: [item] }: ListLiteral): Evaluator {
    const step = this.step((item as { value: Expression }).value)
    const slot = this.#slotsByName.get(accumulatorName) as number
    return activation => {
      const list = activation.slots[slot]
      if (!(list instanceof List)) return list as Value
      const value = step(activation)
      if (value instanceof ErrorValue) return value
      activation.meter.spend(listCost + 2)
      ;(list.items as Value[]).push(value)
      return list
    }
  }

  #insert(args: readonly Expression[]): Evaluator {
    const steps = args.map(arg => this.step(arg))
    const slot = this.#slotsByName.get(accumulatorName) as number
    return activation => {
      const map = activation.slots[slot]
      if (!(map instanceof MapValue)) return map as Value
      const values = steps.map(step => step(activation))
      const failure = values.find(value => value instanceof ErrorValue)
      if (failure !== undefined) return failure
      activation.meter.spend(2)
      const [key, value] = values as [Value, Value]
      const added = key instanceof MapValue && args.length === 1 ? [...key.entries.values()] : [{ key, value }]
      for (const entry of added) {
        const mapKey = toMapKey(entry.key)
        if (mapKey === undefined) return new ErrorValue('unsupported key type')
        if (map.entries.has(mapKey)) return new ErrorValue(`insert failed: key ${String(mapKey)} already exists`)
        ;(map.entries as Map<MapKey, MapEntry>).set(mapKey, entry)
      }
      return map
    }
  }

  #fold({ range, names, initial, condition, step, result }: Comprehension): Evaluator {
    const evaluateRange = this.step(range)
    const start = this.#initialAccumulator(initial)
    const accumulatorSlot = this.#nextSlot++
    const [first, second] = [this.#nextSlot++, this.#nextSlot++]
    const outer = this.#slotsByName
    this.#slotsByName = new Map(outer).set(accumulatorName, accumulatorSlot)
    const finish = this.step(result)
    this.#slotsByName = new Map(this.#slotsByName).set(names[0], first)
    if (names.length === 2) this.#slotsByName = new Map(this.#slotsByName).set(names[1], second)
    const [shouldContinue, next] = [this.step(condition), this.step(step)]
    this.#slotsByName = outer
    return activation => {
      const container = evaluateRange(activation)
      if (container instanceof ErrorValue) return container
      const slots = activation.slots
      slots[accumulatorSlot] = start(activation)
      const visit = (key: Value, value: Value): boolean => {
        slots[first] = names.length === 2 || container instanceof MapValue ? key : value
        slots[second] = value
        if (shouldContinue(activation) !== true) return false
        slots[accumulatorSlot] = next(activation)
        return true
      }
      if (container instanceof List) container.items.every((item, index) => visit(BigInt(index), item))
      else if (!(container instanceof MapValue)) return noOverload
      else for (const { key, value } of container.entries.values()) if (!visit(key, value)) break
      return finish(activation)
    }
  }

  /** Creates a new list or map for each evaluation, because the comprehension mutates its accumulator. */
  #initialAccumulator(initial: Expression): Evaluator {
    if (initial.kind !== 'list' && initial.kind !== 'map') return this.step(initial)
    const isList = initial.kind === 'list'
    return () => (isList ? new List([]) : new MapValue(new Map()))
  }

  #binding({ name, value, result }: Binding): Evaluator {
    const evaluateValue = this.step(value)
    const slot = this.#nextSlot++
    const outer = this.#slotsByName
    this.#slotsByName = new Map(outer).set(name, slot)
    const then = this.step(result)
    this.#slotsByName = outer
    return activation => {
      activation.slots[slot] = evaluateValue(activation)
      return then(activation)
    }
  }
}

function withCostRebate(step: Evaluator): Evaluator {
  return activation => {
    activation.meter.spend(-1)
    return step(activation)
  }
}

const isAttribute = ({ kind }: Expression): boolean => kind === 'name' || kind === 'select'

/** Returns undefined if the field is absent. */
function fieldOf(target: Value, field: string): Value | undefined {
  if (target instanceof StructValue) return target.get(field)
  return target instanceof MapValue ? target.at(field) : noSuchKey(field)
}
