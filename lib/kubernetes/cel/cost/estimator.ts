// Estimates the worst-case cost of an expression over all data that its schema allows. The estimate decides which rules
// a CRD may have, so it matches cel-go (checker/cost.go) even where cel-go is needlessly generous or strict.

import type { Checked } from '../checking/checker.js'
import { type Type, unwrap } from '../checking/typing.js'
import type { Overload } from '../library/index.js'
import { type Call, type Expression, type Fold, gathered, type ListLiteral, type MapLiteral, type Select } from '../syntax/expression.js'
import { add, anything, exactly, multiply, type Range, unbounded, union } from './range.js'
import { type Estimate, ruleOf, sizeOf } from './rules.js'

/** A variable name, followed by field names and the segments `@items`, `@keys` or `@values`. */
export type Path = readonly string[]

/** Returns the maximum size of the value at a path in the schema, or undefined if it is unknown. */
export type SizeAt = (path: Path) => number | undefined

export const listCost = 10
export const mapCost = 30
export const messageCost = 40

/** The size ranges of the keys and values in a list or map. */
interface Inside {
  readonly kind: 'list' | 'map'
  readonly key: Range
  readonly value: Range
}

interface Local {
  readonly path: Path
  readonly size?: Range | undefined
  readonly inside?: Inside | undefined
}

const scalars = new Set(['bool', 'double', 'duration', 'int', 'timestamp', 'uint'])

export const estimateCost = (checked: Checked, sizeAt: SizeAt): number => new Estimator(checked, sizeAt).cost(checked.root).max

class Estimator {
  readonly #checked: Checked
  readonly #sizeAt: SizeAt
  readonly #paths = new Map<Expression, Path>()
  readonly #sizes = new Map<Expression, Range>()
  readonly #insides = new Map<Expression, Inside>()
  readonly #costs = new Map<Expression, Range>()
  #locals: ReadonlyMap<string, Local> = new Map()

  constructor(checked: Checked, sizeAt: SizeAt) {
    this.#checked = checked
    this.#sizeAt = sizeAt
  }

  cost(expression: Expression): Range {
    const known = expression.kind === 'name' ? undefined : this.#costs.get(expression)
    if (known !== undefined) return known
    const cost = this.#costOf(expression)
    this.#costs.set(expression, cost)
    return cost
  }

  #costOf(expression: Expression): Range {
    switch (expression.kind) {
      case 'literal':
        return exactly(0)
      case 'name':
        this.#paths.set(expression, this.#locals.get(expression.name)?.path ?? [expression.name])
        return exactly(1)
      case 'select':
        return this.#select(expression)
      case 'call':
        return this.#call(expression)
      case 'list':
        return this.#list(expression)
      case 'map':
        return this.#map(expression)
      case 'message':
        return add(exactly(messageCost), ...expression.fields.map(({ value }) => this.cost(value)))
      case 'fold':
        return this.#fold(expression)
      case 'binding': {
        const cost = add(exactly(listCost), this.cost(expression.value))
        const result = this.#within({ [expression.name]: this.#localOf(expression.value) }, () => this.cost(expression.result))
        this.#copy(expression, expression.result)
        return add(cost, result)
      }
    }
  }

  #select(expression: Select): Range {
    const { operand, field, isTest } = expression
    if (this.#checked.constants.has(expression)) {
      this.#paths.set(expression, [field])
      return exactly(1)
    }
    const cost = this.cost(operand)
    if (isTest) return cost
    this.#paths.set(expression, [...this.#pathOf(operand), field])
    const { kind } = this.#checked.typeOf(operand)
    return kind === 'map' || kind === 'object' ? add(cost, exactly(1)) : cost
  }

  #call(call: Call): Range {
    const { parts } = call
    const partCosts = parts.map(part => this.cost(part))
    const overloads = this.#checked.overloads.get(call) ?? []
    if (call.name === 'dyn') {
      this.#copy(call, parts[0] as Expression)
      return add(exactly(1), ...partCosts)
    }
    if (call.name === '_?._') return add(exactly(1), ...partCosts)
    const isMember = call.target !== undefined && !this.#checked.fullNames.has(call)
    const target = isMember ? (call.target as Expression) : undefined
    const targetCost = target === undefined ? exactly(0) : this.cost(target)
    const estimates = overloads.map(overload => this.#estimate(call, target, overload, partCosts))
    const [first, ...rest] = estimates
    if (first === undefined) return exactly(0)
    const cost = rest.reduce((sum, estimate) => union(sum, estimate.cost), first.cost)
    const sizes = estimates.flatMap(({ size }) => (size === undefined ? [] : [size]))
    const size = call.name === '_[_]' ? this.#index(call) : sizes.length === 0 ? this.#sizeOf(call) : sizes.reduce(union)
    if (size !== undefined) this.#sizes.set(call, size)
    return add(targetCost, cost)
  }

  #estimate(call: Call, target: Expression | undefined, overload: Overload, costs: readonly Range[]): Estimate {
    const { parts } = call
    const name = this.#checked.fullNames.get(call) ?? call.name
    const [a = exactly(0), b = exactly(0), c = exactly(0)] = costs
    if (name === '_&&_' || name === '_||_') return { cost: { min: a.min, max: add(a, b).max } }
    if (name === '_?_:_') {
      const [, then, otherwise] = parts as [Expression, Expression, Expression]
      this.#setInside(call, either(this.#insideOf(then), this.#insideOf(otherwise)))
      return { cost: add(a, union(b, c)), size: union(this.size(then), this.size(otherwise)) }
    }
    if (name === '_+_') this.#setInside(call, either(this.#insideOf(parts[0] as Expression), this.#insideOf(parts[1] as Expression)))
    const estimate = ruleOf(name).estimate({
      target,
      parts,
      overload,
      size: part => this.size(part),
      typeOf: part => this.#checked.typeOf(part),
      itemSize: list => this.#itemSize(list)
    })
    return { ...estimate, cost: add(estimate.cost, ...costs) }
  }

  #index(call: Call): Range | undefined {
    const container = call.parts[0] as Expression
    const isList = unwrap(this.#checked.typeOf(container))[0].kind === 'list'
    this.#paths.set(call, [...this.#pathOf(container), isList ? '@items' : '@values'])
    return this.#insideOf(container)?.value ?? this.#sizeOf(call)
  }

  #list(expression: ListLiteral): Range {
    const costs = expression.items.map(({ value }) => this.cost(value))
    const value = this.#around(expression.items.map(item => item.value))
    this.#insides.set(expression, { kind: 'list', key: exactly(1), value })
    return add(exactly(listCost), ...costs)
  }

  #map(expression: MapLiteral): Range {
    const costs = expression.entries.flatMap(({ key, value }) => [this.cost(key), this.cost(value)])
    const key = this.#around(expression.entries.map(entry => entry.key))
    const value = this.#around(expression.entries.map(entry => entry.value))
    this.#insides.set(expression, { kind: 'map', key, value })
    return add(exactly(mapCost), ...costs)
  }

  #around(parts: readonly Expression[]): Range {
    return parts.length === 0 ? exactly(0) : parts.map(part => this.size(part)).reduce(union)
  }

  #fold(fold: Fold): Range {
    const { range, names, initial, condition, step, result } = fold
    const before = add(this.cost(range), this.cost(initial))
    const path = this.#pathOf(range)
    const inside = this.#insideOf(range)
    const kind = inside?.kind ?? this.#checked.typeOf(range).kind
    const isList = kind === 'list'
    const key: Local = { path: [...path, isList ? '@indices' : '@keys'], size: inside?.key }
    const value: Local = { path: [...path, isList ? '@items' : '@values'], size: inside?.value }
    const locals = names.length === 2 ? { [names[0]]: key, [names[1]]: value } : { [names[0]]: isList ? value : key }
    const sofar = { [gathered]: this.#localOf(initial) }
    const each = this.#within({ ...sofar, ...locals }, () => add(this.cost(condition), this.cost(step)))
    const after = this.#within(sofar, () => this.cost(result))
    const count = this.size(range)
    if (initial.kind === 'literal') this.#sizes.set(fold, exactly(1))
    else {
      this.#sizes.set(fold, count)
      this.#setInside(fold, this.#insideOf(step))
    }
    return add(before, multiply(count, each), after)
  }

  #within<T>(locals: Readonly<Record<string, Local>>, work: () => T): T {
    const outer = this.#locals
    this.#locals = new Map([...outer, ...Object.entries(locals)])
    const result = work()
    this.#locals = outer
    return result
  }

  #localOf(expression: Expression): Local {
    return { path: this.#pathOf(expression), size: this.#sizeOf(expression), inside: this.#insideOf(expression) }
  }

  #pathOf(expression: Expression): Path {
    const local = expression.kind === 'name' ? this.#locals.get(expression.name) : undefined
    return local?.path ?? this.#paths.get(expression) ?? []
  }

  size(expression: Expression): Range {
    return this.#sizeOf(expression) ?? anything
  }

  #sizeOf(expression: Expression): Range | undefined {
    const known = this.#sizes.get(expression)
    if (known !== undefined) return known
    if (expression.kind === 'literal') return exactly(sizeOf(expression.value))
    if (expression.kind === 'list') return exactly(expression.items.length)
    if (expression.kind === 'map') return exactly(expression.entries.length)
    const path = this.#pathOf(expression)
    const max = path.length === 0 ? undefined : this.#sizeAt(path)
    if (max !== undefined) return { min: 0, max }
    if (isScalar(this.#checked.typeOf(expression))) return exactly(1)
    return expression.kind === 'name' ? this.#locals.get(expression.name)?.size : undefined
  }

  #itemSize(list: Expression): Range | undefined {
    const item = this.#checked.typeOf(list).parts[0]?.kind
    if (item !== 'string' && item !== 'bytes') return undefined
    const path = this.#pathOf(list)
    const max = path.length === 0 ? undefined : this.#sizeAt([...path, '@items'])
    return { min: 0, max: max ?? unbounded }
  }

  #insideOf(expression: Expression): Inside | undefined {
    const known = this.#insides.get(expression)
    return known ?? (expression.kind === 'name' ? this.#locals.get(expression.name)?.inside : undefined)
  }

  #setInside(expression: Expression, inside: Inside | undefined): void {
    if (inside !== undefined) this.#insides.set(expression, inside)
  }

  #copy(to: Expression, from: Expression): void {
    const size = this.#sizeOf(from)
    if (size !== undefined) this.#sizes.set(to, size)
    this.#setInside(to, this.#insideOf(from))
  }
}

const either = (a: Inside | undefined, b: Inside | undefined): Inside | undefined =>
  a === undefined || b === undefined ? undefined : { kind: a.kind, key: union(a.key, b.key), value: union(a.value, b.value) }

function isScalar(type: Type): boolean {
  const [inner, isOptional] = unwrap(type)
  return scalars.has(type.kind) || (isOptional && isScalar(inner))
}
